"""Transfers sessions to the worker where their client resumes, or to a replacement.

The target worker first loads the sessions' guilds. Then every worker receives a barrier between the
same two commits: there the source worker ends its sessions, and the target starts buffering events.
No event is lost or duplicated.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import ExitStack, suppress
from math import inf
from typing import Protocol

import msgspec
from msgspec import Struct

from hearth.core.errors import SHUTTING_DOWN, ApiError
from hearth.net.gateway.arrivals import Arrival, GapError, dump_session, dump_sessions
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.session import Session
from hearth.net.gateway.session_mover import SessionMover
from hearth.net.gateway.session_record import SavedSession
from hearth.net.gateway.websocket.codec import Payload
from hearth.runtime.aggregate import UNCONFIRMED

logger = logging.getLogger(__name__)

_encode = msgspec.msgpack.encode
_decode_sessions = msgspec.msgpack.Decoder(list[SavedSession]).decode

BATCH_SIZE = 200
"""How many sessions an exiting worker hands off per barrier."""

HANDOVER_TIMEOUT_S = 20.0
"""An exiting worker abandons its remaining sessions after this long without progress."""

MIN_WINDOW, MAX_WINDOW = 4, 32
"""How many of an exiting worker's clients reconnect at once.

The maximum keeps one core busy. Any more would only wait offline, and delay posts.
"""

PROMPT_RESUME_S, RESUME_POLL_S = 5.0, 0.1
"""A session that is fetched within this time widens the window, and any other narrows it."""

STALL_TIMEOUT_S = 60.0
"""If no session is fetched for this long, the rest are handed over."""


class TransferBarrier(Struct, array_like=True):
    """The point in the commit stream at which sessions move to the worker `to`."""

    session_ids: list[str]
    to: int
    guilds: dict[str, list[int]] = {}
    """The guilds that the target has loaded for each session."""


class TransferPeers(Protocol):
    """The other workers."""

    @property
    def is_resyncing(self) -> bool:
        """Whether barriers are held back."""
        ...

    async def find_session(self, session_id: str) -> bytes:
        """Run `SessionTransfers.find` in the worker that has the session, if any."""
        ...

    async def run_barrier(self, barrier: TransferBarrier) -> bytes:
        """Send a barrier to all workers; return the source worker's payload, if any."""
        ...


class _TransferPayload(Struct, array_like=True):
    """Outgoing sessions, with their events and their users' voice states."""

    payloads: list[tuple[str, bytes]]
    sessions: list[SavedSession]
    voice: list[list[int]]
    wall: float = 0.0
    """Since when they lack presences."""


class _TransferSummary(Struct, array_like=True):
    """Just enough of `_TransferPayload` to count its sessions."""

    payloads: msgspec.Raw
    sessions: list[msgspec.Raw]


def merge_transfers(responses: Sequence[bytes]) -> bytes:
    """Merge several workers' payloads for one barrier."""
    if len(responses) < 2:
        return b"".join(responses)
    merged = _TransferPayload([], [], [], inf)
    for part in [msgspec.msgpack.decode(response, type=_TransferPayload) for response in responses]:
        first = len(merged.payloads)
        for saved in part.sessions:
            saved.events = [first + index for index in saved.events]
        merged.payloads += part.payloads
        merged.sessions += part.sessions
        merged.voice += part.voice
        merged.wall = min(merged.wall, part.wall)
    return _encode(merged)


def count_sessions(response: bytes) -> int:
    """Return the number of sessions in a transfer payload."""
    return len(msgspec.msgpack.decode(response, type=_TransferSummary).sessions)


class SessionTransfers(SessionMover):
    """Manages the outgoing and incoming sessions of worker `number`."""

    def __init__(self, gateway: Gateway, number: int, peers: TransferPeers) -> None:
        super().__init__(gateway)
        self._number = number
        self._peers = peers
        self._in_transit: dict[str, asyncio.Event] = {}
        """Incoming sessions. The event is set when their transfer completes."""
        self._incoming: dict[str, Arrival] = {}
        """The incoming sessions that are waiting for a barrier."""

    # Source worker

    def is_incoming(self, session_id: str) -> bool:
        """Return whether a session is being transferred to this worker."""
        return session_id in self._in_transit

    def describe(self, session_id: str) -> bytes:
        """Encode a local session without its events. Empty if it is elsewhere."""
        session = self._gateway.sessions.get(session_id)
        if session is None:
            return b""
        return _encode([dump_session(self._gateway, session)])

    async def find(self, session_id: str) -> bytes:
        """Like `describe`, but first wait for an incoming session to arrive.

        A session that cannot be verified after a failover counts as missing, so its client
        re-identifies.
        """
        await self._wait_for_transfer(session_id)
        description = self.describe(session_id)
        if not await self._verify([session_id]):
            return b""
        return self.describe(session_id) or description  # A third worker may have it now.

    async def _verify(self, session_ids: Sequence[str]) -> bool:
        """Verify any of these sessions that need it; return False on failure."""
        sessions = self._gateway.sessions
        with suppress(ApiError):
            # Another failover during the check makes them unverified again.
            while unverified := [sessions[i].user_id for i in session_ids if self.is_unverified(i)]:
                await self._gateway.hub.unverified.verify(unverified)
            return True
        return False

    def is_unverified(self, session_id: str) -> bool:
        """Return whether `find` must check a session before it can describe it."""
        hub, session = self._gateway.hub, self._gateway.sessions.get(session_id)
        if session is None:
            return False
        return session.user_id in hub.unverified.users or bool(hub.dms.unconfirmed(session.user_id))

    async def let_clients_move(self, timeout_s: float, interrupt: asyncio.Event) -> None:
        """Ask a crowd to reconnect, as fast as other workers fetch its sessions.

        A client can land on any worker, so a session that is handed over first moves twice.
        It stays connected until the new leader has loaded its guilds in the background. Otherwise
        it would wait offline, and posts would queue behind those loads.
        """
        gateway, now = self._gateway, self._runtime.clock.now
        remaining = [*reversed(gateway.by_session)] if len(gateway.by_session) > BATCH_SIZE else []
        deadlines: dict[str, float] = {}
        window, self._released_at = MIN_WINDOW, now()
        ends_at = now() + timeout_s
        while remaining or deadlines:
            if interrupt.is_set() or now() >= min(ends_at, self._released_at + STALL_TIMEOUT_S):
                return
            while remaining and len(deadlines) < window:
                if self._peers.is_resyncing or self._awaits_leader(remaining[-1]):
                    self._released_at = now()  # This is no stall.
                    break
                if connection := gateway.by_session.get(session_id := remaining.pop()):
                    connection.request_reconnect()
                    deadlines[session_id] = now() + PROMPT_RESUME_S
            await asyncio.sleep(RESUME_POLL_S)
            waiting = {i: at for i, at in deadlines.items() if i in gateway.sessions}
            moved = len(deadlines) - len(waiting)
            deadlines = {i: at for i, at in waiting.items() if at > now()}
            late = len(waiting) - len(deadlines)
            window = min(max(window + moved - 2 * late, MIN_WINDOW), MAX_WINDOW)

    def _awaits_leader(self, session_id: str) -> bool:
        session = self._gateway.sessions.get(session_id)
        replicas = map(self._runtime.aggregates.get, session.guilds if session else ())
        return any(replica and replica.version == UNCONFIRMED for replica in replicas)

    async def hand_over_all(self, hand_over: Callable[[bytes], Awaitable[None]]) -> None:
        """Hand off all sessions before this worker exits.

        `hand_over` asks another worker to adopt them.
        """

        async def offer(session_ids: Sequence[str]) -> None:
            await self._verify(session_ids)
            if movable := self._movable(session_ids):
                await hand_over(_encode([dump_session(self._gateway, each) for each in movable]))

        await self._hand_over_all(offer, BATCH_SIZE, HANDOVER_TIMEOUT_S)

    def _has_sessions(self) -> bool:
        return bool(self._gateway.sessions or self._in_transit)

    def _movable(self, session_ids: Iterable[str]) -> list[Session]:
        """Return the local sessions that have their earlier events, and need no verification."""
        ids = (i for i in session_ids if not self.is_incoming(i) and not self.is_unverified(i))
        return [*filter(None, map(self._gateway.sessions.get, ids))]

    # All workers

    def apply_barrier(self, barrier: TransferBarrier) -> bytes:
        """Release or receive sessions at a barrier. Must be called in commit order."""
        if barrier.to == self._number:
            for arrival in filter(None, map(self._incoming.get, barrier.session_ids)):
                arrival.join()
            return b""
        # A session whose user has just joined a guild stays, and the target asks again.
        leaving = [
            session
            for session in self._movable(barrier.session_ids)
            if session not in self._gateway.hub.joining
            and {*session.guilds} <= {*barrier.guilds.get(session.id, session.guilds)}
        ]
        if not leaving:
            return b""
        payloads, saved = dump_sessions(self._gateway, leaving)
        wall = self._gateway.hub.presences.contacts.current_until(each.user_id for each in saved)
        kept = {each.id for each in saved}
        for session in leaving:
            if session.id not in kept:
                self._gateway.invalidate(session)
        calls = [self._release(session) for session in leaving if session.id in kept]
        return _encode(_TransferPayload(payloads, saved, calls, wall))

    # Target worker

    async def _wait_for_transfer(self, session_id: str) -> None:
        """Wait for an incoming session to arrive."""
        while (done := self._in_transit.get(session_id)) is not None:
            await done.wait()

    async def _try_fetch(self, session_id: str, token: bytes, seq: int) -> bool:
        await self._wait_for_transfer(session_id)
        if session_id not in self._gateway.sessions:
            description = await self._peers.find_session(session_id)
            found = _decode_sessions(description) if description else []
            if not found or found[0].token != token:
                raise GapError("no worker has its events")
            await self.adopt(description)
        return session_id in self._gateway.sessions

    async def adopt(self, sessions: bytes) -> None:
        """Take over the described sessions from their workers."""
        found = _decode_sessions(sessions)
        if self._gateway.closing:
            raise ApiError(SHUTTING_DOWN)
        # A client may resume here while its session is already in transit.
        moving = {saved.id: saved for saved in found if saved.id not in self._gateway.sessions}
        others = moving.keys() & self._in_transit.keys()
        for other in others:
            del moving[other]
        done = asyncio.Event()
        self._in_transit |= dict.fromkeys(moving, done)
        try:
            await self._transfer([*moving.values()])
        finally:
            for other in moving:
                del self._in_transit[other]
            done.set()
        for other in others:
            await self._wait_for_transfer(other)

    async def _transfer(self, found: Sequence[SavedSession]) -> None:
        with ExitStack() as stack:
            arrivals = {
                each.id: stack.enter_context(Arrival(self._gateway, each)) for each in found
            }
            await self._runtime.load_users(saved.user_id for saved in found)
            await asyncio.gather(*(arrival.load() for arrival in arrivals.values()))
            for session_id, arrival in arrivals.items():
                self._incoming[session_id] = arrival
                stack.callback(self._incoming.pop, session_id)
            guilds = {id: [each.id for each in arrival.guilds] for id, arrival in arrivals.items()}
            barrier = TransferBarrier([*arrivals], self._number, guilds)
            if response := await self._peers.run_barrier(barrier):
                self._complete(msgspec.msgpack.decode(response, type=_TransferPayload))

    def _complete(self, moved: _TransferPayload) -> None:
        payloads = [Payload.from_json(t, d) for t, d in moved.payloads]
        for saved, call_ids in zip(moved.sessions, moved.voice, strict=True):
            arrival = self._incoming[saved.id]
            try:
                arrival.complete(saved, payloads, call_ids)
            except GapError as error:
                logger.info("session not resumed session=%s reason=%s", saved.id, error)
                # No other copy is left to end its calls and its presence.
                self._gateway.hub.voice.adopt(arrival.session, call_ids)
                self._gateway.drop(arrival.session)
                continue
            if saved.present:
                self._gateway.announce(arrival.session)
            self._gateway.hub.presences.catch_up(arrival.session, moved.wall)
