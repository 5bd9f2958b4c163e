"""Saves the sessions parked in a cluster's leader, and restores them in the next leader.

A stopping worker parks its sessions in the leader if no other worker adopts them. They are valid
only if nothing has changed since they were saved. A note in the database proves that: it records
the leader's epoch, and commands that write without a leader delete it.
"""

import logging

from msgspec.structs import replace

from hearth.actions.voice.participants import collect_voice_states
from hearth.config import Config
from hearth.core.ports.errors import StorageFullError
from hearth.net.gateway import saved_sessions
from hearth.net.gateway.connection import Gateway
from hearth.server.cluster.ports import ClusterMembership
from hearth.server.storage.cache import open_cache
from hearth.store.sql.postgres_claim import SESSIONS_NOTE

logger = logging.getLogger(__name__)

EPOCH_BYTES = 8


class ClusterSessionStore:
    """A cluster's saved sessions, accessed through the leader's `agent`."""

    def __init__(self, config: Config, agent: ClusterMembership) -> None:
        self._address, self._agent = config.storage.counters, agent

    async def save(self, gateway: Gateway) -> None:
        """Leave the sessions of this process to the next leader.

        Call this after the last commit.
        """
        agent, sessions = self._agent, gateway.sessions
        assert agent.leadership is not None
        if not sessions:
            return
        # The next leader gets all other voice states from the workers.
        voice = [
            replace(saved_voice, states=states)
            for saved_voice in collect_voice_states(gateway.runtime)
            if (states := [state for state in saved_voice.states if state.session in sessions])
        ]
        async with open_cache(self._address, gateway.runtime.settings.key) as cache:
            packed = await saved_sessions.pack(gateway, voice, cache)
        note = agent.key.seal(agent.leadership.epoch.to_bytes(EPOCH_BYTES) + packed)
        try:
            await agent.write_note(SESSIONS_NOTE, note)
        except StorageFullError as error:
            logger.warning("sessions were not saved: %s", error)
        else:
            logger.info("saved sessions=%d", len(sessions))

    async def restore(self, gateway: Gateway) -> None:
        """Restore the immediately preceding leader's sessions. Call this before any change."""
        agent = self._agent
        assert agent.leadership is not None
        try:
            if not (sealed := await agent.read_note(SESSIONS_NOTE)):
                return
            await agent.write_note(SESSIONS_NOTE, b"")
        except StorageFullError as error:
            logger.warning("saved sessions were not read reason=%s", error)
            return
        note = agent.key.unseal(sealed)
        if note is None or int.from_bytes(note[:EPOCH_BYTES]) + 1 != agent.leadership.epoch:
            logger.info("saved sessions were dropped reason=the cluster has changed since")
            return
        async with open_cache(self._address, gateway.runtime.settings.key) as cache:
            await saved_sessions.unpack(gateway, [note[EPOCH_BYTES:]], cache)
