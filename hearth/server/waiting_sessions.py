"""Saves the sessions that wait in the owner of a cluster, and restores them in the next owner.

A worker that stops gives its sessions to the owner if no other worker takes them. They are valid
only if nothing has changed since the owner saved them. A note in the database proves that: it names
the owner's epoch, and commands that write without being an owner delete it.
"""

import logging
from typing import TYPE_CHECKING

from msgspec.structs import replace

from hearth.actions.voice.seats import keep_voice
from hearth.config import Config
from hearth.core.ports.failures import StorageFull
from hearth.net.gateway import saved
from hearth.net.gateway.connection import Gateway
from hearth.server.shelf import open_shelf
from hearth.store.sql.postgres_claim import SESSIONS_NOTE

if TYPE_CHECKING:
    from hearth.server.member import Member

logger = logging.getLogger(__name__)

EPOCH_BYTES = 8


class WaitingSessions:
    """The saved sessions of a cluster, as its owner `member` uses them."""

    def __init__(self, config: Config, member: "Member") -> None:
        self._address, self._member = config.storage.counters, member

    async def save(self, gateway: Gateway) -> None:
        """Leave the sessions of this process to the next owner. Call this after the last commit."""
        member, sessions = self._member, gateway.sessions
        assert member.owned is not None
        if not sessions:
            return
        # The next owner gets all other voice states from the workers.
        voice = [
            replace(kept, states=states)
            for kept in keep_voice(gateway.world)
            if (states := [each for each in kept.states if each.session in sessions])
        ]
        async with open_shelf(self._address, gateway.world.settings.key) as shelf:
            packed = await saved.pack(gateway, voice, shelf)
        note = member.key.seal(member.owned.epoch.to_bytes(EPOCH_BYTES) + packed)
        try:
            await member.keep_note(SESSIONS_NOTE, note)
        except StorageFull as error:
            logger.warning("sessions were not saved: %s", error)
        else:
            logger.info("saved sessions=%d", len(sessions))

    async def restore(self, gateway: Gateway) -> None:
        """Restore the sessions of the owner just before this one. Call this before any change."""
        member = self._member
        assert member.owned is not None
        try:
            if not (sealed := await member.note(SESSIONS_NOTE)):
                return
            await member.keep_note(SESSIONS_NOTE, b"")
        except StorageFull as error:
            logger.warning("saved sessions were not read reason=%s", error)
            return
        note = member.key.unseal(sealed)
        if note is None or int.from_bytes(note[:EPOCH_BYTES]) + 1 != member.owned.epoch:
            logger.info("saved sessions were dropped reason=the cluster has changed since")
            return
        async with open_shelf(self._address, gateway.world.settings.key) as shelf:
            await saved.unpack(gateway, [note[EPOCH_BYTES:]], shelf)
