"""The connection to one run of one leader, opened on first use."""

import asyncio
from collections.abc import Awaitable, Callable

import msgspec

from hearth.core.cluster.partitions import LeaseHolder
from hearth.net.cluster.protocol import ProcessIdentity, Welcome
from hearth.net.workers.backlog import RequestBacklog
from hearth.net.workers.connection import FrameKind, RemoteError, RpcConnection
from hearth.util.tasks import BackgroundTasks

RETRY_DELAY_S = 0.1
"""The least time between two attempts to connect."""

DRAIN_TIMEOUT_S = 10.0
"""How long a leader that has released its last partition may take to answer."""

Dialer = Callable[[LeaseHolder, RpcConnection], Awaitable[None]]


class LeaderLink:
    """Connects `identity` to `holder`. `metrics` returns the metrics of this process."""

    def __init__(
        self,
        holder: LeaseHolder,
        identity: ProcessIdentity,
        dial: Dialer,
        metrics: Callable[[], str],
        tasks: BackgroundTasks,
    ) -> None:
        self.holder = holder
        self.welcome: Welcome | None = None
        self._identity, self._dial, self._metrics, self._tasks = identity, dial, metrics, tasks
        self._connection: RpcConnection | None = None
        self._attempt: asyncio.Task[None] | None = None
        self._is_stopping = False
        self._backlog = RequestBacklog()
        self._throttled: set[int] = set()

    def throttle(self, partition: int) -> None:
        """Pace the calls that have piled up for a partition that this leader has just taken."""
        if not self._backlog.is_limited:
            self._throttled.clear()
            self._backlog.limit()
        self._throttled.add(partition)

    def backlog_of(self, partition: int) -> RequestBacklog | None:
        """Return the queue for a partition's calls, if they are throttled."""
        return self._backlog if self._backlog.is_limited and partition in self._throttled else None

    @property
    def connection(self) -> RpcConnection | None:
        """The connection, if it accepts requests now."""
        connection = self._connection
        return connection if connection and connection.is_open and not self._is_stopping else None

    async def connect(self, timeout_s: float) -> RpcConnection | None:
        """Return the connection, or None if it isn't ready in time. Callers share one attempt."""
        if self.connection is None and not self._is_stopping:
            if self._attempt is None or self._attempt.done():
                self._attempt = self._tasks.start(self._open(), name="link")
            await asyncio.wait((self._attempt,), timeout=timeout_s)
        return self.connection

    def abort(self) -> None:
        """Fail the requests in flight. A frozen leader would never answer them."""
        self._backlog.lift()
        if self._attempt is not None:
            self._attempt.cancel()
        if self._connection is not None:
            self._connection.abort()

    def drain(self) -> None:
        """Send no more requests, and give those in flight time to finish."""
        self._is_stopping = True
        self._backlog.lift()
        timer = self._tasks.start(asyncio.sleep(DRAIN_TIMEOUT_S), name="drain")
        timer.add_done_callback(lambda _: self.abort())  # Also when this process stops.

    async def _open(self) -> None:
        connection = RpcConnection(self._on_frame, lambda connection: None)
        try:
            await self._dial(self.holder, connection)
            data = await connection.request(FrameKind.JOIN, msgspec.msgpack.encode(self._identity))
            welcome = msgspec.msgpack.decode(data, type=Welcome)
            if welcome.holder_id == self.holder.id:  # A successor has the same address.
                self.welcome, self._connection = welcome, connection
                return
        except (OSError, RemoteError):
            pass
        finally:
            if self._connection is not connection:
                connection.abort()
        await asyncio.sleep(RETRY_DELAY_S)

    def _on_frame(
        self, connection: RpcConnection, kind: FrameKind, number: int, data: bytes
    ) -> None:
        if kind is FrameKind.METRICS:
            connection.send(FrameKind.ANSWER, self._metrics().encode(), number)
        elif kind is FrameKind.HOLD and self._tasks.is_closed:
            connection.abort()  # This process is stopping too, so the leader needn't wait for it.
        elif kind is FrameKind.HOLD:
            self._is_stopping = True
            self._tasks.start(self._confirm_idle(connection, number), name="hold")
        else:
            connection.send(FrameKind.FAILED, b"", number)

    async def _confirm_idle(self, connection: RpcConnection, number: int) -> None:
        await connection.wait_idle()
        connection.send(FrameKind.ANSWER, b"", number)
