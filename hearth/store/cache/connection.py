"""Connections to Valkey or Redis, and discovery of the primary."""

import asyncio
from collections.abc import Sequence
from typing import Any

from redis import exceptions
from redis.asyncio import Connection, SSLConnection

from hearth.core.ports.errors import StorageOpenError, StorageUnreachableError
from hearth.core.retry import FailureKind
from hearth.store import health
from hearth.store.cache.url import ValkeyHost, ValkeyOptions

REQUEST_TIMEOUT_S = 2.0

MIN_VERSION = 7
"""The oldest version of Redis that works. Every Valkey reports at least this one."""

_SETTING = "counters in section [storage]"

_ERROR_PREFIXES = {
    **dict.fromkeys(("BUSY", "LOADING", "NOREPLICAS", "TRYAGAIN"), FailureKind.TEMPORARY),
    **dict.fromkeys(("MASTERDOWN", "READONLY", "REDIRECT"), FailureKind.TEMPORARY),  # A failover.
    "WRONGTYPE": FailureKind.ITEM,
}
"""Error replies by prefix. All others need the operator: OOM, MISCONF, DENIED, MOVED, ERR, …"""

Command = tuple[str | bytes | int, ...]


class ValkeyConnection:
    """A connection that must be discarded after any error.

    Methods raise `StorageUnreachableError`, or `StorageOpenError` for a misconfiguration.
    """

    def __init__(self, servers: ValkeyOptions, host: ValkeyHost) -> None:
        self.host = host
        self.info: dict[str, str] = {}
        """The parsed INFO response."""
        options: dict[str, Any] = {
            "host": host.name,
            "port": host.port,
            "db": servers.database,
            "username": servers.user,
            "password": servers.password,
            "protocol": 2,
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

    async def open(self) -> None:
        """Connect, and check the kind and version of the server."""
        [info_text] = await self.execute([("INFO",)])
        rows = (row.partition(":") for row in info_text.decode(errors="replace").splitlines())
        self.info = {name: value for name, _, value in rows}
        if fault := check_server_info(self.info):
            raise StorageOpenError(f"{self.host} {fault} in {_SETTING}.")

    async def execute(self, commands: Sequence[Command]) -> list[Any]:
        """Pipeline commands, and return their responses."""
        raw = self._raw
        try:
            async with asyncio.timeout(REQUEST_TIMEOUT_S):
                await raw.send_packed_command(raw.pack_commands(commands))
                return [await raw.read_response() for _ in commands]
        except exceptions.NoPermissionError:
            text = (
                f"{self.host} denies a command or a key. Extend the ACL of the user in {_SETTING}."
            )
            raise StorageOpenError(text) from None
        except exceptions.AuthenticationError:
            text = f"{self.host} refuses the user or the password. Change them in {_SETTING}."
            raise StorageOpenError(text) from None
        except (exceptions.RedisError, OSError) as error:
            # The rest of this error repeats the command, which can have the password.
            reason = str(error).partition(", with args")[0].rstrip(".") or "no answer in time"
            text = f"{self.host} cannot be used: {reason}."
            raise StorageUnreachableError(text, "counters", classify(error)) from None

    async def close(self) -> None:
        """Close the connection without waiting for the server."""
        await self._raw.disconnect(nowait=True)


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
        return f"has version {version}. Name a Valkey or Redis of version {MIN_VERSION} or later"
    mode = info.get("server_mode") or info.get("redis_mode", "standalone")
    return "" if mode == "standalone" else f"runs as a {mode}. Name a primary and its replicas"


async def connect_to_primary(servers: ValkeyOptions) -> ValkeyConnection:
    """Connect to the first host that accepts writes.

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
            if connection.is_primary:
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
