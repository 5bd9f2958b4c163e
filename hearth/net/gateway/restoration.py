"""Restores saved sessions at once, and their guilds while the server already serves.

A leader changes only aggregates that it has loaded. Each session enters a guild in the step in
which that guild is loaded, so it sees every commit, with the access that it had when it was saved.
Events for users and DMs need no guild. Presence is in no commit, and is repeated instead.
"""

import asyncio
import logging
from collections import defaultdict
from collections.abc import Iterable, Sequence
from contextlib import suppress

from hearth.core.batches import batched
from hearth.core.cluster.presence.records import PresenceRecord, appearance
from hearth.core.errors import ApiError
from hearth.core.ports.errors import DatabaseUnavailableError, MessagesUnavailableError
from hearth.core.users.subscriptions import Focus
from hearth.net.gateway.arrivals import Arrival, GapError
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.session import Session
from hearth.net.gateway.session_record import SavedSession
from hearth.net.gateway.websocket.codec import Payload
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import MAX_CONCURRENT_LOADS

logger = logging.getLogger(__name__)

SESSIONS_PER_STEP = 250
"""One step loads guilds until they have this many sessions, which stand in for their size."""

USERS_PER_STEP = 500

MAX_PAUSE_S = 0.5

CROWD_RESUMES_PER_S = 100

RETRY_DELAY_S = 1.0


class Restoration:
    """The sessions of a leader that still wait for some of their guilds."""

    def __init__(self, gateway: Gateway) -> None:
        self._gateway, self._hub, self._runtime = gateway, gateway.hub, gateway.runtime
        self._arrivals: dict[Session, Arrival] = {}
        self._waiting = defaultdict[int, list[Arrival]](list)
        """The sessions of each guild that isn't loaded yet."""
        self._changed: set[int] = set()
        """The users whose presence has changed since the start."""

    def start(self, parts: Iterable[tuple[Sequence[SavedSession], Sequence[Payload]]]) -> None:
        """Let sessions resume and receive events. Each part has its own table of payloads."""
        hub, runtime, waiting = self._hub, self._runtime, self._waiting
        for sessions, payloads in parts:
            for saved in sessions:
                arrival = Arrival(self._gateway, saved)
                try:
                    arrival.activate_early(payloads)
                except Exception:
                    logger.exception("session failed session=%s", saved.id)
                    self._end(arrival.session, "it has failed")  # It would resume without guilds.
                    continue
                self._arrivals[arrival.session] = arrival
                for guild_id in saved.guilds:
                    waiting[guild_id].append(arrival)
        hub.restoration = self
        hub.presences.contacts.restore(self._changed)
        runtime.load_hooks.append(self._on_loaded)
        runtime.presence.listeners.append(self._on_presence)
        for guild_id in waiting.keys() & runtime.aggregates.keys():
            runtime.presence.guilds.track(runtime.aggregates[guild_id])
            self._on_loaded(runtime.aggregates[guild_id])
        runtime.tasks.start(self._run(), name="restoration")

    # A session's missing guilds

    def missing_guilds(self, session: Session) -> list[int]:
        """Return the guilds that a session has not entered yet."""
        arrival = self._arrivals.get(session)
        return [i for i in arrival.saved.guilds if i in self._waiting] if arrival else []

    def complete_dump(self, session: Session, dump: SavedSession) -> None:
        """Add the missing guilds to a session that is saved again, or moves to a worker."""
        if guild_ids := self.missing_guilds(session):
            self._arrivals[session].copy_guilds(guild_ids, dump)

    async def prepare_focus(self, session: Session, focus: Focus) -> None:
        """Load the missing guilds in which a session changes its focus, or needs presences."""
        if guild_ids := self.missing_guilds(session):
            before = (self._arrivals[session].saved.focus or Focus()).guilds
            if focus.hidden or not self._hub.focus.presences.is_paused(session):
                guild_ids = [i for i in guild_ids if before.get(i) != focus.guilds.get(i)]
            await self._load(guild_ids)

    # Loading

    async def _run(self) -> None:
        """Load all that no call has asked for, the busiest guilds first."""
        runtime, waiting, loop = self._runtime, self._waiting, asyncio.get_running_loop()
        await self._hub.presences.contacts.load_restored()
        await asyncio.sleep(self._gateway.head_start_s())
        await self._pause(min(self._gateway.spread_ms() / 1000, MAX_PAUSE_S))
        guild_ids = sorted(waiting, key=lambda guild_id: len(waiting[guild_id]))
        while guild_ids:
            step, room, began_at = list[int](), SESSIONS_PER_STEP, loop.time()
            while guild_ids and room > 0 and len(step) < MAX_CONCURRENT_LOADS:
                if (guild_id := guild_ids.pop()) in waiting:
                    step.append(guild_id)
                    room -= len(waiting[guild_id])
            await self._load(step)
            await self._pause(min(loop.time() - began_at, MAX_PAUSE_S))
        for user_ids in batched([*self._hub.by_user], USERS_PER_STEP):
            with suppress(ApiError):
                await runtime.load_users(user_ids)
        runtime.load_hooks.remove(self._on_loaded)
        runtime.presence.listeners.remove(self._on_presence)
        self._hub.restoration = None
        logger.info("restored guilds=%d", len(self._hub.guilds))

    async def _pause(self, duration_s: float) -> None:
        """Leave the process to its clients, and keep doing so while a crowd resumes."""
        detached = self._hub.detached
        while True:
            count = len(detached)
            await asyncio.sleep(duration_s)
            if count - len(detached) <= max(1, CROWD_RESUMES_PER_S * duration_s):
                return
            duration_s = MAX_PAUSE_S

    async def _load(self, guild_ids: Iterable[int]) -> None:
        await asyncio.gather(*map(self._load_guild, guild_ids))

    async def _load_guild(self, guild_id: int) -> None:
        """Wait out an outage. End the guild's sessions if it is gone or damaged."""
        while guild_id in self._waiting:
            try:
                await self._runtime.load_aggregate(guild_id)
            except (DatabaseUnavailableError, MessagesUnavailableError):
                await asyncio.sleep(RETRY_DELAY_S)
                continue
            except Exception:
                logger.exception("guild failed guild=%d", guild_id)
            for arrival in self._waiting.pop(guild_id, ()):
                self._end(arrival.session, "one of its guilds is missing")

    def _on_loaded(self, aggregate: Aggregate) -> None:
        arrivals = self._waiting.pop(aggregate.id, ())
        for arrival in arrivals:
            try:
                arrival.enter(aggregate)
            except GapError as error:
                self._end(arrival.session, error)
            except Exception:  # The others would stay outside the guild unnoticed.
                logger.exception("session failed session=%s", arrival.session.id)
                self._end(arrival.session, "it has failed")
        if arrivals and aggregate.snapshot is not None:
            for user_id in aggregate.snapshot.members.keys() & self._changed:
                self._hub.presences.repeat(aggregate, user_id)

    def _end(self, session: Session, reason: object) -> None:
        if self._hub.sessions.get(session.id) is session:
            logger.info("session not restored session=%s reason=%s", session.id, reason)
            self._gateway.invalidate(session)

    def _on_presence(
        self, user_id: int, before: list[PresenceRecord], after: list[PresenceRecord], quiet: bool
    ) -> None:
        if quiet or user_id in self._changed or appearance(before) == appearance(after):
            return
        self._changed.add(user_id)
        topics = {
            topic for row in self._runtime.presence.table.rows(user_id) for topic in row.topics
        }
        if guild_ids := self._waiting.keys() & topics:
            self._runtime.tasks.start(self._load(guild_ids), name="welcome")  # Saving waits for it.
