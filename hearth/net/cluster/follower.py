"""A cluster worker's connection to the leader."""

import asyncio
import logging
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

import msgspec
from msgspec.structs import replace

from hearth.core.commits import decode_commit
from hearth.core.errors import ApiError
from hearth.net.cluster.channel_heads import ChannelHead
from hearth.net.cluster.feed import Logged, Position
from hearth.net.cluster.leader import SERVICE, WorkerJoinRequest, WorkerJoinResponse
from hearth.net.cluster.leader_discovery import DiscoveryClient, WorkerLoad
from hearth.net.cluster.remote_log import RemoteLog
from hearth.net.workers.connection import FrameKind, PeerClosedError, RemoteError, RpcConnection
from hearth.net.workers.follower import (
    PRESENCE_LINGER_S,
    STATUS_TIMEOUT_S,
    FailoverGap,
    LeaderClient,
)
from hearth.net.workers.leader import LeaderInfo
from hearth.runtime.bus import MemoryBus
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)

_encode = msgspec.msgpack.encode
_decode = msgspec.msgpack.decode

ISOLATED_STATUS = "another node serves"
"""The response of `/readyz` on a node without a leader. Proxies look for this text."""

ISOLATION_TIMEOUT_S = 15.0
"""Time without a leader after which a worker sends its clients to other nodes."""

POLL_INTERVAL_S = 1.0
"""Interval between health checks of the leader."""

RETRY_DELAY_S = 0.05
"""Delay after a failed connection attempt."""


class ClusterLeaderClient(LeaderClient):
    """A `LeaderClient` that finds the leader on any node. A local leader listens at `path`."""

    def __init__(
        self,
        path: Path,
        join_request: WorkerJoinRequest,
        discovery: DiscoveryClient,
        bus: MemoryBus,
        tasks: BackgroundTasks,
    ) -> None:
        super().__init__(path, join_request.number, join_request.migrations, bus, tasks)
        self.join_request, self.discovery = join_request, discovery
        self.log = RemoteLog(self.read)
        self.isolated = asyncio.Event()
        """Set while this worker is partitioned or has been without a leader for too long."""
        self.isolation_hooks: list[Callable[[], None]] = []
        """Called when `isolated` is set."""
        self.on_job: Callable[[RpcConnection, int, bytes], None] = _decline_job
        """Receives each job from the leader, with its request ID."""
        self.rules: Callable[[], tuple[str, str] | None] = lambda: None
        """Returns `NodeLoad.rules`, if this worker does jobs."""
        self.lag_s: float | None = None
        self._position: Position | None = None
        self._join_response: WorkerJoinResponse | None = None
        self._epoch = 0
        """The connected leader's epoch."""
        self._attempt: asyncio.Task[LeaderInfo] | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._unready_reason: str | None = None
        self._warned = False
        discovery.hooks.append(self._on_view_changed)

    async def monitor(self, sessions: Callable[[], int]) -> None:
        """Poll the leader's health and report the load to the agent, until canceled."""
        now = asyncio.get_running_loop().time
        while True:
            started_at = now()
            try:
                self._unready_reason = (
                    await super().unready_reason() if self._connected.is_set() else None
                )
                self.lag_s = now() - started_at if self._connected.is_set() else None
            except ApiError:
                self.lag_s = None
            self.discovery.report(WorkerLoad(sessions(), self.lag_s, self.rules()))
            await asyncio.sleep(POLL_INTERVAL_S)

    async def unready_reason(self) -> str | None:
        """Return why this node is not ready. It stays ready during a failover, while calls wait."""
        return ISOLATED_STATUS if self.isolated.is_set() else self._unready_reason

    async def collect_metrics(self) -> str:
        """Return the metrics of this node. Without a leader, they are those of this worker."""
        if self._connected.is_set():
            with suppress(ApiError):
                return await super().collect_metrics()
        return self.metrics()

    def report_lost_client(self, user_id: int, last_seen: float) -> None:
        """Report a lost client by age, because monotonic clocks differ between machines."""
        super().report_lost_client(user_id, time.monotonic() - last_seen)

    def report_user_left(self, user_id: int) -> None:
        """Notify the leader that a user's last connection to this worker has closed."""
        self._connection.send(FrameKind.LEFT, _encode(user_id), linger_s=PRESENCE_LINGER_S)

    async def digest(self) -> int:
        """Return the leader's digest of the sessions that this worker has announced."""
        return _decode(
            await self._request(FrameKind.DIGEST, retry=False, timeout_s=STATUS_TIMEOUT_S), type=int
        )

    async def unannounced(self, present: Sequence[str]) -> list[str]:
        """Send the leader all session IDs, and return those that it doesn't know."""
        response = await self._request(
            FrameKind.PRESENT, _encode(present), retry=False, timeout_s=STATUS_TIMEOUT_S
        )
        return _decode(response, type=list[str])

    # Finding the leader

    async def connect(self) -> None:
        """Connect to the leader, as soon as there is one."""
        await super().connect()
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        self.isolated.clear()
        if self._position is None:
            self.mark_resynced()
            self._flush_buffer()

    def gap(self) -> FailoverGap:
        """Return what happened while this worker had no leader."""
        response = self._join_response
        assert response is not None
        is_new = self._position is None or self._position.epoch != response.position.epoch
        missed = [*map(decode_commit, response.missed.commits)]
        return FailoverGap(response.told.complete, is_new, missed, response.missed.homes)

    def mark_resynced(self) -> None:
        """Count the frames of the current leader from now on."""
        if self._join_response is not None:
            self._position = self._join_response.position

    async def _handshake(self) -> LeaderInfo:
        # A frozen node never responds, so a new view must be able to cancel the attempt.
        attempt = self._attempt = asyncio.ensure_future(self._join())
        try:
            await asyncio.wait((attempt,))
        finally:
            attempt.cancel()
        if attempt.cancelled() or attempt.exception() is not None:
            self._connection.abort()
        if attempt.cancelled():
            raise PeerClosedError
        return attempt.result()

    async def _join(self) -> LeaderInfo:
        view = self.discovery.view
        if view.owner is None or view.cut_off:
            raise PeerClosedError
        self._epoch = view.epoch
        self._start_buffering()
        try:
            if view.owner == self.join_request.address:
                self._connection = await self._connect_local()
            else:
                self._connection = await self.discovery.connect(
                    view.owner, SERVICE, self._new_connection
                )
            join_request = replace(
                self.join_request, position=self._position, copies=self.on_join()
            )
            response = _decode(
                await self._connection.request(FrameKind.JOIN, _encode(join_request)),
                type=WorkerJoinResponse | None,
            )
        except (OSError, RemoteError):
            await asyncio.sleep(RETRY_DELAY_S)
            raise PeerClosedError from None
        if response is None:
            if not self._warned:
                self._warned = True
                logger.warning("waiting for a leader that runs this node's version")
            await asyncio.sleep(POLL_INTERVAL_S)
            raise PeerClosedError
        self._join_response, self._epoch = response, response.position.epoch
        return response.told

    def _on_view_changed(self) -> None:
        """Disconnect if the leader was replaced or this node is partitioned."""
        view = self.discovery.view
        if view.cut_off or view.epoch > self._epoch:
            self._connection.abort()
            if self._attempt is not None:
                self._attempt.cancel()
        if view.cut_off:
            self._isolate()

    def _isolate(self) -> None:
        if self._position is not None and not self.isolated.is_set():
            logger.warning("clients are sent to other nodes worker=%d", self.number)
            self.isolated.set()
            for hook in self.isolation_hooks:
                hook()

    async def _wait_for_leader(self) -> None:
        waits = [asyncio.ensure_future(event.wait()) for event in (self._connected, self.isolated)]
        try:
            await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for wait in waits:
                wait.cancel()
        if self.isolated.is_set():
            raise TimeoutError

    def _on_close(self, connection: RpcConnection) -> None:
        if connection is self._connection and self._timer is None and not self._closing:
            self.lag_s = None
            self._timer = asyncio.get_running_loop().call_later(ISOLATION_TIMEOUT_S, self._isolate)
        super()._on_close(connection)

    # The feed

    def _on_frame(
        self, connection: RpcConnection, kind: FrameKind, number: int, data: bytes
    ) -> None:
        if kind is FrameKind.HEADS:
            self.log.update_heads(_decode(data, type=list[ChannelHead]))
        elif kind is FrameKind.JOB:
            self.on_job(connection, number, data)
        elif kind is FrameKind.POSITION:
            self._run_in_order(partial(self._skip_to, _decode(data, type=Position)))
        elif kind is FrameKind.LOGGED:
            batch = _decode(data, type=Logged)
            self.log.update_heads(batch.heads)
            for commit in batch.commits:
                super()._on_frame(connection, FrameKind.COMMIT, 0, commit)
            self._run_in_order(partial(self._advance, batch.row))
        else:
            super()._on_frame(connection, kind, number, data)
            if kind is FrameKind.COMMIT:
                self._run_in_order(self._advance)

    def _skip_to(self, to: Position) -> None:
        self._position = to

    def _advance(self, row: int = 0) -> None:
        assert self._position is not None
        self._position.frames += 1
        self._position.row = row or self._position.row


def _decline_job(connection: RpcConnection, number: int, data: bytes) -> None:
    connection.send(FrameKind.ANSWER, b"", number)
