"""The admin socket: serves `hearth admin` on a Unix socket in the data directory.

A request is one line of JSON, `{"operation", "params", "body"}`. The response is `{"value"}` or
`{"error"}`, in the API's format. Only the server's Unix user and root can open the socket (mode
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

from hearth.core.errors import INTERNAL, ROUTE_NOT_FOUND, SHUTTING_DOWN, ApiError, invalid_form
from hearth.core.operations import OPERATIONS, OPERATOR
from hearth.core.ports.errors import StorageError
from hearth.core.serialization import decode
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import OperatorGuildScope, OperatorScope

logger = logging.getLogger(__name__)

MAX_REQUEST_BYTES = 1024 * 1024

_PEER_CREDENTIALS = struct.Struct("3i")
"""The peer's pid, uid and gid. See SO_PEERCRED in unix(7)."""


AdminHandler = Callable[[bytes, int], Awaitable[bytes]]
"""Takes a request and the caller's Unix user ID, and returns the response."""


class AdminRequest(Struct):
    """A call of an operation."""

    operation: str
    params: dict[str, int] = {}
    body: dict[str, Any] | None = None


async def handle_admin_request(runtime: Runtime, raw: bytes, uid: int) -> bytes:
    """Run a request from the Unix user `uid`, and return one line of JSON."""
    try:
        request = decode(AdminRequest, raw)
        operation = OPERATIONS.get(request.operation)
        if operation is None or not issubclass(operation.scope, OperatorScope | OperatorGuildScope):
            raise ApiError(ROUTE_NOT_FOUND)
        if issubclass(operation.scope, OperatorGuildScope) and "guild_id" not in request.params:
            missing = ("params", "guild_id"), "BASE_TYPE_REQUIRED", "This field is required"
            raise invalid_form(missing)
        body = None
        if operation.body is not None:
            body = decode(operation.body, msgspec.json.encode(request.body or {}))
        # `uid` comes last, so that callers cannot spoof it.
        params = {**request.params, "uid": uid}
        async with runtime.revocation_barrier():
            result = await dispatch_operation(runtime, operation, OPERATOR, params, body)
        return msgspec.json.encode({"value": result.value})
    except ApiError as exc:
        body = exc.body
        for error in (exc, exc.__cause__):
            if isinstance(error, StorageError):  # Only the operator may see the disk's name.
                body["message"] = str(error)
        return msgspec.json.encode({"error": body})
    except Exception:
        logger.exception("admin request failed")
        return msgspec.json.encode({"error": ApiError(INTERNAL).body})


class AdminCallRunner:
    """Tracks admin calls, so that long ones can be canceled before the stores close."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._running: set[asyncio.Task[bytes]] = set()

    async def __call__(self, raw: bytes, uid: int) -> bytes:
        task = asyncio.create_task(handle_admin_request(self._runtime, raw, uid))
        self._running.add(task)
        task.add_done_callback(self._running.discard)
        await asyncio.wait([task])
        if not task.cancelled():
            return task.result()
        text = "The server stopped before the command had finished. Run the command again."
        return msgspec.json.encode({"error": ApiError(SHUTTING_DOWN).body | {"message": text}})

    async def close(self, grace_s: float = 2.0) -> None:
        """Give running calls a moment to finish, then cancel them."""
        if self._running:
            _, pending = await asyncio.wait(self._running, timeout=grace_s)
            for task in pending:
                task.cancel()
            await asyncio.gather(*pending, return_exceptions=True)


class AdminServer:
    """The server on the admin socket."""

    def __init__(self, handler: AdminHandler, path: Path) -> None:
        self._handler = handler
        self._path = path
        self._server: asyncio.Server | None = None

    async def open(self) -> None:
        """Start listening. This process holds the data directory lock, so any socket is stale."""
        self._path.unlink(missing_ok=True)
        listener = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        old_umask = os.umask(0o177)
        try:
            listener.bind(str(self._path))
        finally:
            os.umask(old_umask)
        self._server = await asyncio.start_unix_server(
            self._serve, sock=listener, limit=MAX_REQUEST_BYTES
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
            raw = peer.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, _PEER_CREDENTIALS.size)
            _, uid, _ = _PEER_CREDENTIALS.unpack(raw)
            while line := await reader.readline():
                writer.write(await self._handler(line, uid) + b"\n")
                await writer.drain()
        except (ConnectionError, ValueError):
            pass
        finally:
            writer.close()
