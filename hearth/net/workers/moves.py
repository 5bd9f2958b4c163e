"""Moves sessions between workers: to the one where their client resumes, or to a successor.

The new worker first loads the sessions' guilds. Then every worker gets the same turn between the
same two commits: the old worker ends its sessions there, and the new one begins to collect events.
So no event is lost, and none is told twice.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import ExitStack, suppress
from typing import Protocol

import msgspec
from msgspec import Struct

from hearth.actions.people.presences import presences_of
from hearth.core.errors import SHUTTING_DOWN, Refused
from hearth.core.ports.failures import Unavailable
from hearth.net.gateway.arrivals import Arrival
from hearth.net.gateway.codec import Payload
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.saved import Payloads, SavedSession, describe, rebuild
from hearth.net.gateway.session import Session
from hearth.world.home import Home

logger = logging.getLogger(__name__)

_encode = msgspec.msgpack.encode

BATCH = 200
"""Sessions that a worker gives away in one turn before it ends."""

SEARCH_S = 20.0
"""Time to bring a session here, which can move to a third worker meanwhile."""

LEAVE_S = 20.0
"""Time in which no session has left, after which a worker that ends gives the others up."""

PAUSE_S = 0.1
"""Pause before such a worker tries again."""


class Turn(Struct, array_like=True):
    """The moment at which sessions move to the worker `to`."""

    session_ids: list[str]
    to: int


class Others(Protocol):
    """The other workers."""

    async def find(self, session_id: str) -> bytes:
        """Return what `Moves.find` says in the worker that has a session, or nothing."""
        ...

    async def take(self, turn: Turn) -> bytes:
        """Let all workers take a turn; return what the old worker hands over, or nothing."""
        ...


class _Moved(Struct, array_like=True):
    """Sessions that leave their worker, with their events and their users' places in voice."""

    payloads: list[tuple[str, bytes]]
    sessions: list[SavedSession]
    voice: list[list[int]]


class _Count(Struct, array_like=True):
    """The part of `_Moved` that tells the number of sessions."""

    payloads: msgspec.Raw
    sessions: list[msgspec.Raw]


def joined(answers: Sequence[bytes]) -> bytes:
    """Return what several workers hand over in one turn as one answer."""
    if len(answers) < 2:
        return b"".join(answers)
    whole = _Moved([], [], [])
    for part in [msgspec.msgpack.decode(each, type=_Moved) for each in answers]:
        first = len(whole.payloads)
        for one in part.sessions:
            one.events = [first + place for place in one.events]
        whole.payloads += part.payloads
        whole.sessions += part.sessions
        whole.voice += part.voice
    return _encode(whole)


def count(answer: bytes) -> int:
    """Return the number of sessions in what a worker hands over."""
    return len(msgspec.msgpack.decode(answer, type=_Count).sessions)


class _Coming:
    """A session that will come here, and where it arrives."""

    def __init__(self, session: Session, homes: Sequence[Home], arrival: Arrival) -> None:
        self.session = session
        self.homes = homes
        self.arrival = arrival
        self.guilds: list[int] = []


class Moves:
    """The sessions that leave worker `number`, and those that come."""

    def __init__(self, gateway: Gateway, number: int, others: Others) -> None:
        self._gateway = gateway
        self._number = number
        self._others = others
        self._moving: dict[str, asyncio.Event] = {}
        """The sessions that are on their way here. The event is set when they are complete."""
        self._coming: dict[str, _Coming] = {}
        """Those of them that take part in a turn."""
        self._fetching: dict[str, asyncio.Task[bool]] = {}
        self._released_at = 0.0
        """When sessions last left this worker."""
        gateway.fetch = self.fetch

    # In the old worker

    def is_coming(self, session_id: str) -> bool:
        """Return whether a session is on its way here."""
        return session_id in self._moving

    def look(self, session_id: str) -> bytes:
        """Return a session of this worker without its events; nothing if it is elsewhere."""
        session = self._gateway.sessions.get(session_id)
        if session is None:
            return b""
        return _encode([describe(self._gateway, session, [])])

    async def find(self, session_id: str) -> bytes:
        """Return what `look` says, after a session on its way here has arrived.

        A doubted session that cannot be checked is not found, so its client identifies again.
        """
        await self._settled(session_id)
        found = self.look(session_id)
        if not await self._checked([session_id]):
            return b""
        return self.look(session_id) or found  # A third worker may have it now.

    async def _checked(self, session_ids: Sequence[str]) -> bool:
        """Check the doubted ones among these sessions; return False if that has failed."""
        sessions = self._gateway.sessions
        with suppress(Refused):
            # Another takeover during the check doubts them again.
            while doubted := [sessions[i].user_id for i in session_ids if self.is_doubted(i)]:
                await self._gateway.hub.doubts.settle(doubted)
            return True
        return False

    def is_doubted(self, session_id: str) -> bool:
        """Return whether `find` must check a session before it can describe it."""
        hub, session = self._gateway.hub, self._gateway.sessions.get(session_id)
        if session is None:
            return False
        return session.user_id in hub.doubts.users or bool(hub.copies.unconfirmed(session.user_id))

    async def leave(self, inherit: Callable[[bytes], Awaitable[None]]) -> None:
        """Give all sessions away, because this worker ends.

        `inherit` lets another worker bring these sessions to itself.
        """
        sessions, now = self._gateway.sessions, self._gateway.world.clock.now
        self._released_at = now()
        left: list[str] = []
        # A gateway that is closing gets no new sessions, but some may still be on their way here.
        while sessions or self._moving:
            left = left or list(sessions)
            some, left = left[:BATCH], left[BATCH:]
            await self._checked(some)
            batch = [sessions[i] for i in some if i in sessions and not self.is_doubted(i)]
            # If the owner or the heir ends meanwhile, the next round finds others.
            with suppress(Refused):
                if batch:
                    await inherit(_encode([describe(self._gateway, each, []) for each in batch]))
            if not sessions and not self._moving:
                return
            if now() > self._released_at + LEAVE_S:
                logger.warning("sessions lost count=%d", len(sessions))
                return
            await asyncio.sleep(0 if left else PAUSE_S)

    # In all workers

    def turn(self, turn: Turn) -> bytes:
        """Let sessions leave, or let them arrive. Call this in its place among the commits."""
        if turn.to == self._number:
            self._arrive(turn.session_ids)
            return b""
        sessions = self._gateway.sessions
        # A session that has arrived without its earlier events must not leave without them.
        ids = [each for each in turn.session_ids if each in sessions and each not in self._moving]
        # After a takeover since `find`, the new worker must ask again.
        leaving = [sessions[each] for each in ids if not self.is_doubted(each)]
        if not leaving:
            return b""
        self._released_at = self._gateway.world.clock.now()
        payloads = Payloads()
        described = [describe(self._gateway, each, payloads.places(each)) for each in leaving]
        voice = [self._gateway.release(each) for each in leaving]
        return _encode(_Moved(payloads.rows, described, voice))

    # In the new worker

    async def fetch(self, session_id: str, token: bytes) -> None:
        """Bring a session of the user with this token here, if another worker has it.

        Raises Refused if nobody can tell whether the session still exists.
        """
        await self._settled(session_id)
        if session_id in self._gateway.sessions:
            return
        fetching = self._fetching.get(session_id)
        if fetching is None:
            fetching = self._gateway.world.tasks.start(
                self._fetch(session_id, token), name="fetch-session"
            )
            self._fetching[session_id] = fetching
            fetching.add_done_callback(lambda _: self._fetching.pop(session_id, None))
        if not await asyncio.shield(fetching):
            raise Refused(SHUTTING_DOWN)

    async def _settled(self, session_id: str) -> None:
        """Wait for a session that is just moving here."""
        while (over := self._moving.get(session_id)) is not None:
            await over.wait()

    async def _fetch(self, session_id: str, token: bytes) -> bool:
        """Return whether the session is here now, or certainly cannot be resumed."""
        now = self._gateway.world.clock.now
        latest = now() + SEARCH_S
        try:
            while now() < latest:
                found = await self._others.find(session_id)
                if not found:
                    logger.info("session not found session=%s", session_id)
                    return True
                (one,) = msgspec.msgpack.decode(found, type=tuple[SavedSession])
                if one.token != token:
                    return True
                await self._settled(session_id)
                await self._bring([one])
                if session_id in self._gateway.sessions:
                    return True
        except Refused:
            pass
        return False

    async def inherit(self, sessions: bytes) -> None:
        """Bring sessions here from a worker that ends."""
        await self._bring(msgspec.msgpack.decode(sessions, type=list[SavedSession]))

    async def _bring(self, found: Iterable[SavedSession]) -> None:
        if self._gateway.closing:
            raise Refused(SHUTTING_DOWN)
        # A client can resume here while its session is already on its way.
        moving = {one.id: one for one in found if one.id not in self._gateway.sessions}
        others = moving.keys() & self._moving.keys()
        for each in others:
            del moving[each]
        over = asyncio.Event()
        self._moving |= dict.fromkeys(moving, over)
        try:
            await self._move([*moving.values()])
        finally:
            for each in moving:
                del self._moving[each]
            over.set()
        for each in others:
            await self._settled(each)

    async def _move(self, found: Sequence[SavedSession]) -> None:
        hub = self._gateway.hub
        coming: dict[str, _Coming] = {}
        with ExitStack() as watched:

            async def prepare(one: SavedSession, session: Session, arrival: Arrival) -> None:
                homes = await hub.open(session, one.guilds)
                await hub.copies.follow(one.user_id)
                coming[one.id] = _Coming(session, homes, arrival)

            sessions = [rebuild(one, ()) for one in found]
            arrivals = [watched.enter_context(hub.arrivals.watch(each)) for each in sessions]
            await hub.world.load_users(one.user_id for one in found)
            friends = self._note_friends({one.user_id for one in found if not one.bot})
            await asyncio.gather(friends, *map(prepare, found, sessions, arrivals))
            self._coming |= coming
            turn = Turn([*coming], self._number)
            try:
                if answer := await self._others.take(turn):
                    self._settle(coming, msgspec.msgpack.decode(answer, type=_Moved))
            finally:
                for each in turn.session_ids:
                    del self._coming[each]
                # The client ended the session meanwhile, it went to a third worker, or the owner
                # ended before the answer, which has the session's events.
                for left in coming.values():
                    if left.session.id in hub.sessions:
                        hub.end(left.session)

    async def _note_friends(self, user_ids: set[int]) -> None:
        """Note the online friends of these users, as a log-in does. `Leftovers` needs them.

        The friends may have come online before this worker started.
        """
        world, audience = self._gateway.world, self._gateway.hub.audience
        if world.alone or not user_ids:
            return
        with suppress(Refused, Unavailable):  # The sessions matter more.
            audiences = await world.directory.audiences(user_ids)
            friends = {friend for _, each in audiences.values() for friend in each}
            unknown = friends - audience.online_friends - audience.online_in_ready
            found = await presences_of(world, [*unknown])
            audience.online_in_ready.update(i for i, each in found.items() if each is not None)

    def _arrive(self, session_ids: Iterable[str]) -> None:
        hub = self._gateway.hub
        for each in session_ids:
            coming = self._coming.get(each)
            if coming is not None:
                homes = hub.join(coming.session, coming.homes, coming.arrival.joined)
                coming.guilds = [home.key for home in homes]
                hub.expect(coming.session, hub.world.clock.now())

    def _settle(self, coming: dict[str, _Coming], moved: _Moved) -> None:
        """Put the events from the old worker before those that came since the turn."""
        payloads = [Payload.of(t, d) for t, d in moved.payloads]
        for one, voice in zip(moved.sessions, moved.voice, strict=True):
            there = coming.pop(one.id, None)
            if there is not None and there.session.id in self._gateway.sessions:
                self._continue(there, one, payloads, voice)

    def _continue(
        self,
        coming: _Coming,
        one: SavedSession,
        payloads: Sequence[Payload],
        voice: Iterable[int],
    ) -> None:
        hub, session = self._gateway.hub, coming.session
        if sorted(coming.guilds) != one.guilds:
            # The user joined or left a guild meanwhile, and the events of that are incomplete.
            logger.info("session not moved session=%s", session.id)
            self._gateway.drop(session)
            return
        session.base, session.sent = one.base, one.sent
        session.events[:0] = [payloads[place] for place in one.events]
        session.token, session.presence = one.token, one.presence or session.presence
        session.present = one.present
        hub.voices.take(session, voice)
        hub.subscriptions.restore(session, one.follows)
