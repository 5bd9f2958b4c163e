"""Brings calls of `hearth admin` from any node to the owner of the cluster."""

import asyncio
from collections.abc import Callable
from contextlib import suppress

import msgspec

from hearth.core.cluster.nodes import Node
from hearth.net.admin import Answer, Asked
from hearth.net.cluster.services import Services
from hearth.net.workers.wire import Gone

SERVICE = "admin"

ON_DISK = frozenset({"create_backup", "export_guild", "export_user"})
"""Operations that write files to the disk of the owner."""

PATIENCE_S, RETRY_S = 15.0, 0.1
"""Time for which a call waits for an owner, and the pause between two attempts."""


class Admin:
    """The operator's calls on this node. `owner` returns the owner if it is another node."""

    def __init__(self, services: Services, owner: Callable[[], Node | None]) -> None:
        self._services, self._owner = services, owner
        self.here: Answer | None = None
        """Answers calls while this node is the owner."""
        services.answer(SERVICE, self._answer_other)

    async def answer(self, raw: bytes, uid: int) -> bytes:
        """Return the owner's answer to a call of the system's user `uid`."""
        now = asyncio.get_running_loop().time
        latest = now() + PATIENCE_S
        while now() < latest:
            if self.here is not None:
                return await self.here(raw, uid)
            owner = self._owner()
            if owner is not None and (said := await self._forward(owner, raw, uid)):
                return said
            await asyncio.sleep(RETRY_S)
        return _error("This node reaches no owner. `hearth doctor cluster` says why.")

    async def _forward(self, owner: Node, raw: bytes, uid: int) -> bytes:
        """Return the answer of another node, or nothing if it has not run the call."""
        with suppress(msgspec.DecodeError, UnicodeError):  # The owner explains the error.
            if msgspec.json.decode(raw, type=Asked).operation in ON_DISK:
                return _error(f"This command writes to the owner's disk. Run it on {owner.name}.")
        asked = asyncio.ensure_future(
            self._services.ask(owner.address, SERVICE, uid.to_bytes(4) + raw)
        )
        # A call can take long, but an owner that hangs never answers.
        while not asked.done() and self._owner() == owner:
            await asyncio.wait((asked,), timeout=RETRY_S)
        try:
            return await asyncio.wait_for(asked, RETRY_S)
        except (Gone, TimeoutError):
            return _error("The owner stopped before it answered.")
        except OSError:
            return b""

    async def _answer_other(self, data: bytes) -> bytes:
        return b"" if self.here is None else await self.here(data[4:], int.from_bytes(data[:4]))


def _error(message: str) -> bytes:
    return msgspec.json.encode({"error": {"message": message}})
