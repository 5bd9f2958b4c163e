"""Transfers sessions to the worker where their client resumes, or to a replacement.

The target worker first loads the sessions' guilds. Then every worker receives a barrier between the
same two commits: there the source worker ends its sessions, and the target starts buffering events.
No event is lost or duplicated.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import ExitStack, suppress
from typing import Protocol

import msgspec
from msgspec import Struct

from hearth.actions.users.presence import get_presences
from hearth.core.errors import SHUTTING_DOWN, ApiError
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.pending_sessions import PendingSession
from hearth.net.gateway.saved_sessions import PayloadTable, SavedSession, dump_session, load_session
from hearth.net.gateway.session import Session
from hearth.net.gateway.websocket.codec import Payload
from hearth.runtime.aggregate import Aggregate

logger = logging.getLogger(__name__)

_encode = msgspec.msgpack.encode

BATCH_SIZE = 200
"""How many sessions an exiting worker hands off per barrier."""

FETCH_TIMEOUT_S = 20.0
"""Timeout for fetching a session, which may move to a third worker in the meantime."""

HANDOVER_TIMEOUT_S = 20.0
"""An exiting worker abandons its remaining sessions after this long without progress."""

RETRY_DELAY_S = 0.1
"""Delay between handoff attempts."""


class TransferBarrier(Struct, array_like=True):
    """The point in the commit stream at which sessions move to the worker `to`."""

    session_ids: list[str]
    to: int


class TransferPeers(Protocol):
    """The other workers."""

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


class _TransferSummary(Struct, array_like=True):
    """Just enough of `_TransferPayload` to count its sessions."""

    payloads: msgspec.Raw
    sessions: list[msgspec.Raw]


def merge_transfers(responses: Sequence[bytes]) -> bytes:
    """Merge several workers' payloads for one barrier."""
    if len(responses) < 2:
        return b"".join(responses)
    merged = _TransferPayload([], [], [])
    for part in [msgspec.msgpack.decode(response, type=_TransferPayload) for response in responses]:
        first = len(merged.payloads)
        for saved in part.sessions:
            saved.events = [first + index for index in saved.events]
        merged.payloads += part.payloads
        merged.sessions += part.sessions
        merged.voice += part.voice
    return _encode(merged)


def count_sessions(response: bytes) -> int:
    """Return the number of sessions in a transfer payload."""
    return len(msgspec.msgpack.decode(response, type=_TransferSummary).sessions)


class _IncomingSession:
    """An incoming session and its destination."""

    def __init__(
        self, session: Session, aggregates: Sequence[Aggregate], pending: PendingSession
    ) -> None:
        self.session = session
        self.aggregates = aggregates
        self.pending = pending
        self.guilds: list[int] = []


class SessionTransfers:
    """Manages the outgoing and incoming sessions of worker `number`."""

    def __init__(self, gateway: Gateway, number: int, peers: TransferPeers) -> None:
        self._gateway = gateway
        self._number = number
        self._peers = peers
        self._in_transit: dict[str, asyncio.Event] = {}
        """Incoming sessions. The event is set when their transfer completes."""
        self._incoming: dict[str, _IncomingSession] = {}
        """The incoming sessions that are waiting for a barrier."""
        self._fetching: dict[str, asyncio.Task[bool]] = {}
        self._released_at = 0.0
        """When sessions last left this worker."""
        gateway.fetch_session = lambda session_id, token, seq: self.fetch(session_id, token)

    # Source worker

    def is_incoming(self, session_id: str) -> bool:
        """Return whether a session is being transferred to this worker."""
        return session_id in self._in_transit

    def describe(self, session_id: str) -> bytes:
        """Encode a local session without its events. Empty if it is elsewhere."""
        session = self._gateway.sessions.get(session_id)
        if session is None:
            return b""
        return _encode([dump_session(self._gateway, session, [])])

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

    async def hand_over_all(self, hand_over: Callable[[bytes], Awaitable[None]]) -> None:
        """Hand off all sessions before this worker exits.

        `hand_over` asks another worker to adopt them.
        """
        sessions, now = self._gateway.sessions, self._gateway.runtime.clock.now
        self._released_at = now()
        remaining: list[str] = []
        # A closing gateway accepts no new sessions, but some may still be in transit.
        while sessions or self._in_transit:
            remaining = remaining or list(sessions)
            batch_ids, remaining = remaining[:BATCH_SIZE], remaining[BATCH_SIZE:]
            await self._verify(batch_ids)
            batch = [sessions[i] for i in batch_ids if i in sessions and not self.is_unverified(i)]
            # If the leader or the target exits in the meantime, the next round finds others.
            with suppress(ApiError):
                if batch:
                    await hand_over(
                        _encode(
                            [dump_session(self._gateway, session_id, []) for session_id in batch]
                        )
                    )
            if not sessions and not self._in_transit:
                return
            if now() > self._released_at + HANDOVER_TIMEOUT_S:
                logger.warning("sessions lost count=%d", len(sessions))
                return
            await asyncio.sleep(0 if remaining else RETRY_DELAY_S)

    # All workers

    def apply_barrier(self, barrier: TransferBarrier) -> bytes:
        """Release or receive sessions at a barrier. Must be called in commit order."""
        if barrier.to == self._number:
            self._join_incoming(barrier.session_ids)
            return b""
        sessions = self._gateway.sessions
        # A session that has arrived without its earlier events must not leave without them.
        ids = [
            session_id
            for session_id in barrier.session_ids
            if session_id in sessions and session_id not in self._in_transit
        ]
        # After a failover since `find`, the new worker must ask again.
        leaving = [sessions[session_id] for session_id in ids if not self.is_unverified(session_id)]
        if not leaving:
            return b""
        self._released_at = self._gateway.runtime.clock.now()
        payloads = PayloadTable()
        described = [
            dump_session(self._gateway, session_id, payloads.add_events(session_id))
            for session_id in leaving
        ]
        voice = [self._gateway.release(session_id) for session_id in leaving]
        return _encode(_TransferPayload(payloads.rows, described, voice))

    # Target worker

    async def fetch(self, session_id: str, token: bytes) -> None:
        """Fetch a session of this token's user from another worker, if one has it.

        Raises `ApiError` if it is unknown whether the session still exists.
        """
        await self._wait_for_transfer(session_id)
        if session_id in self._gateway.sessions:
            return
        fetching = self._fetching.get(session_id)
        if fetching is None:
            fetching = self._gateway.runtime.tasks.start(
                self._fetch(session_id, token), name="fetch-session"
            )
            self._fetching[session_id] = fetching
            fetching.add_done_callback(lambda _: self._fetching.pop(session_id, None))
        if not await asyncio.shield(fetching):
            raise ApiError(SHUTTING_DOWN)

    async def _wait_for_transfer(self, session_id: str) -> None:
        """Wait for an incoming session to arrive."""
        while (done := self._in_transit.get(session_id)) is not None:
            await done.wait()

    async def _fetch(self, session_id: str, token: bytes) -> bool:
        """Return whether the session is here now, or certainly cannot be resumed."""
        now = self._gateway.runtime.clock.now
        deadline = now() + FETCH_TIMEOUT_S
        try:
            while now() < deadline:
                description = await self._peers.find_session(session_id)
                if not description:
                    logger.info("session not found session=%s", session_id)
                    return True
                (saved,) = msgspec.msgpack.decode(description, type=tuple[SavedSession])
                if saved.token != token:
                    return True
                await self._wait_for_transfer(session_id)
                await self._pull([saved])
                if session_id in self._gateway.sessions:
                    return True
        except ApiError:
            pass
        return False

    async def adopt(self, sessions: bytes) -> None:
        """Adopt sessions from an exiting worker."""
        await self._pull(msgspec.msgpack.decode(sessions, type=list[SavedSession]))

    async def _pull(self, found: Iterable[SavedSession]) -> None:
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
        hub = self._gateway.hub
        incoming: dict[str, _IncomingSession] = {}
        with ExitStack() as watched:

            async def prepare(
                saved: SavedSession, session: Session, pending: PendingSession
            ) -> None:
                aggregates = await hub.load_guilds(session, saved.guilds)
                await hub.dms.follow(saved.user_id)
                incoming[saved.id] = _IncomingSession(session, aggregates, pending)

            sessions = [load_session(saved, ()) for saved in found]
            pending_sessions = [
                watched.enter_context(hub.pending_sessions.watch(session)) for session in sessions
            ]
            await hub.runtime.load_users(saved.user_id for saved in found)
            friends = self._track_online_friends(
                {saved.user_id for saved in found if not saved.bot}
            )
            await asyncio.gather(friends, *map(prepare, found, sessions, pending_sessions))
            self._incoming |= incoming
            barrier = TransferBarrier([*incoming], self._number)
            try:
                if response := await self._peers.run_barrier(barrier):
                    self._complete(
                        incoming, msgspec.msgpack.decode(response, type=_TransferPayload)
                    )
            finally:
                for session_id in barrier.session_ids:
                    del self._incoming[session_id]
                # The client closed the session, it moved to a third worker, or the leader exited
                # before sending the response with its events.
                for remaining in incoming.values():
                    if remaining.session.id in hub.sessions:
                        hub.end(remaining.session)

    async def _track_online_friends(self, user_ids: set[int]) -> None:
        """Record the online friends of these users, as a login does.

        `StaleStateReaper` needs them.

        The friends may have come online before this worker started.
        """
        runtime, router = self._gateway.runtime, self._gateway.hub.router
        if runtime.is_leader or not user_ids:
            return
        with suppress(ApiError, DatabaseUnavailableError):  # The sessions matter more.
            audiences = await runtime.metadata.presence_audiences(user_ids)
            friends = {friend for _, friend_ids in audiences.values() for friend in friend_ids}
            unknown = friends - router.online_friends - router.online_in_ready
            presences = await get_presences(runtime, [*unknown])
            router.online_in_ready.update(
                i for i, friend_ids in presences.items() if friend_ids is not None
            )

    def _join_incoming(self, session_ids: Iterable[str]) -> None:
        hub = self._gateway.hub
        for session_id in session_ids:
            incoming = self._incoming.get(session_id)
            if incoming is not None:
                aggregates = hub.join(
                    incoming.session, incoming.aggregates, incoming.pending.joined_guilds
                )
                incoming.guilds = [aggregate.id for aggregate in aggregates]
                hub.await_resume(incoming.session, hub.runtime.clock.now())

    def _complete(self, incoming: dict[str, _IncomingSession], moved: _TransferPayload) -> None:
        """Prepend the source worker's events to those buffered since the barrier."""
        payloads = [Payload.from_json(t, d) for t, d in moved.payloads]
        for saved, voice in zip(moved.sessions, moved.voice, strict=True):
            entry = incoming.pop(saved.id, None)
            if entry is not None and entry.session.id in self._gateway.sessions:
                self._restore(entry, saved, payloads, voice)

    def _restore(
        self,
        incoming: _IncomingSession,
        saved: SavedSession,
        payloads: Sequence[Payload],
        voice: Iterable[int],
    ) -> None:
        hub, session = self._gateway.hub, incoming.session
        if sorted(incoming.guilds) != saved.guilds:
            # The user joined or left a guild mid-transfer, so the events are incomplete.
            logger.info("session transfer failed session=%s", session.id)
            self._gateway.drop(session)
            return
        session.base, session.sent = saved.base, saved.sent
        session.events[:0] = [payloads[index] for index in saved.events]
        session.token, session.presence = saved.token, saved.presence or session.presence
        session.present = saved.present
        hub.voice.adopt(session, voice)
        hub.subscriptions.restore(session, saved.follows)
        hub.focus.restore(session, saved.focus)
