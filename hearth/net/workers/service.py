"""The part of a leader's RPC service that is the same on one machine and in a cluster."""

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable
from pathlib import Path

from msgspec import Struct

from hearth.actions.messages.consumers.unread import catch_up
from hearth.core.errors import UNAUTHORIZED, ApiError
from hearth.core.operations import OPERATIONS, Principal
from hearth.net.cluster.channel_heads import handle_heads
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.connection import ONLY_MENTIONS, FrameKind, RpcConnection
from hearth.net.workers.log_reads import handle_log_read
from hearth.runtime import rpc
from hearth.runtime.runtime import Runtime

DRAIN_TIMEOUT_S = 20.0
"""How long running requests get to finish before a leader exits."""

PEER_TIMEOUT_S = 3.0
"""How long a connected process gets to answer. It may be frozen."""


class RpcService(ABC):
    """Serves the processes that connect to `path`.

    `count` charges a request to its user's rate limit, `metrics` returns this process's metrics,
    and `unready` returns why it cannot store messages.
    """

    def __init__(
        self,
        runtime: Runtime,
        gateway: Gateway,
        path: Path,
        *,
        count: Callable[[Principal], None],
        metrics: Callable[[], str],
        unready: Callable[[], str | None],
    ) -> None:
        self._runtime, self._gateway, self._path = runtime, gateway, path
        self._count, self._metrics, self._unready = count, metrics, unready
        self._server: asyncio.Server | None = None
        self._serving = asyncio.Event()

    def accept(self, node: str = "") -> RpcConnection:
        """Return the protocol for a new connection."""
        return RpcConnection(self._on_frame, self._on_close)

    def start_serving(self) -> None:
        """Start answering requests."""
        self._serving.set()

    @abstractmethod
    def _on_frame(
        self, connection: RpcConnection, kind: FrameKind, number: int, data: bytes
    ) -> None: ...

    @abstractmethod
    def _on_close(self, connection: RpcConnection) -> None: ...

    def _admit(self, request: rpc.RpcRequest, body: Struct | None) -> None:
        """Reject a call with a revoked token, and count the others."""
        caller, tokens = request.who, self._runtime.tokens
        if caller.token in tokens.revoked:
            raise ApiError(UNAUTHORIZED)
        if caller.token:
            tokens.used.add(caller.token)
        operation = OPERATIONS.get(request.name)
        if caller.user_id and (
            operation is None or (operation.method and not operation.per_session)
        ):
            self._count(caller)

    async def _handle_storage_request(self, kind: FrameKind, payload: bytes) -> bytes:
        runtime = self._runtime
        match kind:
            case FrameKind.READ:
                return await handle_log_read(runtime.log, payload)
            case FrameKind.HEADS:
                return await handle_heads(runtime.log, payload)
            case FrameKind.FLUSH:
                if payload != ONLY_MENTIONS:
                    await runtime.read_states.flush()
                await catch_up(runtime)
            case FrameKind.KEEP:
                await runtime.blobs.touch(payload)
            case FrameKind.UNREADY:
                return (self._unready() or "").encode()
            case _:
                raise ValueError(f"unexpected kind {kind}")
        return b""


async def ask_all(
    connections: Iterable[RpcConnection], kind: FrameKind, timeout_s: float | None = None
) -> list[bytes]:
    """Return the responses that arrive in time."""
    requests = [connection.request(kind) for connection in connections if connection.is_open]
    limited = (asyncio.wait_for(request, timeout_s or PEER_TIMEOUT_S) for request in requests)
    results = await asyncio.gather(*limited, return_exceptions=True)
    return [result for result in results if not isinstance(result, BaseException)]
