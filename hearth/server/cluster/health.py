"""Monitors whether this cluster node can serve users. If not, another node takes over."""

import asyncio
import logging
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from hearth.core.cluster.health import AWAY_S, LOOK_S, OUTDATED, Fault, Health
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.net.cluster.election import Ownership
from hearth.net.cluster.node import LocalNode, now
from hearth.store.free_space import free_bytes
from hearth.store.sql.migrate import load_migrations
from hearth.store.sql.postgres_slots import PostgresSlotStore

if TYPE_CHECKING:
    from hearth.store.cassandra.following import Follower
    from hearth.store.messages.log import LmdbLog

logger = logging.getLogger(__name__)

FREE_SPACE_FACTOR = 1.25
"""Free space needed to take over, relative to the reserve.

The leader needs only the reserve itself, so leadership doesn't flap between two nodes that are low
on space.
"""

DATABASE_TIMEOUT_S = 3.0
"""A node is unhealthy after the database has been unresponsive for this many seconds."""

VERSION_POLL_INTERVAL_S = 1.0
"""How often the database is checked for newer migrations."""


class HealthMonitor:
    """This node's health. Create it on the main event loop."""

    def __init__(self, data: Path, reserve_bytes: int, *, is_candidate: bool) -> None:
        self.is_candidate = is_candidate
        """Whether this node has the role `jobs`, and is not stopping."""
        self._data, self._reserve_bytes = data, reserve_bytes
        self._server_loop = asyncio.get_running_loop()
        self._health = Health(now())
        self._ping_pending = False
        self.log: LmdbLog | None = None
        """The messages, once this node serves."""
        self.follower: Follower | None = None
        """The replica of the messages while another node serves."""
        self.newer_migrations: list[str] = []
        """The migrations that the database has, and this version lacks."""
        self._known_migrations = {migration.name for migration in load_migrations()}

    @property
    def reason(self) -> str:
        """Return why this node cannot serve users, or an empty string."""
        fault = self._health.fault
        return "" if fault is None else fault.reason

    async def compare_version(self, store: PostgresSlotStore) -> None:
        """Set `newer_migrations`. Raises `DatabaseUnavailableError`."""
        before, self.newer_migrations = (
            self.newer_migrations,
            await store.newer_migrations(self._known_migrations),
        )
        if self.newer_migrations and not before:
            logger.warning("this node cannot take over; update it reason=%s", OUTDATED.reason)

    async def poll_version(self, store: PostgresSlotStore) -> None:
        """Keep `newer_migrations` current until canceled."""
        while True:
            await asyncio.sleep(VERSION_POLL_INTERVAL_S)
            with suppress(DatabaseUnavailableError):
                await self.compare_version(store)

    async def run(self, node: LocalNode, election: Ownership, slot: int) -> str:
        """Wait until this node is the leader but should step down, and return why.

        Runs on the cluster event loop, which keeps going if the main loop hangs.
        """
        gossip = node.gossip
        assert gossip is not None
        while True:
            if not self._ping_pending:
                self._ping_pending = True
                with suppress(RuntimeError):  # The server has just stopped.
                    self._server_loop.call_soon_threadsafe(self._on_ping)
            await asyncio.sleep(LOOK_S)
            should_step_down = self._health.look(
                now(), self._find_fault(election), gossip.has_standby
            )
            gossip.set_eligible(self.is_candidate and self._health.fault is None)
            if should_step_down and election.epoch(slot) is not None:
                return self.reason

    def _on_ping(self) -> None:
        self._ping_pending = False
        self._health.answered()

    def _find_fault(self, election: Ownership) -> Fault | None:
        """Return what keeps this node from serving users at the moment."""
        log, follower = self.log, self.follower
        if self.newer_migrations:
            return OUTDATED
        if log is not None:
            if reason := log.rejection_reason():
                return Fault(reason)
            if log.is_upstream_unavailable():
                return Fault("Cassandra does not answer", AWAY_S)
        elif free_bytes(self._data) < FREE_SPACE_FACTOR * self._reserve_bytes:
            return Fault("disk full")
        if follower is not None and follower.fault is not None:
            return Fault(follower.fault, AWAY_S)
        if election.silent_s > DATABASE_TIMEOUT_S:
            return Fault("PostgreSQL does not answer", AWAY_S)
        return None
