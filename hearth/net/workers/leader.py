"""The leader side of worker RPC: serves followers' requests and broadcasts commits."""

import asyncio
import logging
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from weakref import WeakKeyDictionary, WeakSet

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.consumers.journal import throttle_since
from hearth.actions.voice.participants import leave_voice
from hearth.core.commits import AggregateLoaded, Commit, encode_commit
from hearth.core.errors import ApiError
from hearth.core.fingerprints import fingerprint, fingerprint_format
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.models import MemberSummary, Snapshot
from hearth.core.messages.log import LogEntry, MessageLog
from hearth.core.operations import SYSTEM, Principal
from hearth.core.ports.errors import DamagedMetadataError, StorageUnavailableError
from hearth.net.cluster.bus.replay import find_missed
from hearth.net.cluster.channel_heads import (
    PIN_CHANGES,
    ChannelHead,
    channel_head,
    channel_ids_of,
)
from hearth.net.cluster.huge_guilds.commits import seed_snapshot
from hearth.net.gateway.connection import Gateway
from hearth.net.rest.app import VoiceProtocolFactory
from hearth.net.voice.connection import VoiceConnection
from hearth.net.voice.protocol import VoiceClientInfo
from hearth.net.workers.connection import (
    DAMAGED_METADATA,
    FrameKind,
    PeerClosedError,
    RemoteError,
    RpcConnection,
)
from hearth.net.workers.service import DRAIN_TIMEOUT_S, RpcService, ask_all
from hearth.net.workers.session_transfer import (
    SessionTransfers,
    TransferBarrier,
    count_sessions,
    merge_transfers,
)
from hearth.net.workers.voice_relay import accept_relayed, listen_unix, unlink_socket
from hearth.runtime import rpc
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.bus import MemoryBus
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.util.batches import Batcher
from hearth.util.metrics import merge_metrics

logger = logging.getLogger(__name__)

_encode = msgspec.msgpack.encode
_decode = msgspec.msgpack.decode


STOP_TIMEOUT_S = 5.0
"""How long workers get to drain their requests on shutdown, and then to exit."""

TRANSFER_GRACE_S = 1.0
"""After this long, unfinished session transfers are left to the next leader."""

JOIN_TIMEOUT_S = 10.0
"""Workers that take longer than this to find a new leader lose their sessions."""

TRANSFER_TIMEOUT_S = 20.0
"""Timeout for workers to find or release a session. Only a stuck worker reaches it."""

STOP_NOTICE_TIMEOUT_S = 5.0
"""All workers learn of a shutdown within this time."""


MAX_LOST_SESSIONS = 10_000
"""How many sessions of a lost worker share one scan of the voice states."""

LINGER_S = 0.05
"""Batching window for frames without events, each of which would wake every worker."""


def encode_hello(worker_number: int, *, has_local_log: bool) -> bytes:
    """Return a `HELLO`. The leading zeros tell a leader of 0.2.0 what the worker supports."""
    return worker_number.to_bytes(6 if has_local_log else 7)


NO_SESSIONS = _encode([])
"""The payload of an `INHERIT` that only moves the worker's voice connections."""

NO_ROW = -1
"""The `row` of a leader that has a journal for each partition."""


class LeaderInfo(Struct, array_like=True):
    """Leader startup info that the other workers need."""

    origin: str
    has_voice: bool
    complete: bool
    """Whether the worker gets every commit of this leader."""
    migrations: int = 0
    """The leader's migration count."""
    form: bytes = b""
    """The leader's fingerprint format."""
    row: int = NO_ROW
    """The journal row after which the worker gets every batch."""
    rows: dict[int, int] | None = None
    """Replaces `row` if each partition has a journal. Empty journals are omitted."""
    serves_partial: bool = False
    """Whether the leader serves partial replicas. A user ID in `SNAPSHOT` then asks for one."""
    serves_summaries: bool = False
    """Whether the leader answers `SUMMARIES`."""


class LoggedBatch(Struct, array_like=True):
    """A `LOGGED` frame. With a local log, it has only the first two fields."""

    row: int
    commits: list[bytes]
    rows: dict[int, int] | None = None
    heads: Sequence[ChannelHead] = ()


class RefollowRequest(Struct, array_like=True):
    """A `FOLLOW` request. It is urgent if a client is waiting."""

    keys: list[int]
    is_urgent: bool


class LeaderBus(MemoryBus):
    """Delivers commits to this process and to all other workers in the same order."""

    def __init__(self) -> None:
        super().__init__()
        self.connections: dict[RpcConnection, None] = {}
        self.followers: dict[int, set[RpcConnection]] = {}
        """The workers that follow each aggregate."""
        self.row = 0
        """The last journal row whose events are published."""
        self.rows: dict[int, int] | None = None
        """Replaces `row` if the log is partitioned."""
        self._partitioned_log: MessageLog | None = None
        self._logged: list[bytes] | None = None
        self._batch: LoggedBatch | None = None
        self._unsent: list[Commit] = []

    def start_at(self, log: MessageLog) -> None:
        """Treat everything in the log as published."""
        if log.is_partitioned:
            self.row, self._partitioned_log = NO_ROW, log
            self.rows = {each: n for each in log.journals() if (n := log.last_row(partition=each))}
        else:
            self.row = log.last_row()

    def send_heads(self, connections: Iterable[RpcConnection], channel_ids: Iterable[int]) -> None:
        """Send channel heads to workers, if they can't read the log themselves."""
        log = self._partitioned_log
        if log is not None and (heads := [channel_head(log, i) for i in channel_ids]):
            for connection in connections:
                connection.send(FrameKind.HEADS, _encode(heads))

    def publish(self, commit: Commit) -> None:
        """Deliver `commit` to all subscribers."""
        is_nested = bool(self._unsent)
        self._unsent.append(commit)
        try:
            # Receivers may complete this commit, or publish further ones, which must follow it.
            super().publish(commit)
        finally:
            if not is_nested:
                unsent, self._unsent = self._unsent, []
                for each in unsent if self.connections else ():
                    self._send_commit(each)

    def _send_commit(self, commit: Commit) -> None:
        if commit.save and self._partitioned_log is not None:
            # A restored channel or an archived thread already has messages.
            saved = (entity.id for entity in commit.save if isinstance(entity, Channel))
            self.send_heads(self.connections, saved)
        self._send(commit, 0.0)

    async def confirm_sent(self, user_ids: Sequence[int]) -> tuple[()]:
        """Wait until all commits are in the kernel, which delivers them even after a crash."""
        for connection in [*self.connections]:
            connection.flush()
            while connection.has_unsent:  # noqa: ASYNC110 - transports report no empty buffer
                await asyncio.sleep(0.01)
        return ()

    def follow(self, aggregate_id: int, connection: RpcConnection) -> None:
        """Record that a worker has a replica of an aggregate."""
        self.followers.setdefault(aggregate_id, set()).add(connection)

    def unfollow(self, aggregate_id: int, connection: RpcConnection) -> None:
        """Record that a worker has dropped its replica of an aggregate."""
        followers = self.followers.get(aggregate_id, set[RpcConnection]())
        followers.discard(connection)
        if not followers:
            self.followers.pop(aggregate_id, None)

    def publish_loaded(self, aggregate: Aggregate) -> None:
        """Send a freshly loaded aggregate's fingerprint, so workers can verify their replicas."""
        snapshot = aggregate.snapshot
        if snapshot is not None and self.connections:
            counts = [thread.count for thread in snapshot.threads.values()]
            own = fingerprint(snapshot)
            for_partial = b"" if snapshot.summary is None else own
            loaded = AggregateLoaded(aggregate.id, aggregate.version, own, counts, for_partial)
            self._send(Commit(0, 0, 0, [loaded]), LINGER_S)

    def begin_batch(
        self, log: MessageLog, results: Sequence[tuple[LogEntry, Exception | None]]
    ) -> None:
        """Buffer the commits of a written log batch until `end_batch`."""
        self._logged = []
        if self.rows is None:
            self.row = max(self.row, *(entry.row for entry, _ in results))
            return
        entries = [entry for entry, error in results if error is None]
        rows = {log.journal_of(entry.aggregate_id): entry.row for entry, _ in results if entry.row}
        self.rows |= rows
        repinned = {entry.channel_id for entry in entries if entry.kind in PIN_CHANGES}
        changed = {entry.channel_id for entry in entries}
        heads = [channel_head(log, i, with_pins=i in repinned) for i in changed]
        self._batch = LoggedBatch(NO_ROW, self._logged, rows, heads)

    def end_batch(self) -> None:
        """Send the buffered commits in one frame, so workers receive a row atomically."""
        if self._logged is None:  # The hooks also run to wake the journal's consumers.
            return
        data, self._logged = _encode(self._batch or (self.row, self._logged)), None
        for connection in self.connections:
            # Only frames without commits may linger.
            connection.send(FrameKind.LOGGED, data, linger_s=LINGER_S)

    def _send(self, commit: Commit, linger_s: float) -> None:
        data, logged = encode_commit(commit), self._logged
        if logged is not None:
            logged.append(data)
        for connection in self.connections:
            if logged is None:
                connection.send(FrameKind.COMMIT, data, linger_s=linger_s)
            else:
                # Other workers must not wait for the fan-out of this process.
                connection.flush_soon()


class Leader(RpcService):
    """Serves one machine's workers. `migrations` is the metadata store's migration count."""

    is_resyncing = False

    def __init__(
        self,
        runtime: Runtime,
        gateway: Gateway,
        path: Path,
        *,
        migrations: int,
        count: Callable[[Principal], None],
        metrics: Callable[[], str],
        unready: Callable[[], str | None],
    ) -> None:
        assert isinstance(runtime.bus, LeaderBus)
        super().__init__(runtime, gateway, path, count=count, metrics=metrics, unready=unready)
        self._bus = runtime.bus
        self._connections = runtime.bus.connections
        runtime.has_workers = True
        runtime.outbox.confirm = runtime.bus.confirm_sent
        runtime.on_loaded = runtime.bus.publish_loaded
        runtime.bus.start_at(runtime.log)
        runtime.before_batch_hooks.append(partial(runtime.bus.begin_batch, runtime.log))
        runtime.after_batch_hooks.insert(0, runtime.bus.end_batch)
        self._migrations = migrations
        self._may_have_committed = False
        """Whether this leader may have committed something."""
        self._stopping = asyncio.Event()
        """Set when the whole server stops."""
        self._drained: set[RpcConnection] = set()
        """Workers that have drained their requests for shutdown."""
        self._leaving = WeakKeyDictionary[RpcConnection, None]()
        """Workers that are handing off their sessions."""
        self._pending_transfers: set[tuple[RpcConnection, int]] = set()
        """In-flight requests that are waiting on a third worker."""
        self._commits_ended = asyncio.Event()
        """Set after the last commit."""
        self._changed = asyncio.Event()
        """Set when a worker is ready to exit or has disconnected."""
        self._transfers = SessionTransfers(gateway, 0, self)
        self._followers = runtime.bus.followers
        self._load_lock = asyncio.Lock()
        """Serializes background loads, so they don't delay loads that a client is waiting for."""
        lost = Batcher[str](runtime.tasks, "forget-sessions", MAX_LOST_SESSIONS)
        runtime.presence.on_session_lost = lambda session_id: lost.add(session_id, self._end_calls)
        self._voice_server: asyncio.Server | None = None
        self._voice_connections: WeakSet[VoiceConnection] = WeakSet()
        self._voice_path: Path | None = None

    async def open(self, others: int) -> None:
        """Start listening, and wait for the `others` that followed the previous leader.

        Their sessions miss nothing as long as this leader doesn't commit before they connect.
        """
        self._server = await listen_unix(self._path, self.accept)
        await self._wait_until(lambda: len(self._connections) >= others, JOIN_TIMEOUT_S)
        self._may_have_committed = True

    async def accept_voice(self, path: Path, factory: VoiceProtocolFactory) -> None:
        """Accept connections to the voice gateway that other workers relay."""

        def accept(transport: asyncio.Transport, caller: VoiceClientInfo) -> asyncio.Protocol:
            connection = factory(transport, caller, lambda: None)
            if isinstance(connection, VoiceConnection):
                self._voice_connections.add(connection)
            return connection

        self._voice_server = await accept_relayed(path, accept)
        self._voice_path = path

    def stop(self) -> None:
        """Prepare to stop the whole server."""
        self._stopping.set()

    async def drain(self) -> None:
        """Let the other workers drain their requests before a shutdown or leader change."""
        if self._stopping.is_set():
            await self._wait_until(lambda: self._drained >= set(self._connections))
            return
        asyncio.get_running_loop().call_later(TRANSFER_GRACE_S, self._abort_transfers)
        await ask_all(self._connections, FrameKind.HOLD, DRAIN_TIMEOUT_S)

    def _abort_transfers(self) -> None:
        """Make workers retry later. The third worker is already waiting for the next leader."""
        for connection, number in self._pending_transfers:
            connection.send(FrameKind.FAILED, b"", number)

    async def close(self, *, has_published_all: bool = False) -> None:
        """Let the workers exit after the last commit, or leave them to the next leader."""
        for connection in self._connections if has_published_all else ():
            connection.send(FrameKind.LAST)
        if self._stopping.is_set():
            self._commits_ended.set()
            await self._wait_until(lambda: not self._connections)
        for server in (self._server, self._voice_server):
            if server is not None:
                server.close()
        # The last commits may still be buffered.
        await asyncio.gather(*(connection.close() for connection in list(self._connections)))
        for path in (self._path, self._voice_path):
            if path is not None:
                unlink_socket(path)

    async def _wait_until(
        self, done: Callable[[], bool], timeout_s: float = STOP_TIMEOUT_S
    ) -> None:
        """Wait for the other workers, with a timeout."""
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                while not done():
                    self._changed.clear()
                    await self._changed.wait()

    async def _handle_shutdown(self, connection: RpcConnection) -> bytes:
        """Respond to a stopping worker. The response is empty if only that worker is stopping."""
        self._drained.add(connection)
        self._changed.set()
        try:
            async with asyncio.timeout(STOP_NOTICE_TIMEOUT_S):
                await self._stopping.wait()
        except TimeoutError:
            self._drained.discard(connection)
            return b""
        await self._commits_ended.wait()
        return b"last"

    async def collect_metrics(self) -> str:
        """Return the merged metrics of all workers."""
        texts = await ask_all(self._connections, FrameKind.METRICS)
        return merge_metrics([self._metrics(), *map(bytes.decode, texts)])

    def is_in_use(self, aggregate_id: int) -> bool:
        """Return whether an aggregate must stay in memory for any worker."""
        return self._gateway.is_in_use(aggregate_id) or aggregate_id in self._followers

    # Session transfers

    async def find_session(self, session_id: str) -> bytes:
        """Return a session's description from the worker that has it, or empty bytes."""
        return await self._find(session_id, None)

    async def run_barrier(self, barrier: TransferBarrier) -> bytes:
        """Send a barrier to all workers; return the source worker's payload, if any."""
        pending = _request_all(self._connections, FrameKind.TAKE, _encode(barrier))
        own = self._transfers.apply_barrier(barrier)
        payloads = [own] if own else []
        # Usually one worker has all of them, but a client may just have moved one elsewhere.
        await _collect(
            pending,
            payloads,
            lambda: sum(map(count_sessions, payloads)) >= len(barrier.session_ids),
        )
        return merge_transfers(payloads)

    async def _find(self, session_id: str, requester: RpcConnection | None) -> bytes:
        others = [connection for connection in self._connections if connection is not requester]
        pending = _request_all(others, FrameKind.FIND, session_id.encode())
        own = await self._transfers.find(session_id)
        payloads = [own] if own else []
        await _collect(pending, payloads, lambda: bool(payloads))
        return payloads[0] if payloads else b""

    # Connection handling

    def _on_frame(
        self, connection: RpcConnection, kind: FrameKind, number: int, data: bytes
    ) -> None:
        if kind is FrameKind.HELLO:
            connection.worker = int.from_bytes(data)
            self._connections[connection] = None
            rows = None if self._bus.rows is None else {**self._bus.rows}
            self._changed.set()
            hello = self._handle_hello(
                connection, number, self._bus.row, rows, complete=not self._may_have_committed
            )
            self._runtime.tasks.start(hello, name="worker")
        elif kind is FrameKind.UNFOLLOW:
            for aggregate_id in _decode(data, type=list[int]):
                self._bus.unfollow(aggregate_id, connection)
        elif kind is FrameKind.VANISHED:
            self._runtime.activity.on_client_lost(*_decode(data, type=tuple[int, float]))
        else:
            self._runtime.tasks.start(self._respond(connection, kind, number, data), name="worker")

    async def _handle_hello(
        self,
        connection: RpcConnection,
        number: int,
        row: int,
        rows: dict[int, int] | None,
        *,
        complete: bool,
    ) -> None:
        await self._serving.wait()
        origin, has_voice = self._runtime.settings.origin, self._gateway.has_voice
        form, is_partial = fingerprint_format(), bool(self._runtime.huge_guilds.poll_member_lists)
        info = LeaderInfo(
            origin, has_voice, complete, self._migrations, form, row, rows, is_partial, is_partial
        )
        connection.send(FrameKind.ANSWER, _encode(info), number)

    def _follow(self, connection: RpcConnection, aggregate_id: int, snapshot: Snapshot) -> None:
        self._bus.follow(aggregate_id, connection)
        self._bus.send_heads([connection], channel_ids_of(snapshot))

    async def _refollow(self, connection: RpcConnection, request: RefollowRequest) -> None:
        aggregates = self._runtime.aggregates
        if request.is_urgent:
            await self._load(request.keys)
        elif any(aggregate_id not in aggregates for aggregate_id in request.keys):
            async with self._load_lock:
                started_at = time.monotonic()
                await self._load(request.keys)
                await throttle_since(started_at)
        self._follow_loaded(connection, request.keys)

    def _follow_loaded(self, connection: RpcConnection, aggregate_ids: Iterable[int]) -> None:
        for aggregate in map(self._runtime.aggregates.get, aggregate_ids):
            if (
                aggregate is not None
                and aggregate.snapshot is not None
                and connection in self._connections
            ):
                self._follow(connection, aggregate.id, aggregate.snapshot)

    def _follow_summaries(
        self, connection: RpcConnection, min_members: int
    ) -> dict[int, MemberSummary]:
        summaries: dict[int, MemberSummary] = {}
        for aggregate in self._runtime.aggregates.values():
            summary = aggregate.snapshot and aggregate.snapshot.summary
            if summary and summary.count >= min_members and connection in self._connections:
                self._bus.follow(aggregate.id, connection)
                summaries[aggregate.id] = summary
        return summaries

    async def _load(self, aggregate_ids: Iterable[int]) -> None:
        """Load aggregates. A corrupt one is logged by its task and must not block the rest."""
        for result in await asyncio.gather(
            *map(self._runtime.load_aggregate, aggregate_ids), return_exceptions=True
        ):
            if isinstance(result, StorageUnavailableError):
                raise result.to_api_error()

    async def _respond(
        self, connection: RpcConnection, kind: FrameKind, number: int, data: bytes
    ) -> None:
        if kind in (FrameKind.INHERIT, FrameKind.FIND):
            self._pending_transfers.add((connection, number))
        try:
            response = await self._handle_request(connection, kind, data)
        except (PeerClosedError, ApiError):  # A third worker has exited, or this one is exiting.
            connection.send(FrameKind.FAILED, b"", number)
        except Exception as error:
            logger.exception(
                "worker request failed worker=%d kind=%s", connection.worker, kind.name
            )
            reason = DAMAGED_METADATA if isinstance(error, DamagedMetadataError) else b""
            connection.send(FrameKind.FAILED, reason, number)
        else:
            connection.send(FrameKind.ANSWER, response, number)
        finally:
            self._pending_transfers.discard((connection, number))

    async def _handle_request(
        self, connection: RpcConnection, kind: FrameKind, data: bytes
    ) -> bytes:
        if kind is FrameKind.CALL:
            return await rpc.handle_call(self._runtime, data, self._admit)
        if kind is FrameKind.SNAPSHOT:
            aggregate_id, user = int.from_bytes(data[:8]), data[8:]
            aggregate = await self._runtime.load_aggregate(aggregate_id)
            if aggregate.snapshot is not None and connection in self._connections:
                self._follow(connection, aggregate_id, aggregate.snapshot)
            if user:
                snapshot = seed_snapshot(aggregate, int.from_bytes(user))
            else:
                snapshot = aggregate.snapshot and replace(aggregate.snapshot, summary=None)
            # No await follows, so every later commit reaches the worker after this response.
            return rpc.encode_snapshot(snapshot, aggregate.version)
        if kind is FrameKind.FOLLOW:
            await self._refollow(connection, _decode(data, type=RefollowRequest))
            return b""
        if kind is FrameKind.SUMMARIES:
            return _encode(self._follow_summaries(connection, _decode(data, type=int)))
        if kind is FrameKind.MISSED:
            rows, last_rows = _decode(data, type=tuple[dict[int, int], dict[int, int]])
            missed = await find_missed(self._runtime, rows, last_rows)
            self._follow_loaded(connection, missed)  # Their events need the channel heads.
            return _encode(missed)
        if kind is FrameKind.FIND:
            return await self._find(data.decode(), connection)
        if kind is FrameKind.TAKE:
            return await self.run_barrier(_decode(data, type=TransferBarrier))
        if kind is FrameKind.LAST:
            return await self._handle_shutdown(connection)
        if kind is FrameKind.INHERIT:
            self._leaving[connection] = None
            for relayed in [*self._voice_connections]:
                if relayed.client.worker == connection.worker:
                    relayed.request_reconnect()
            return b"" if data == NO_SESSIONS else await self._hand_over(connection, data)
        if kind is FrameKind.REPORT:
            return (await self.collect_metrics()).encode()
        return await self._handle_storage_request(kind, data)

    async def _hand_over(self, source: RpcConnection, sessions: bytes) -> bytes:
        """Ask an available worker to adopt these sessions, because theirs is exiting."""
        for successor in self._successors(source):
            with suppress(PeerClosedError, RemoteError, TimeoutError):
                async with asyncio.timeout(TRANSFER_TIMEOUT_S):
                    return await successor.request(FrameKind.INHERIT, sessions)
        await self._transfers.adopt(sessions)
        return b""

    def _successors(self, source: RpcConnection) -> list[RpcConnection]:
        # The newest workers replace the exiting ones, and each should take the sessions of one.
        staying = [each for each in reversed(self._connections) if each not in self._leaving]
        turn = [each for each in self._leaving if each.is_open or each is source].index(source)
        return staying[turn:] + staying[:turn]

    # Lost workers

    def _on_close(self, connection: RpcConnection) -> None:
        if self._connections.pop(connection, self) is self:
            return
        self._changed.set()
        for aggregate_id in [
            aggregate_id
            for aggregate_id, connections in self._followers.items()
            if connection in connections
        ]:
            self._bus.unfollow(aggregate_id, connection)
        if self._server is not None and self._server.is_serving():
            logger.info("worker disconnected worker=%d", connection.worker)

    async def _end_calls(self, session_ids: list[str]) -> None:
        """End the voice states of sessions that were lost with their worker."""
        lost, has_session = {*session_ids}, self._runtime.presence.has_session
        for aggregate in list(self._runtime.aggregates.values()):
            states = (
                aggregate.snapshot.voice_states.values() if aggregate.snapshot is not None else ()
            )
            for state in [
                state
                for state in states
                if state.session in lost and not has_session(state.user_id, state.session)
            ]:
                params: dict[str, int | str] = {"home_id": aggregate.id, "user_id": state.user_id}
                with suppress(ApiError):
                    await dispatch(
                        self._runtime, leave_voice, SYSTEM, {**params, "session": state.session}
                    )


def _request_all(
    connections: Iterable[RpcConnection], kind: FrameKind, data: bytes
) -> list[asyncio.Future[bytes]]:
    pending: list[asyncio.Future[bytes]] = []
    for connection in connections:
        with suppress(PeerClosedError):
            pending.append(connection.request(kind, data))
    return pending


async def _collect(
    pending: Iterable[asyncio.Future[bytes]], found: list[bytes], is_enough: Callable[[], bool]
) -> None:
    """Collect non-empty responses in `found` until there are enough or a worker times out."""
    loop, waiting = asyncio.get_running_loop(), set(pending)
    deadline = loop.time() + TRANSFER_TIMEOUT_S
    while waiting and not is_enough() and loop.time() < deadline:
        done, waiting = await asyncio.wait(
            waiting, timeout=deadline - loop.time(), return_when=asyncio.FIRST_COMPLETED
        )
        # A dead or failing worker has nothing to contribute.
        found += [
            future.result() for future in done if future.exception() is None and future.result()
        ]
