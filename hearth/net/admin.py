"""Accepts calls of `hearth admin` on a Unix socket in the data directory.

Each call is one line of JSON, `{"operation", "params", "body"}`. The answer is `{"value"}` or
`{"error"}`, in the form of the API. Only the user of the server and root can open the socket (mode
0600), and they act as the operator.
"""

import asyncio
import logging
import os
import socket
import struct
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import msgspec
from msgspec import Struct

from hearth.core.errors import INTERNAL, ROUTE_NOT_FOUND, SHUTTING_DOWN, Refused, invalid_form
from hearth.core.operations import OPERATIONS, OPERATOR
from hearth.core.ports.failures import StorageFull
from hearth.core.wire import decode
from hearth.world.gate import call
from hearth.world.scopes import AsOperator, AsOperatorInGuild
from hearth.world.world import World

logger = logging.getLogger(__name__)

LIMIT_BYTES = 1024 * 1024

_PEER = struct.Struct("3i")
"""The process at the other end of a Unix socket: pid, uid and gid. See SO_PEERCRED in unix(7)."""


Answer = Callable[[bytes, int], Awaitable[bytes]]
"""Returns the answer to a call of a user of the system."""


class Asked(Struct):
    """A call of an operation."""

    operation: str
    params: dict[str, int] = {}
    body: dict[str, Any] | None = None


async def answer(world: World, raw: bytes, uid: int) -> bytes:
    """Return the answer to a call of the system's user `uid`, as one line of JSON."""
    try:
        asked = decode(Asked, raw)
        operation = OPERATIONS.get(asked.operation)
        if operation is None or not issubclass(operation.scope, AsOperator | AsOperatorInGuild):
            raise Refused(ROUTE_NOT_FOUND)
        if issubclass(operation.scope, AsOperatorInGuild) and "guild_id" not in asked.params:
            missing = ("params", "guild_id"), "BASE_TYPE_REQUIRED", "This field is required"
            raise invalid_form(missing)
        body = None
        if operation.body is not None:
            body = decode(operation.body, msgspec.json.encode(asked.body or {}))
        # The last value counts, so that no caller can name another user.
        params = {**asked.params, "uid": uid}
        reply = await call(world, operation, OPERATOR, params, body)
        return msgspec.json.encode({"value": reply.value})
    except Refused as refused:
        body = refused.body
        for error in (refused, refused.__cause__):
            if isinstance(error, StorageFull):  # It names the disk, which is not for clients.
                body["message"] = str(error)
        return msgspec.json.encode({"error": body})
    except Exception:
        logger.exception("operator's call failed")
        return msgspec.json.encode({"error": Refused(INTERNAL).body})


class OperatorCalls:
    """Runs the operator's calls, so that long ones can be ended before the stores close."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._running: set[asyncio.Task[bytes]] = set()

    async def __call__(self, raw: bytes, uid: int) -> bytes:
        task = asyncio.create_task(answer(self._world, raw, uid))
        self._running.add(task)
        task.add_done_callback(self._running.discard)
        await asyncio.wait([task])
        if not task.cancelled():
            return task.result()
        text = "The server stopped before the command had finished. Run the command again."
        return msgspec.json.encode({"error": Refused(SHUTTING_DOWN).body | {"message": text}})

    async def close(self, grace_s: float = 2.0) -> None:
        """Give running calls a moment to finish, then cancel them."""
        if self._running:
            _, late = await asyncio.wait(self._running, timeout=grace_s)
            for task in late:
                task.cancel()
            await asyncio.gather(*late, return_exceptions=True)


class AdminDoor:
    """The socket, and the server behind it."""

    def __init__(self, answer: Answer, path: Path) -> None:
        self._answer = answer
        self._path = path
        self._server: asyncio.Server | None = None

    async def open(self) -> None:
        """Listen. This process has locked the data directory, so an old socket there is unused."""
        self._path.unlink(missing_ok=True)
        listener = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        old = os.umask(0o177)
        try:
            listener.bind(str(self._path))
        finally:
            os.umask(old)
        self._server = await asyncio.start_unix_server(
            self._serve, sock=listener, limit=LIMIT_BYTES
        )

    async def close(self) -> None:
        """Accept no more calls, and remove the socket."""
        if self._server is not None:
            self._server.close()
            self._server = None
        self._path.unlink(missing_ok=True)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            peer = writer.get_extra_info("socket")
            raw = peer.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, _PEER.size)
            _, uid, _ = _PEER.unpack(raw)
            while line := await reader.readline():
                writer.write(await self._answer(line, uid) + b"\n")
                await writer.drain()
        except (ConnectionError, ValueError):
            pass
        finally:
            writer.close()
