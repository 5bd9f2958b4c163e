"""Connections to Valkey or Redis, and discovery of the primary."""

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from redis import exceptions
from redis.asyncio import Connection, SSLConnection

from hearth.core.ports.errors import StorageOpenError, StorageUnreachableError
from hearth.core.retry import FailureKind
from hearth.store import health
from hearth.store.cache.url import ValkeyHost, ValkeyOptions

REQUEST_TIMEOUT_S = 2.0

MIN_VERSION = 7
"""The oldest version of Redis that works. Every Valkey reports at least this one."""

_SETTING = "storage.counters"

_ERROR_PREFIXES = {
    **dict.fromkeys(("BUSY", "LOADING", "NOREPLICAS", "TRYAGAIN"), FailureKind.TEMPORARY),
    **dict.fromkeys(("MASTERDOWN", "READONLY", "REDIRECT"), FailureKind.TEMPORARY),  # A failover.
    **dict.fromkeys(("ASK", "CLUSTERDOWN", "MOVED"), FailureKind.TEMPORARY),
    "WRONGTYPE": FailureKind.ITEM,
}
"""Error replies by prefix. All others need the operator: OOM, MISCONF, DENIED, ERR, …"""

_RETRY_ERRORS = exceptions.AskError, exceptions.TryAgainError, exceptions.NoScriptError
"""Replies that ask for a command again. `MovedError` is an `AskError`."""

_PUSHES = b"smessage", b"ssubscribe", b"sunsubscribe"

_ANSWERED_BY_PUSH = b"SSUBSCRIBE", b"SUNSUBSCRIBE"

Command = tuple[str | bytes | int, ...]

logging.getLogger("push_response").setLevel(logging.INFO)  # It would log every event.


class _Request(NamedTuple):
    """A pipeline in flight, which is done once it has `size` replies."""

    done: asyncio.Future[None]
    replies: list[Any]
    size: int
    returned_errors: tuple[type[Exception], ...]


class ValkeyConnection:
    """A pipelined connection that is safe for concurrent use. Any error closes it for good.

    Methods raise `StorageUnreachableError`, or `StorageOpenError` for a misconfiguration. Only
    `protocol` 3 lets a subscriber run scripts.
    """

    def __init__(self, servers: ValkeyOptions, host: ValkeyHost, protocol: int = 2) -> None:
        self.host = host
        self.protocol = protocol
        self.info: dict[str, str] = {}
        """The parsed INFO response."""
        self.on_push: Callable[[list[Any]], None] | None = None
        """Receives pub/sub messages and confirmations. Setting it makes this a subscriber."""
        self.on_close: Callable[[], None] = lambda: None
        self._pending = deque[_Request]()
        self._reader: asyncio.Task[None] | None = None
        self._error: Exception | None = None
        options: dict[str, Any] = {
            "host": host.name,
            "port": host.port,
            "db": servers.database,
            "username": servers.user,
            "password": servers.password,
            "protocol": protocol,
            "socket_timeout": None,
        }
        self._raw: Any = (
            SSLConnection(ssl_ca_certs=servers.ca, ssl_check_hostname=True, **options)
            if servers.tls
            else Connection(**options)
        )

    @property
    def is_primary(self) -> bool:
        """Whether the server was the primary when the connection opened."""
        return self.info.get("role") == "master"

    @property
    def is_cluster(self) -> bool:
        """Whether the server runs in cluster mode."""
        return self.info.get("cluster_enabled") == "1"

    @property
    def is_open(self) -> bool:
        """Whether commands can be sent."""
        return self._error is None and self._raw.is_connected

    async def open(self) -> None:
        """Connect, and check the kind and version of the server."""
        try:
            async with asyncio.timeout(REQUEST_TIMEOUT_S):
                await self._raw.connect()
        except (exceptions.RedisError, OSError) as error:
            raise self._explain(error) from None
        self._reader = asyncio.create_task(self._read_replies(), name="valkey")
        [info_text] = await self.execute([("INFO",)])
        rows = (row.partition(":") for row in info_text.decode(errors="replace").splitlines())
        self.info = {name: value for name, _, value in rows}
        if fault := check_server_info(self.info):
            raise StorageOpenError(f"{self.host} {fault} in {_SETTING}.")

    async def execute(self, commands: Sequence[Command], *, may_fail: bool = False) -> list[Any]:
        """Send commands before the first suspension, and return their replies.

        Redirects are returned instead of raised, except to a subscriber. With `may_fail`, all error
        replies are. Subscribing and unsubscribing have no reply, so end such a pipeline with PING.
        """
        raw, loop = self._raw, asyncio.get_running_loop()
        replies: list[Any] = []
        count, returned_errors = len(commands), _RETRY_ERRORS
        if self.on_push is not None:
            count -= sum(command[0] in _ANSWERED_BY_PUSH for command in commands)
            returned_errors = ()
        if may_fail:
            returned_errors = (exceptions.ResponseError,)
        # The library would reconnect silently, possibly to a server that has lost its data.
        if self.is_open:
            packed = raw.pack_commands(commands)
            done: asyncio.Future[None] = loop.create_future()
            self._pending.append(_Request(done, replies, count, returned_errors))
            try:
                async with asyncio.timeout(REQUEST_TIMEOUT_S):
                    await raw.send_packed_command(packed, check_health=False)
                    await done
            except (exceptions.RedisError, OSError) as error:
                await self.close(error)
        if len(replies) < count:
            raise self._explain(self._error or ConnectionError("connection closed"))
        return replies

    async def close(self, error: Exception | None = None) -> None:
        """Close the connection without waiting for the server, and fail the requests in flight."""
        if self._error is not None:
            return
        self._error = error or ConnectionError("connection closed")
        for done, *_ in self._pending:
            if not done.done():
                done.set_result(None)
        if self._reader is not None and self._reader is not asyncio.current_task():
            self._reader.cancel()
        self.on_close()
        await self._raw.disconnect(nowait=True)

    async def _read_replies(self) -> None:
        try:
            while True:
                try:
                    reply: Any = await self._raw.read_response(push_request=True)
                except exceptions.ResponseError as error:
                    if not self._pending or not isinstance(error, self._pending[0].returned_errors):
                        raise
                    reply = error
                if self.on_push is not None and _is_push(reply):
                    self.on_push(reply)
                    continue
                done, replies, count, _ = self._pending[0]
                replies.append(reply)
                if len(replies) == count:
                    self._pending.popleft()
                    if not done.done():
                        done.set_result(None)
        except (exceptions.RedisError, OSError) as error:
            await self.close(error)
        finally:
            await self.close()

    def _explain(self, error: Exception) -> StorageOpenError:
        if isinstance(error, exceptions.NoPermissionError):
            return StorageOpenError(
                f"{self.host} denied access to a command or key. Extend the ACL of the user in"
                f" {_SETTING}."
            )
        if isinstance(error, exceptions.AuthenticationError):
            text = f"{self.host} rejected the username or password. Change them in {_SETTING}."
            return StorageOpenError(text)
        # The rest of this error repeats the command, which can have the password.
        reason = str(error).partition(", with args")[0].rstrip(".") or "no answer in time"
        text = f"{self.host} cannot be used: {reason}."
        return StorageUnreachableError(text, "counters", classify(error))


def _is_push(reply: Any) -> bool:
    # If hiredis is installed, the driver returns a subclass.
    return isinstance(reply, list) and reply[0] in _PUSHES


def classify(error: Exception) -> FailureKind:
    """Return what an error of the driver means."""
    prefix: str | None = getattr(error, "status_code", None)
    if prefix is not None and "max number of clients" not in str(error):
        return _ERROR_PREFIXES.get(prefix, FailureKind.OPERATOR)
    return (
        FailureKind.OPERATOR if "certificate verify failed" in str(error) else FailureKind.TEMPORARY
    )


def check_server_info(info: dict[str, str]) -> str:
    """Return why a server with this INFO is unsupported, or an empty string."""
    version = info.get("redis_version", "0")
    major = version.partition(".")[0]
    if not major.isdecimal() or int(major) < MIN_VERSION:
        return f"has version {version}. Specify Valkey or Redis {MIN_VERSION} or later"
    mode = info.get("server_mode") or info.get("redis_mode", "standalone")
    return "is a sentinel. Specify a primary and its replicas" if mode == "sentinel" else ""


async def connect_to_primary(servers: ValkeyOptions) -> ValkeyConnection:
    """Connect to the first host that accepts writes, or that is part of a cluster.

    Raises `StorageUnreachableError`, `StorageOpenError`.
    """
    connections = [ValkeyConnection(servers, host) for host in servers.hosts]
    # All at once, so that silent hosts together cost one timeout.
    attempts = [asyncio.create_task(connection.open()) for connection in connections]
    errors: list[StorageOpenError] = []
    primary = None
    try:
        for connection, attempt in zip(connections, attempts, strict=True):
            try:
                await attempt
            except StorageOpenError as error:
                errors.append(error)
                continue
            if connection.is_primary or connection.is_cluster:
                primary = connection
                return connection
            errors.append(StorageUnreachableError(f"{connection.host} is a replica.", "counters"))
    finally:
        for connection, attempt in zip(connections, attempts, strict=True):
            if connection is not primary:
                attempt.cancel()
                await asyncio.gather(attempt, return_exceptions=True)
                await connection.close()
    text = f"{' '.join(map(str, errors))} Check the servers, or change {_SETTING}."
    rejected = any(health.classify(error) is FailureKind.OPERATOR for error in errors)
    unreachable = StorageUnreachableError(
        text, "counters", FailureKind.OPERATOR if rejected else FailureKind.TEMPORARY
    )
    raise next(
        (error for error in errors if not isinstance(error, StorageUnreachableError)), unreachable
    )
