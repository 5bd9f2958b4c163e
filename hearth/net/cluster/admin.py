"""Forwards `hearth admin` requests from any node to the coordinator."""

import asyncio
from collections.abc import Callable
from contextlib import suppress

import msgspec

from hearth.core.cluster.partitions import LeaseHolder
from hearth.net.admin_server import AdminHandler, AdminRequest
from hearth.net.cluster.services import NodeServices
from hearth.net.workers.connection import PeerClosedError

SERVICE = "admin"

COORDINATOR_DISK_OPERATIONS = frozenset({"create_backup", "export_guild", "export_user"})
"""Operations that write files to the disk of the coordinator."""

COORDINATOR_TIMEOUT_S, RETRY_DELAY_S = 15.0, 0.1
"""How long a request waits for a coordinator, and the delay between attempts."""


class AdminForwarder:
    """The operator's calls on this node. `coordinator` returns None unless it is another node."""

    def __init__(
        self, services: NodeServices, coordinator: Callable[[], LeaseHolder | None]
    ) -> None:
        self._services, self._coordinator = services, coordinator
        self.local_handler: AdminHandler | None = None
        """Handles requests while this node is the coordinator."""
        services.register_handler(SERVICE, self._handle_forwarded)

    async def handle(self, raw: bytes, uid: int) -> bytes:
        """Return the coordinator's response to a request from the Unix user `uid`."""
        now = asyncio.get_running_loop().time
        deadline = now() + COORDINATOR_TIMEOUT_S
        while now() < deadline:
            if self.local_handler is not None:
                return await self.local_handler(raw, uid)
            coordinator = self._coordinator()
            if coordinator is not None and (response := await self._forward(coordinator, raw, uid)):
                return response
            await asyncio.sleep(RETRY_DELAY_S)
        return _error("This node cannot reach the coordinator. Run `hearth doctor cluster`.")

    async def _forward(self, coordinator: LeaseHolder, raw: bytes, uid: int) -> bytes:
        """Return the coordinator's response, or empty bytes if it did not run the request."""
        with suppress(msgspec.DecodeError, UnicodeError):  # The coordinator explains the error.
            if msgspec.json.decode(raw, type=AdminRequest).operation in COORDINATOR_DISK_OPERATIONS:
                return _error(
                    f"This command writes to the coordinator's disk. Run it on {coordinator.name}."
                )
        request = asyncio.ensure_future(
            self._services.request(coordinator.address, SERVICE, uid.to_bytes(4) + raw)
        )
        # Calls can be slow, so there is no timeout. Stop waiting once the coordinator changes.
        while not request.done() and self._coordinator() == coordinator:
            await asyncio.wait((request,), timeout=RETRY_DELAY_S)
        try:
            return await asyncio.wait_for(request, RETRY_DELAY_S)
        except (PeerClosedError, TimeoutError):
            return _error("The coordinator stopped before it responded.")
        except OSError:
            return b""

    async def _handle_forwarded(self, data: bytes) -> bytes:
        return (
            b""
            if self.local_handler is None
            else await self.local_handler(data[4:], int.from_bytes(data[:4]))
        )


def _error(message: str) -> bytes:
    return msgspec.json.encode({"error": {"message": message}})
