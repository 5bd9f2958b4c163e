"""Monitors whether this node can lead. If it can't, the other nodes take over."""

import asyncio
import logging
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from hearth.core.cluster.health import OUTDATED, REMOTE_GRACE_S, Fault, Health
from hearth.core.cluster.leases import LEASE_S
from hearth.net.cluster.node import now
from hearth.store.free_space import free_bytes
from hearth.store.sql.migrate import load_migrations
from hearth.store.sql.postgres_cluster import PostgresClusterStore

logger = logging.getLogger(__name__)

FREE_SPACE_FACTOR = 1.25
"""Free space needed to become a leader, relative to the reserve. The margin prevents flapping."""

DATABASE_FAULT = Fault("PostgreSQL does not answer", REMOTE_GRACE_S)


class HealthMonitor:
    """Create it on the main event loop, and check it from the cluster thread."""

    def __init__(self, data: Path, reserve_bytes: int) -> None:
        self._data, self._reserve_bytes = data, reserve_bytes
        self._main_loop = asyncio.get_running_loop()
        self._health = Health(now())
        self._ping_pending = False
        self.find_engine_fault: Callable[[], Fault | None] = lambda: None
        """Checks the engines that only a leader connects to."""
        self.should_step_down = False
        self.newer_migrations: list[str] = []
        """The migrations that the database has, and this version lacks."""
        self._known_migrations = {migration.name for migration in load_migrations()}

    @property
    def reason(self) -> str:
        """Why this node cannot lead, or an empty string."""
        fault = self._health.fault
        return "" if fault is None else fault.reason

    async def compare_version(self, store: PostgresClusterStore) -> None:
        """Update `newer_migrations`. Raises `DatabaseUnavailableError`."""
        newer = await store.newer_migrations(self._known_migrations)
        if newer and not self.newer_migrations:
            logger.warning("this node cannot take over; update it reason=%s", OUTDATED.reason)
        self.newer_migrations = newer

    def check(
        self,
        database_silent_s: float,
        measured: Fault | None,
        *,
        is_leader: bool,
        has_healthy_peer: bool,
    ) -> None:
        """Update `reason` and `should_step_down`. Call this every `CHECK_INTERVAL_S`.

        `measured` is the verdict of `Fitness`.
        """
        if database_silent_s > LEASE_S:
            fault = DATABASE_FAULT
        elif self.newer_migrations:
            fault = OUTDATED
        elif free_bytes(self._data) < self._reserve_bytes * (1 if is_leader else FREE_SPACE_FACTOR):
            fault = Fault("disk full")
        else:
            fault = self.find_engine_fault() or measured
        self.should_step_down = self._health.check(now(), fault, has_healthy_peer)
        if not self._ping_pending:
            self._ping_pending = True
            with suppress(RuntimeError):  # The main loop has just stopped.
                self._main_loop.call_soon_threadsafe(self._on_ping)

    def _on_ping(self) -> None:
        self._ping_pending = False
        self._health.record_progress()
