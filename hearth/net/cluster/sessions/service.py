"""Moves a session to the worker where its client resumes.

The new worker gets a checkpoint from the old one, from the batch that it parked when it stopped,
or from its journal. It restores the session, and only then claims it, so a failed attempt leaves
the session where it was.
"""

import asyncio
import logging
from collections.abc import Sequence
from contextlib import suppress

from hearth.core.batches import batched
from hearth.core.errors import SHUTTING_DOWN, ApiError
from hearth.core.ports.cache import CacheEntry
from hearth.core.ports.errors import StorageUnavailableError
from hearth.net.cluster.bus.records import aggregate_topic, user_topic
from hearth.net.cluster.client import ClusterClient
from hearth.net.cluster.sessions.callers import CallerLookup
from hearth.net.cluster.sessions.journal import JournalReader, SessionJournal
from hearth.net.cluster.sessions.locations import TTL_S, Location, Locations, new_nonce
from hearth.net.cluster.sessions.mailbox import CallerRequest, Claimed, Mailbox, Reply, Request
from hearth.net.cluster.sessions.records import (
    Checkpoint,
    RecordBuilder,
    RecordedSessions,
    SessionRecord,
)
from hearth.net.cluster.sessions.restore import Prefetch, ReplayedArrival, SessionRestorer
from hearth.net.gateway.arrivals import GapError
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.session import RESUME_TIMEOUT_S, Session
from hearth.net.gateway.session_mover import FETCH_TIMEOUT_S, RETRY_DELAY_S, SessionMover
from hearth.net.gateway.websocket.codec import Payload
from hearth.runtime.periodic import supervise

logger = logging.getLogger(__name__)

PARKED = "parked"

PARK_TIMEOUT_S = 10.0
"""A stopping worker abandons its remaining sessions after this long without progress."""

REPLY_TIMEOUT_S = 0.5
"""How long to wait for a worker before trying its journal."""


HEARTBEAT_INTERVAL_S = 1.0

CACHE_TTL_S = 30.0
"""How long a journal or a parked batch stays in memory for the other clients of its worker."""

BATCH_SIZE = 50


_AFTER_ALL_EVENTS = 1 << 62


class ClusterSessions(SessionMover):
    """One worker's part in session moves. Call `start` and `set_lineage` before clients connect."""

    def __init__(self, gateway: Gateway, client: ClusterClient) -> None:
        super().__init__(gateway)
        runtime, self._client, self._broker = gateway.runtime, client, client.broker
        self._locations = Locations(client.broker)
        self._worker, self._claims = self._locations.worker, self._locations.claims
        self._mailbox = Mailbox(
            client.broker, runtime.clock, runtime.tasks, self._worker, self._on_message
        )
        self._callers = CallerLookup(gateway, client, self._locations, self._mailbox)
        client.subscriber.restart_hooks.append(self._mailbox.note_loss)
        self._restorer = SessionRestorer(gateway, client)
        self._lineage, self.has_lineage = b"", asyncio.Event()
        # A journal in the coordinator's memory would double the work of the only leader.
        self._journal = (
            SessionJournal(gateway, client, self._worker, self._claims, lambda: self._lineage)
            if client.is_durable
            else None
        )
        self._readers: dict[int, JournalReader] = {}
        self._batches: dict[bytes, RecordedSessions] = {}
        self._parked_count = 0
        gateway.hub.make_session_id = self._locations.make_session_id
        gateway.hub.on_end = self._on_end
        gateway.hub.voice.has_moved = self._has_moved

    async def start(self) -> None:
        """Start answering other workers."""
        with suppress(StorageUnavailableError):
            await self._mailbox.beat()
        self._runtime.tasks.start(self._run_heartbeats(), name="session-heartbeat")
        self._runtime.tasks.start(self._run_audits(), name="session-audit")
        if self._journal is not None:
            self._runtime.tasks.start(self._journal.run(), name="session-journal")

    def set_lineage(self, lineage: bytes) -> None:
        """Accept only sessions that were recorded since the last offline change of the data."""
        self._lineage = lineage
        self.has_lineage.set()

    async def find_session(self, session_id: str) -> bytes:
        """Return nothing if no running worker has a session. Raises `ApiError` if in doubt."""
        try:
            with self._mailbox.expect_reply() as (number, reply):
                [location] = await self._locations.find([session_id])
                request = Request(self._worker, number, session_id, _AFTER_ALL_EVENTS)
                async with asyncio.timeout(FETCH_TIMEOUT_S):
                    while not reply.done() and not location.is_parked:
                        if not await self._send(location.worker, request):
                            break
                        await asyncio.wait([reply], timeout=REPLY_TIMEOUT_S)
            if await self._locations.find([session_id]) != [location]:
                return b"moved"
        except (StorageUnavailableError, TimeoutError):
            raise ApiError(SHUTTING_DOWN) from None
        return reply.result() if reply.done() else b""

    # The new worker

    async def _try_fetch(self, session_id: str, token: bytes, seq: int) -> bool:
        is_local = session_id in self._gateway.sessions
        prefetch = None if is_local else self._restorer.prefetch(token)
        [location] = await self._locations.find([session_id])
        if (session := self._gateway.sessions.get(session_id)) is not None:
            if self._locations.is_ours(session_id, location):
                return session.token != token or await self._claim(session, location)
            self._gateway.release(session)  # It has moved on, perhaps while this worker was frozen.
        was_recovering = self._mailbox.is_recovering
        prefetch = prefetch or self._restorer.prefetch(token)
        async with asyncio.timeout(FETCH_TIMEOUT_S):
            checkpoint = await self._find_checkpoint(session_id, seq, location, prefetch)
        if checkpoint is None or checkpoint.state.saved.token != token:
            if was_recovering or await self._locations.find([session_id]) != [location]:
                return False
            raise GapError("no worker has its events")
        with ReplayedArrival(self._gateway, checkpoint) as arrival:
            await self._restorer.restore(arrival, prefetch)
            if self._gateway.closing or not await self._claim(arrival.session, location):
                return False
            self._restorer.activate(arrival)
            return True

    async def _claim(self, session: Session, location: Location) -> bool:
        claim = await self._locations.claim(session.id, location)
        if claim is None:
            return False
        if location.worker != self._worker:
            self._mailbox.send(location.worker, Claimed(session.id, location.value))
        if self._gateway.sessions.get(session.id) is not session:
            raise GapError("the session has ended meanwhile")
        self._claims[session.id] = claim
        self._gateway.on_session_changed(session)
        return True

    async def _find_checkpoint(
        self, session_id: str, seq: int, at: Location, prefetch: Prefetch
    ) -> Checkpoint | None:
        def select(sessions: RecordedSessions) -> Checkpoint | None:
            return sessions.checkpoint(session_id, seq, at.value, self._lineage)

        if at.is_parked:
            return select(await self._read_batch(at.nonce))
        if at.worker == self._worker or not 0 <= seq < _AFTER_ALL_EVENTS:
            return None
        # A worker that has just failed to reply is not waited for again.
        if at.worker in self._readers and (found := select(await self._read_journal(at.worker))):
            return found
        with self._mailbox.expect_reply() as (number, reply):
            request = Request(self._worker, number, session_id, seq)
            while True:
                if is_alive := await self._send(at.worker, request):
                    # Not earlier: after a restart, all clients would bypass the login queue.
                    self._restorer.preload(prefetch)
                    await asyncio.wait([reply], timeout=REPLY_TIMEOUT_S)
                if reply.done():
                    return select(RecordedSessions(filter(None, [reply.result()])))
                if (found := select(await self._read_journal(at.worker))) or not is_alive:
                    return found

    async def _send(self, worker: int, request: Request) -> bool:
        """Send a request. Return False if the worker is gone."""
        return await self._mailbox.send_if_alive(worker, request) or self._mailbox.is_recovering

    async def _read_journal(self, worker: int) -> RecordedSessions:
        if worker not in self._readers:
            self._readers[worker] = JournalReader(self._broker, worker)
            asyncio.get_running_loop().call_later(CACHE_TTL_S, self._readers.pop, worker)
        return await self._readers[worker].read()

    async def _read_batch(self, name: bytes) -> RecordedSessions:
        async with self._lock(name.hex()):
            if name not in self._batches:
                records = filter(None, await self._broker.get(PARKED, [name]))
                self._batches[name] = RecordedSessions(records)
                asyncio.get_running_loop().call_later(CACHE_TTL_S, self._batches.pop, name)
            return self._batches[name]

    # The old worker

    async def drain(self) -> None:
        """Disconnect all clients, and park their sessions in the broker."""
        await self._gateway.close()
        await self._hand_over_all(self._park, BATCH_SIZE, PARK_TIMEOUT_S)
        logger.info("parked sessions=%d", self._parked_count)

    async def _park(self, session_ids: Sequence[str]) -> None:
        subscriber = self._client.subscriber
        if subscriber.has_gaps:  # Positions in lost streams would be useless.
            with suppress(ApiError, TimeoutError):
                await asyncio.wait_for(subscriber.require_current(), PARK_TIMEOUT_S / 2)
        idle = (i for i in session_ids if not self._lock(i).locked())
        if not (sessions := [*filter(None, map(self._gateway.sessions.get, idle))]):
            return
        nonce = new_nonce(self._locations.own(session.id) for session in sessions)
        parked = Location(self._worker, nonce, is_parked=True)
        record = self._describe(sessions, parked.value, 0)
        await self._broker.put(PARKED, [CacheEntry(parked.nonce, record, RESUME_TIMEOUT_S)])
        pending = [session.id for session in sessions]
        for _ in range(2):  # An audit may write a lost location again after it was read here.
            found = zip(pending, await self._locations.find(pending), strict=True)
            moves = {
                session_id: self._locations.replace(session_id, location.value, parked.value)
                for session_id, location in found
                if self._locations.is_ours(session_id, location)
            }
            results = zip(moves, await asyncio.gather(*moves.values()), strict=True)
            pending = [session_id for session_id, is_moved in results if not is_moved]
            self._parked_count += len(moves) - len(pending)
            if not pending:
                break
        for session in sessions:
            self._release(session)

    def _on_message(self, message: Request | Claimed | CallerRequest) -> None:
        with suppress(RuntimeError):  # This worker is exiting.
            self._runtime.tasks.start(self._handle(message), name="session-request")

    async def _handle(self, message: Request | Claimed | CallerRequest) -> None:
        if isinstance(message, CallerRequest):
            await self._callers.answer(message)
            return
        gateway, session_id = self._gateway, message.session_id
        if isinstance(message, Request) and (session := gateway.sessions.get(session_id)):
            # If the broker has lost streams, only repaired and confirmed topics have positions.
            followed = [*session.guilds, *gateway.hub.dms.of_user(session.user_id)]
            with suppress(ApiError):
                client = self._client
                topics = [*map(aggregate_topic, followed)]
                await client.subscriber.sync([*topics, user_topic(session.user_id)])
                await self._runtime.load_aggregates(
                    t.id for t in topics if client.position(t) != client.subscriber.position(t)
                )
        async with self._lock(session_id):
            session, claim = gateway.sessions.get(session_id), self._claims.get(session_id)
            if isinstance(message, Request):
                record = b"" if session is None else self._describe([session], claim, message.seq)
                self._mailbox.send(message.sender, Reply(message.number, record))
            elif session is not None and claim == message.claim:
                gateway.release(session)

    def _describe(self, sessions: Sequence[Session], claim: bytes | None, seq: int) -> bytes:
        record = SessionRecord(self._lineage, self._runtime.clock.wall())
        builder = RecordBuilder(self._gateway, self._client.position, record, set())
        for slot, session in enumerate(sessions):
            base = max(session.base, min(seq, session.sent))
            events = session.events[base - session.base :]
            builder.add_state(session, slot, claim, base)
            builder.add_delivery(
                (e if isinstance(e, Payload) else e.payload for e in events), [slot]
            )
        return builder.encode()

    async def _has_moved(self, session_id: str) -> bool:
        """Return whether another worker has claimed a session, or may have.

        In doubt, the leader ends the session's calls once its presence is gone.
        """
        deadline = self._runtime.clock.now() + FETCH_TIMEOUT_S
        while self._runtime.clock.now() < deadline:
            with suppress(StorageUnavailableError):
                [location] = await self._locations.find([session_id])
                return not self._locations.is_ours(session_id, location)
            await asyncio.sleep(RETRY_DELAY_S)
        return True

    def _on_end(self, session: Session) -> None:
        self._claims.pop(session.id, None)
        if self._journal is not None:
            self._journal.forget(session)

    # Maintenance

    async def _run_heartbeats(self) -> None:
        losses = self._mailbox.losses

        async def beat() -> None:
            nonlocal losses
            if self._journal is not None:
                self._journal.tick(may_be_lost=losses != self._mailbox.losses)
            losses = self._mailbox.losses
            with suppress(StorageUnavailableError):
                await self._mailbox.beat()

        await supervise(
            "session-heartbeats", beat, HEARTBEAT_INTERVAL_S, delay_s=HEARTBEAT_INTERVAL_S
        )

    async def _run_audits(self) -> None:
        """Check all locations before they expire, and after the mailbox may have missed a claim."""
        now, losses, due_at = self._runtime.clock.now, 0, 0.0

        async def audit() -> None:
            nonlocal losses, due_at
            if losses != self._mailbox.losses or now() >= due_at:
                current, sessions = self._mailbox.losses, [*self._gateway.sessions.values()]
                with suppress(StorageUnavailableError):
                    for batch in batched(sessions, BATCH_SIZE):
                        await asyncio.gather(*map(self._audit, batch))
                    losses, due_at = current, now() + TTL_S / 3

        await supervise("session-audits", audit, HEARTBEAT_INTERVAL_S)

    async def _audit(self, session: Session) -> None:
        async with self._lock(session.id):
            [location] = await self._locations.find([session.id])
            if self._gateway.sessions.get(session.id) is not session:
                return
            if not self._locations.is_ours(session.id, location):
                self._gateway.release(session)
            elif claim := self._claims.get(session.id):
                await self._locations.replace(session.id, location.value, claim)

    def _is_isolated(self) -> bool:
        return self._client.isolated.is_set()
