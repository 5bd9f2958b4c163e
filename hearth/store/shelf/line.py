"""A connection to one server of Valkey or Redis, and the search for the primary."""

import asyncio
from collections.abc import Sequence
from typing import Any

from redis import exceptions
from redis.asyncio import Connection, SSLConnection

from hearth.core.ports.failures import Unreachable, Unusable
from hearth.core.retry import Failure
from hearth.store import health
from hearth.store.shelf.address import Host, Servers

ANSWER_S = 2.0
"""Seconds after which a server that does not answer counts as lost."""

OLDEST = 7
"""The oldest version of Redis that works. Every Valkey reports at least this one."""

_SETTING = "counters in section [storage]"

_REPLIES = {
    **dict.fromkeys(("BUSY", "LOADING", "NOREPLICAS", "TRYAGAIN"), Failure.TEMPORARY),
    **dict.fromkeys(("MASTERDOWN", "READONLY", "REDIRECT"), Failure.TEMPORARY),  # A failover.
    "WRONGTYPE": Failure.ITEM,
}
"""Error replies by prefix. All others need the operator: OOM, MISCONF, DENIED, MOVED, ERR, …"""

Command = tuple[str | bytes | int, ...]


class Line:
    """A connection that is of no use after an error.

    Methods raise `Unreachable`, or `Unusable` if only other settings can help.
    """

    def __init__(self, servers: Servers, host: Host) -> None:
        self.host = host
        self.facts: dict[str, str] = {}
        """The answer of the server to INFO."""
        options: dict[str, Any] = {
            "host": host.name,
            "port": host.port,
            "db": servers.database,
            "username": servers.user,
            "password": servers.password,
            "protocol": 2,
        }
        self._wire: Any = (
            SSLConnection(ssl_ca_certs=servers.ca, ssl_check_hostname=True, **options)
            if servers.tls
            else Connection(**options)
        )

    @property
    def is_primary(self) -> bool:
        """Whether the server accepted writes when the line was opened."""
        return self.facts.get("role") == "master"

    async def open(self) -> None:
        """Connect, and check the kind and version of the server."""
        [told] = await self.ask([("INFO",)])
        rows = (row.partition(":") for row in told.decode(errors="replace").splitlines())
        self.facts = {name: value for name, _, value in rows}
        if fault := fault_of(self.facts):
            raise Unusable(f"{self.host} {fault} in {_SETTING}.")

    async def ask(self, commands: Sequence[Command]) -> list[Any]:
        """Send commands together, and return their answers."""
        wire = self._wire
        try:
            async with asyncio.timeout(ANSWER_S):
                await wire.send_packed_command(wire.pack_commands(commands))
                return [await wire.read_response() for _ in commands]
        except exceptions.NoPermissionError:
            text = (
                f"{self.host} denies a command or a key. Extend the ACL of the user in {_SETTING}."
            )
            raise Unusable(text) from None
        except exceptions.AuthenticationError:
            text = f"{self.host} refuses the user or the password. Change them in {_SETTING}."
            raise Unusable(text) from None
        except (exceptions.RedisError, OSError) as error:
            # The rest of this error repeats the command, which can have the password.
            reason = str(error).partition(", with args")[0].rstrip(".") or "no answer in time"
            text = f"{self.host} cannot be used: {reason}."
            raise Unreachable(text, "counters", classify(error)) from None

    async def close(self) -> None:
        """Close the connection without waiting for the server."""
        await self._wire.disconnect(nowait=True)


def classify(error: Exception) -> Failure:
    """Return what an error of the driver means."""
    prefix: str | None = getattr(error, "status_code", None)
    if prefix is not None and "max number of clients" not in str(error):
        return _REPLIES.get(prefix, Failure.OPERATOR)
    return Failure.OPERATOR if "certificate verify failed" in str(error) else Failure.TEMPORARY


def fault_of(facts: dict[str, str]) -> str:
    """Return why a server with this answer to INFO cannot be used, or an empty text."""
    version = facts.get("redis_version", "0")
    major = version.partition(".")[0]
    if not major.isdecimal() or int(major) < OLDEST:
        return f"has version {version}. Name a Valkey or Redis of version {OLDEST} or later"
    mode = facts.get("server_mode") or facts.get("redis_mode", "standalone")
    return "" if mode == "standalone" else f"runs as a {mode}. Name a primary and its replicas"


async def primary(servers: Servers) -> Line:
    """Return a line to the first host that accepts writes. Raises `Unreachable`, `Unusable`."""
    lines = [Line(servers, host) for host in servers.hosts]
    # All at once, so that silent hosts together cost one timeout.
    attempts = [asyncio.create_task(line.open()) for line in lines]
    faults: list[Unusable] = []
    found = None
    try:
        for line, attempt in zip(lines, attempts, strict=True):
            try:
                await attempt
            except Unusable as error:
                faults.append(error)
                continue
            if line.is_primary:
                found = line
                return line
            faults.append(Unreachable(f"{line.host} is a replica.", "counters"))
    finally:
        for line, attempt in zip(lines, attempts, strict=True):
            if line is not found:
                attempt.cancel()
                await asyncio.gather(attempt, return_exceptions=True)
                await line.close()
    text = f"{' '.join(map(str, faults))} Check the servers, or change {_SETTING}."
    refused = any(health.classify(each) is Failure.OPERATOR for each in faults)
    away = Unreachable(text, "counters", Failure.OPERATOR if refused else Failure.TEMPORARY)
    raise next((each for each in faults if not isinstance(each, Unreachable)), away)
