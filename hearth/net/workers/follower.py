"""The follower side of worker RPC: sends requests to the leader and receives its commits."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

import msgspec
from msgspec import Struct

from hearth.core.cluster.partitions import partition_of
from hearth.core.commits import Commit, decode_commit
from hearth.core.errors import INTERNAL, SHUTTING_DOWN, ApiError
from hearth.core.fingerprints import fingerprint_format
from hearth.core.guilds.models import MemberSummary, Snapshot
from hearth.core.messages.files.attachments import Upload
from hearth.core.operations import OPERATIONS, OperationResult, Principal
from hearth.core.ports.errors import DamagedMetadataError
from hearth.core.ports.workers import LeaderChangedError
from hearth.core.rate_limits import RateLimitStatus
from hearth.net.cluster.bus.records import Replayed
from hearth.net.cluster.channel_heads import ChannelHead, ChannelHeadCache
from hearth.net.workers.backlog import RequestBacklog
from hearth.net.workers.connection import (
    CLOSE_TIMEOUT_S,
    DAMAGED_METADATA,
    FrameKind,
    PeerClosedError,
    RemoteError,
    RpcConnection,
)
from hearth.net.workers.leader import (
    NO_SESSIONS,
    LeaderInfo,
    LoggedBatch,
    RefollowRequest,
    encode_hello,
)
from hearth.net.workers.log_reads import FetchRead
from hearth.net.workers.session_transfer import SessionTransfers, TransferBarrier
from hearth.runtime import rpc
from hearth.runtime.bus import MemoryBus
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)

_encode = msgspec.msgpack.encode
_decode = msgspec.msgpack.decode
_decode_logged = msgspec.msgpack.Decoder(LoggedBatch).decode

FAILOVER_TIMEOUT_S = 30.0
"""How long calls wait for a new leader."""

STATUS_TIMEOUT_S = 10.0
"""Timeout for status requests. Calls may take longer."""

TRANSFER_TIMEOUT_S = 25.0
"""Timeout for the leader to find or move sessions. Its own timeout for workers is shorter."""

STOP_TIMEOUT_S = 20.0
"""How long to wait for the leader to stop."""

BACKLOG_SEND_TIMEOUT_S, BACKLOG_RESPONSE_TIMEOUT_S = 5.0, 2.0
"""How long other work waits for the backlog to be sent, and to complete."""

RETRY_DELAY_S = 0.02

ERROR_DELAY_S = 1.0
"""Delay before reconnecting to a leader after an unexpected error."""


class _RemoteDamageError(ApiError, DamagedMetadataError):
    """The leader has failed a request because its metadata is damaged."""


class LeaderClient:
    """Worker `number`'s connection to the leader at `path`.

    It doubles as the worker's placement, because the leader owns every aggregate. Commits arrive on
    `bus`. If the leader exits, the follower connects to the next one and holds back its commits
    until all replicas are resynced. `migrations` is this version's migration count.
    """

    def __init__(
        self, path: Path, number: int, migrations: int, bus: MemoryBus, tasks: BackgroundTasks
    ) -> None:
        self._path = path
        self.number = number
        self._migrations = migrations
        self.bus = bus
        self.tasks = tasks
        self._connection = self._new_connection()
        self._connected = asyncio.Event()
        self._backlog = RequestBacklog()
        self._buffered: list[Commit | Callable[[], None]] | None = None
        """A new leader's commits and barriers, held back until the resync is done."""
        self._buffered_by_aggregate: dict[int, list[Commit]] = {}
        self._missed = False
        """Whether commits were held for a leader that has since exited."""
        self._rows: dict[int, int] = {}
        """The last row of each journal whose events this worker has."""
        self.heads: ChannelHeadCache | None = None
        """Set this before connecting if the worker has no local log."""
        self._synced = asyncio.Event()
        """Set while nothing is held."""
        self._synced.set()
        self._task: asyncio.Task[None] | None = None
        """Finds the next leader and resyncs all replicas with it."""
        self._resync_task: asyncio.Task[None] | None = None
        self._closing = False
        self._draining_connection: RpcConnection | None = None
        """The connection to the last leader that announced its shutdown."""
        self.has_crashed = False
        """Whether the previous leader exited without notice."""
        self._finished_connection: RpcConnection | None = None
        self.has_all_commits = False
        """Whether the previous leader confirmed that this worker got its every change."""
        self._damaged: list[tuple[int, int]] = []
        self.metrics: Callable[[], str] = str
        """Returns the metrics of this process."""
        self.revoke: Callable[[Commit], None] = lambda commit: None
        """Evicts revoked tokens immediately, even while commits are held back."""
        self.on_join: Callable[[], None] = lambda: None
        """Called before sending HELLO."""
        self.info = LeaderInfo("", has_voice=False, complete=False)
        """The latest leader's startup info."""
        self.loading_for: Mapping[int, int] | None = None
        """Set if replicas may be partial: by guild, a user whom a new replica should include."""
        self.transfers: SessionTransfers | None = None
        self._resync: Callable[[], Awaitable[None]] | None = None

    async def connect(self) -> None:
        """Connect to the leader, as soon as there is one."""
        while not self._closing:
            delay_s = RETRY_DELAY_S
            try:
                self.info = await self._handshake()
                if self._connection.is_open:
                    if self._resync is not None:
                        self._backlog.limit()
                    else:
                        self._advance_rows(self._leader_rows())
                    self._connected.set()
                    return
            except OSError:
                pass
            except Exception:
                self._connection.abort()
                if self._resync is None:  # Startup fails, which the supervisor notices.
                    raise
                logger.exception("could not connect to leader worker=%d", self.number)
                delay_s = ERROR_DELAY_S
            await asyncio.sleep(delay_s)

    async def _handshake(self) -> LeaderInfo:
        """Try once to open the connection. Raises OSError."""
        loop = asyncio.get_running_loop()
        _, self._connection = await loop.create_unix_connection(
            self._new_connection, str(self._path)
        )
        self.on_join()
        hello = encode_hello(self.number, has_local_log=self.heads is None)
        return _decode(await self._connection.request(FrameKind.HELLO, hello), type=LeaderInfo)

    def _new_connection(self) -> RpcConnection:
        return RpcConnection(self._on_frame, self._on_close)

    def follow(self, resync: Callable[[], Awaitable[None]]) -> None:
        """From now on, reconnect to each new leader and `resync` all replicas with it."""
        self._resync = resync
        if not self._connection.is_open:  # The first leader has already exited.
            self._start_reconnect(resync)

    async def close(self) -> None:
        """Flush the connection and close it for good."""
        self._closing = True
        await self._connection.close()

    async def wait_closed(self) -> None:
        """Wait until the last frame of a leader that has exited is handled."""
        with suppress(TimeoutError):
            async with asyncio.timeout(CLOSE_TIMEOUT_S):
                await self._connection.wait_closed()
        self._connection.abort()

    @property
    def is_resyncing(self) -> bool:
        """Whether commits and barriers are held back."""
        return not self._synced.is_set()

    async def wait_synced(self) -> None:
        """Wait until no commits are held back."""
        await self._synced.wait()

    async def wait_for_backlog(self) -> None:
        """Wait briefly for the leader to work through the backlog."""
        for done, timeout_s in (
            (self._backlog.empty.wait, BACKLOG_SEND_TIMEOUT_S),
            (self._connection.wait_idle, BACKLOG_RESPONSE_TIMEOUT_S),
        ):
            with suppress(TimeoutError):
                async with asyncio.timeout(timeout_s):
                    await done()

    @property
    def is_complete(self) -> bool:
        """Whether this worker gets every commit of the current leader."""
        return self.info.complete and not self._missed

    async def find_missed(self, aggregate_ids: Iterable[int]) -> dict[int, list[Replayed]] | None:
        """Return the messages that earlier leaders never sent, or None if they are unknown."""
        own, last = self._rows, self._leader_rows()
        if not self.is_complete:
            return None
        if own == last:
            return {}
        if any(row > last.get(journal, 0) for journal, row in own.items()):
            return None
        journals = ((i, 0 if self.info.rows is None else partition_of(i)) for i in aggregate_ids)
        rows = {i: own.get(journal, 0) for i, journal in journals if journal in last}
        try:
            response = await self.read(0, FrameKind.MISSED, _encode((rows, last)))
        except (ApiError, LeaderChangedError):
            if not self._connection.is_open:
                raise
            return None  # The leader cannot read the journal.
        return _decode(response, type=dict[int, list[Replayed]])

    def _leader_rows(self) -> dict[int, int]:
        if self.info.rows is not None:
            return {**self.info.rows}
        return {0: self.info.row}

    def buffered_commits(self, aggregate_id: int) -> Sequence[Commit]:
        """Return an aggregate's held-back commits."""
        return self._buffered_by_aggregate.get(aggregate_id, ())

    def mark_resynced(self) -> None:
        """Mark all replicas as synced with the current leader."""
        self._missed, self._rows = False, self._leader_rows()

    @property
    def has_fingerprints(self) -> bool:
        """Whether this version can compare the leader's fingerprints."""
        return self.info.form == fingerprint_format()

    async def refollow(self, aggregate_ids: list[int], *, is_urgent: bool) -> None:
        """Wait until these aggregates' fingerprints have been published. Raises `ApiError`.

        Deleted aggregates have none.
        """
        while True:
            try:
                async with asyncio.timeout(FAILOVER_TIMEOUT_S):
                    while not (self._connected.is_set() and self._synced.is_set()):
                        await self._connected.wait()
                        await self._synced.wait()
                request = _encode(RefollowRequest(aggregate_ids, is_urgent))
                await self._connection.request(FrameKind.FOLLOW, request)
                return
            except PeerClosedError:
                await asyncio.sleep(RETRY_DELAY_S)
            except (RemoteError, TimeoutError):
                raise ApiError(SHUTTING_DOWN, headers={"Retry-After": "1"}) from None

    async def follow_summaries(self, min_members: int) -> dict[int, MemberSummary]:
        """Follow the leader's large guilds, and return their summaries by ID."""
        response = await self._request(FrameKind.SUMMARIES, _encode(min_members))
        return _decode(response, type=dict[int, MemberSummary])

    def unfollow(self, aggregate_ids: Iterable[int]) -> None:
        """Unsubscribe from these aggregates."""
        self._connection.send(FrameKind.UNFOLLOW, _encode(list(aggregate_ids)))

    def report_damaged(self, location: tuple[int, int]) -> None:
        """Have this leader and every later one read a corrupt message, so they report it."""
        self._damaged.append(location)
        self._send_damaged([location])

    def _send_damaged(self, damaged: list[tuple[int, int]]) -> None:
        if damaged and self.is_synced:
            self._connection.send(FrameKind.READ, _encode(FetchRead(damaged)))

    async def flush(self) -> None:
        """Ask the leader to flush all read states to SQL."""
        await self._request(FrameKind.FLUSH)

    async def hand_over(self, sessions: bytes) -> None:
        """Ask for another worker to adopt these sessions."""
        await self._request(FrameKind.INHERIT, sessions, retry=False, timeout_s=TRANSFER_TIMEOUT_S)

    async def hand_over_calls(self) -> None:
        """Have the voice clients that this worker relays reconnect through another one."""
        with suppress(ApiError):  # Without a leader, they are disconnected already.
            await self.hand_over(NO_SESSIONS)

    async def wait_for_shutdown(self) -> bool:
        """Wait for the last commit on shutdown; return False if only this worker is stopping."""
        try:
            return bool(await self._request(FrameKind.LAST, timeout_s=STOP_TIMEOUT_S))
        except ApiError:
            return False

    async def retain_blob(self, hash: bytes) -> None:
        """Ask the leader to protect a file from garbage collection."""
        await self._request(FrameKind.KEEP, hash)

    async def unready_reason(self) -> str | None:
        """Return why the server is not ready, if it isn't."""
        if not self._connected.is_set():
            return "no owner"
        return (await self._request(FrameKind.UNREADY, timeout_s=STATUS_TIMEOUT_S)).decode() or None

    async def collect_metrics(self) -> str:
        """Return the metrics of the whole server."""
        return (await self._request(FrameKind.REPORT, timeout_s=STATUS_TIMEOUT_S)).decode()

    # `Placement` and `RpcClient` implementation

    def leaders(self) -> Sequence["LeaderClient"]:
        """Return this client, because one machine has one leader."""
        return (self,)

    def leader_key(self, aggregate_id: int) -> object:
        """Return None, because there is only one leader."""
        return None

    def leader_for(self, aggregate_id: int) -> "LeaderClient":
        """Return this follower, because every aggregate is remote."""
        return self

    @property
    def is_synced(self) -> bool:
        """Whether the replicas follow a leader whose storage formats this version can read."""
        is_known = self.info.migrations == self._migrations
        return is_known and self._buffered is None and self._connected.is_set()

    async def call(
        self,
        name: str,
        caller: Principal,
        params: dict[str, int | str],
        body: Struct | None,
        query: Struct | None,
        reason: str | None,
        uploads: Sequence[Upload] = (),
    ) -> OperationResult:
        """Run an operation in the leader.

        If the leader exits mid-call, read-only operations and messages with an enforced nonce are
        retried on the next leader. Other calls fail with a 503, because they may have taken effect.
        """
        frame = rpc.encode_call(name, caller, params, body, query, reason, uploads)
        operation = OPERATIONS.get(name)
        retry = operation is None or operation.method in ("", "GET") or rpc.has_nonce(body)
        is_request = operation is not None and bool(operation.method)
        response = await self._request(FrameKind.CALL, frame, retry=retry, is_request=is_request)
        return rpc.decode_result(name, response)

    async def count(
        self, name: str, caller: Principal, params: dict[str, int | str]
    ) -> RateLimitStatus | None:
        """Charge a call to its rate limit in the leader without running it."""
        response = await self._request(
            FrameKind.CALL, rpc.encode_count(name, caller, params), is_request=True
        )
        return rpc.decode_result(name, response).limit

    async def snapshot(
        self, aggregate_id: int, members: Collection[int] | None = None
    ) -> Snapshot | None:
        """Return the snapshot with which a replica begins, and follow the aggregate."""
        if self.loading_for is not None and self.info.serves_partial:
            user_id, info = self.loading_for.get(aggregate_id, 0), self.info
            request = aggregate_id.to_bytes(8) + user_id.to_bytes(8)
            try:
                response = await self._request(FrameKind.SNAPSHOT, request)
            except ApiError:
                if self.info is info:  # Another leader may not have understood the request.
                    raise
            else:
                if self.info.serves_partial:
                    return rpc.decode_snapshot(response)
        return await self.full_snapshot(aggregate_id)

    async def full_snapshot(self, aggregate_id: int) -> Snapshot | None:
        """Like `snapshot`, but with all members and no summary."""
        return rpc.decode_snapshot(
            await self._request(FrameKind.SNAPSHOT, aggregate_id.to_bytes(8))
        )

    async def read(self, aggregate_id: int, kind: FrameKind, data: bytes) -> bytes:
        """Read the message log through the current leader. Raises `LeaderChangedError`."""
        try:
            # A resync reads too, so this doesn't require `is_synced`.
            if self._connection.is_open and self.info.migrations == self._migrations:
                return await self._connection.request(kind, data)
        except PeerClosedError:
            pass
        except RemoteError:
            raise ApiError(INTERNAL) from None
        raise LeaderChangedError

    async def _request(
        self,
        kind: FrameKind,
        data: bytes = b"",
        *,
        retry: bool = True,
        timeout_s: float | None = None,
        is_request: bool = False,
    ) -> bytes:
        """Send a request and wait `timeout_s` for the response; `retry` if the leader exits.

        Operation calls have no timeout, because their outcome would be unknown. Client requests are
        throttled through the backlog after a leader change.
        """
        try:
            while True:
                if not self._connected.is_set():
                    async with asyncio.timeout(FAILOVER_TIMEOUT_S):
                        await self._connected.wait()
                if has_slot := is_request and self._backlog.is_limited:
                    await self._backlog.acquire()
                    if not self._connected.is_set():
                        continue
                try:
                    response = self._connection.request(kind, data)
                except PeerClosedError:
                    await asyncio.sleep(RETRY_DELAY_S)
                    continue
                if has_slot:
                    response.add_done_callback(lambda _: self._backlog.release())
                try:
                    if timeout_s is None:
                        return await response
                    async with asyncio.timeout(timeout_s):
                        return await response
                except PeerClosedError:
                    if not retry:
                        break
        except TimeoutError:
            pass
        except RemoteError as error:
            is_damaged = error.reason == DAMAGED_METADATA
            raise (_RemoteDamageError if is_damaged else ApiError)(INTERNAL) from None
        raise ApiError(SHUTTING_DOWN, headers={"Retry-After": "1"})

    # Session transfers (see `session_transfer`)

    async def find_session(self, session_id: str) -> bytes:
        """Return a session's description from the worker that has it, or empty bytes."""
        return await self._request(
            FrameKind.FIND, session_id.encode(), timeout_s=TRANSFER_TIMEOUT_S
        )

    async def run_barrier(self, barrier: TransferBarrier) -> bytes:
        """Send a barrier to all workers; return the source worker's payload, if any."""
        response = await self._request(
            FrameKind.TAKE, _encode(barrier), retry=False, timeout_s=TRANSFER_TIMEOUT_S
        )
        await self._synced.wait()  # This worker's own barrier may still be held back by a resync.
        return response

    # Connection handling

    def _on_frame(
        self, connection: RpcConnection, kind: FrameKind, number: int, data: bytes
    ) -> None:
        if kind is FrameKind.COMMIT:
            self._receive(decode_commit(data))
        elif kind is FrameKind.LOGGED:
            batch = _decode_logged(data)
            if self.heads is not None:
                self.heads.update_heads(batch.heads)
            for commit in batch.commits:
                self._receive(decode_commit(commit))
            rows = {0: batch.row} if batch.rows is None else batch.rows
            self._run_in_order(partial(self._advance_rows, rows))
        elif kind is FrameKind.HEADS and self.heads is not None:
            self.heads.update_heads(_decode(data, type=list[ChannelHead]))
        elif kind is FrameKind.HOLD:
            self._connected.clear()
            self._draining_connection = connection
            self.tasks.start(self._handle_hold(connection, number), name="hold")
        elif kind is FrameKind.LAST:
            self._finished_connection = None if self.is_resyncing else connection
        elif kind is FrameKind.METRICS:
            connection.send(FrameKind.ANSWER, self.metrics().encode(), number)
        elif self.transfers is None:
            # A starting worker has no sessions, and cannot adopt any yet.
            connection.send(
                FrameKind.FAILED if kind is FrameKind.INHERIT else FrameKind.ANSWER, b"", number
            )
        elif kind is FrameKind.FIND:
            self._handle_find(connection, self.transfers, number, data.decode())
        elif kind is FrameKind.INHERIT:
            self.tasks.start(
                self._handle_inherit(connection, self.transfers, number, data), name="inherit"
            )
        elif kind is FrameKind.TAKE:
            self._run_in_order(
                partial(
                    self._handle_barrier,
                    connection,
                    self.transfers,
                    number,
                    _decode(data, type=TransferBarrier),
                )
            )

    def _receive(self, commit: Commit) -> None:
        if self._buffered is None:
            self.bus.publish(commit)
        else:
            self._buffered.append(commit)
            self._buffered_by_aggregate.setdefault(commit.aggregate_id, []).append(commit)
            self.revoke(commit)

    def _advance_rows(self, rows: dict[int, int]) -> None:
        for partition, row in rows.items():
            self._rows[partition] = max(self._rows.get(partition, row), row)

    def _run_in_order(self, step: Callable[[], None]) -> None:
        """Run a callback after all commits received so far."""
        if self._buffered is None:
            step()
        else:
            self._buffered.append(step)

    def _handle_barrier(
        self,
        connection: RpcConnection,
        transfers: SessionTransfers,
        number: int,
        barrier: TransferBarrier,
    ) -> None:
        connection.send(FrameKind.ANSWER, transfers.apply_barrier(barrier), number)

    def _handle_find(
        self, connection: RpcConnection, transfers: SessionTransfers, number: int, session_id: str
    ) -> None:
        if transfers.is_incoming(session_id) or transfers.is_unverified(session_id):
            self.tasks.start(
                self._find_later(connection, transfers, number, session_id), name="find"
            )
        else:
            # Respond now: the next frame may be the barrier that moves the session away.
            connection.send(FrameKind.ANSWER, transfers.describe(session_id), number)

    async def _find_later(
        self, connection: RpcConnection, transfers: SessionTransfers, number: int, session_id: str
    ) -> None:
        connection.send(FrameKind.ANSWER, await transfers.find(session_id), number)

    async def _handle_inherit(
        self, connection: RpcConnection, transfers: SessionTransfers, number: int, data: bytes
    ) -> None:
        try:
            await transfers.adopt(data)
        except ApiError:
            connection.send(FrameKind.FAILED, b"", number)
        else:
            connection.send(FrameKind.ANSWER, b"", number)

    async def _handle_hold(self, connection: RpcConnection, number: int) -> None:
        await connection.wait_idle()
        connection.send(FrameKind.ANSWER, b"", number)

    def _on_close(self, connection: RpcConnection) -> None:
        if connection is not self._connection:
            return
        self._connected.clear()
        self._backlog.lift()
        self.has_crashed = connection is not self._draining_connection
        self.has_all_commits = connection is self._finished_connection
        if self._resync_task is not None:
            self._resync_task.cancel()  # It would wait forever for responses from the dead leader.
        if self._task is None and not self._closing and self._resync is not None:
            self._start_reconnect(self._resync)

    def _start_reconnect(self, resync: Callable[[], Awaitable[None]]) -> None:
        logger.warning("owner gone worker=%d", self.number)
        self._task = asyncio.get_running_loop().create_task(self._reconnect(resync), name="owner")

    async def _reconnect(self, resync: Callable[[], Awaitable[None]]) -> None:
        """Continue with the next leader."""
        self._synced.clear()
        while not self._connection.is_open:
            self._connected.clear()
            self._start_buffering()
            await self.connect()
            if self._closing:
                return
            self._resync_task = asyncio.ensure_future(resync())
            await asyncio.wait((self._resync_task,))
            done, self._resync_task = self._resync_task, None
            if not done.cancelled() and (error := done.exception()) is not None:
                logger.error("replica resync failed worker=%d", self.number, exc_info=error)
                await asyncio.sleep(ERROR_DELAY_S)
                self._connection.abort()
        self._task = None
        self._flush_buffer()

    def _start_buffering(self) -> None:
        """Start holding back commits, and discard those of a leader that has since exited."""
        changes = (
            item for item in self._buffered or () if not isinstance(item, Commit) or not item.loaded
        )
        self._missed = self._missed or any(changes)
        self._buffered, self._buffered_by_aggregate = [], {}

    def _flush_buffer(self) -> None:
        buffered, self._buffered, self._buffered_by_aggregate = self._buffered or [], None, {}
        for item in buffered:
            if isinstance(item, Commit):
                self.bus.publish(item)
            else:
                item()
        self._synced.set()
        self._send_damaged(self._damaged)
