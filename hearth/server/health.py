"""Watches whether this node of a cluster can serve people. If not, another node takes over."""

import asyncio
import logging
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from hearth.core.cluster.health import AWAY_S, LOOK_S, OUTDATED, Fault, Health
from hearth.core.ports.failures import Unavailable
from hearth.net.cluster.node import LocalNode, now
from hearth.net.cluster.ownership import Ownership
from hearth.store.free_space import free_bytes
from hearth.store.sql.migrate import migrations
from hearth.store.sql.postgres_places import PostgresPlaces

if TYPE_CHECKING:
    from hearth.store.cassandra.following import Follower
    from hearth.store.messages.log import LmdbLog

logger = logging.getLogger(__name__)

ROOM = 1.25
"""Free space of a node that may take over, as a part of the reserve. The owner needs only the
reserve, so that two nodes with little space do not replace each other all the time."""

SILENT_S = 3.0
"""Seconds without an answer of the database after which a node cannot serve people."""

VERSION_S = 1.0
"""Time between two looks at the migrations of the database."""


class Watch:
    """The health of this node. Create it on the event loop of the server."""

    def __init__(self, data: Path, reserve_bytes: int, *, willing: bool) -> None:
        self.willing = willing
        """Whether this node has the role `jobs`, and is not stopping."""
        self._data, self._reserve_bytes = data, reserve_bytes
        self._server = asyncio.get_running_loop()
        self._health = Health(now())
        self._asked = False
        self.log: LmdbLog | None = None
        """The messages, once this node serves."""
        self.follower: Follower | None = None
        """The copy of the messages while another node serves."""
        self.newer: list[str] = []
        """The migrations that the database has, and this version lacks."""
        self._known = {each.name for each in migrations()}

    @property
    def reason(self) -> str:
        """Return why this node cannot serve people, or an empty text."""
        fault = self._health.fault
        return "" if fault is None else fault.reason

    async def compare_version(self, places: PostgresPlaces) -> None:
        """Set `newer`. Raises `Unavailable`."""
        before, self.newer = self.newer, await places.newer_migrations(self._known)
        if self.newer and not before:
            logger.warning("this node cannot take over; update it reason=%s", OUTDATED.reason)

    async def follow_version(self, places: PostgresPlaces) -> None:
        """Keep `newer` current until cancelled."""
        while True:
            await asyncio.sleep(VERSION_S)
            with suppress(Unavailable):
                await self.compare_version(places)

    async def run(self, node: LocalNode, ownership: Ownership, slot: int) -> str:
        """Return the reason once this node owns the slot, and another one should take it.

        This runs on the event loop of the cluster, which goes on while that of the server hangs.
        """
        gossip = node.gossip
        assert gossip is not None
        while True:
            if not self._asked:
                self._asked = True
                with suppress(RuntimeError):  # The server has just ended.
                    self._server.call_soon_threadsafe(self._answer)
            await asyncio.sleep(LOOK_S)
            is_worse = self._health.look(now(), self._fault(ownership), gossip.has_spare)
            gossip.tell(self.willing and self._health.fault is None)
            if is_worse and ownership.epoch(slot) is not None:
                return self.reason

    def _answer(self) -> None:
        self._asked = False
        self._health.answered()

    def _fault(self, ownership: Ownership) -> Fault | None:
        """Return what keeps this node from serving people at the moment."""
        log, follower = self.log, self.follower
        if self.newer:
            return OUTDATED
        if log is not None:
            if reason := log.refusal():
                return Fault(reason)
            if log.away():
                return Fault("Cassandra does not answer", AWAY_S)
        elif free_bytes(self._data) < ROOM * self._reserve_bytes:
            return Fault("disk full")
        if follower is not None and follower.fault is not None:
            return Fault(follower.fault, AWAY_S)
        if ownership.silent_s > SILENT_S:
            return Fault("PostgreSQL does not answer", AWAY_S)
        return None
