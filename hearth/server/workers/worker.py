"""A follower worker: serves clients, reads the stores and sends writes to the leader."""

import asyncio
import logging
import os
from collections.abc import Callable
from contextlib import AsyncExitStack
from typing import Protocol, cast

from hearth.config import Config
from hearth.core.commits import Commit
from hearth.core.ids import SnowflakeGenerator
from hearth.core.messages.events import MessageAck, MessageCreate
from hearth.core.messages.log import MessageLog
from hearth.core.ports.workers import Placement
from hearth.net.cluster.channel_heads import ChannelHeadCache
from hearth.net.gateway.connection import Gateway
from hearth.net.rest.app import HttpApp
from hearth.net.voice.failover import resubmit_voice_states
from hearth.net.voice.protocol import VoiceClientInfo
from hearth.net.workers.call_recovery import BotCallRecovery
from hearth.net.workers.follower import LeaderClient
from hearth.net.workers.resync import ReplicaSync
from hearth.net.workers.session_transfer import SessionTransfers
from hearth.net.workers.voice_relay import VOICE_SOCKET, LeaderVoiceRelay, encode_preamble
from hearth.runtime.bus import MemoryBus
from hearth.runtime.caches.read_states import FLUSH_DELAY_S, ReadStateBuffer
from hearth.runtime.checked_clock import CheckedClock
from hearth.runtime.commit_rules import apply_rules
from hearth.runtime.periodic import run_periodically
from hearth.runtime.runtime import Runtime
from hearth.server.gifs import start_gifs
from hearth.server.http import (
    ServerHooks,
    create_http_server,
    create_listeners,
    load_certificate,
    raise_open_file_limit,
)
from hearth.server.jobs import start_sweeps
from hearth.server.metrics import register_worker_metrics
from hearth.server.operator.stored_settings import LiveSettings, get_live_settings
from hearth.server.optional_steps import optional_step, run_optional
from hearth.server.run import LEADER_SOCKET
from hearth.server.runtime_settings import build_runtime_settings
from hearth.server.shutdown import StopSignal, drain_requests
from hearth.server.storage.cache import save_sessions
from hearth.server.storage.files import open_upload_parts, open_worker_files
from hearth.server.storage.retry import connect_with_retry
from hearth.server.workers.media_handover import MEDIA_SOCKET, media_handover
from hearth.server.workers.partial_replicas import configure_worker, start_sweep
from hearth.server.workers.presence import start_presence
from hearth.server.workers.supervisor import Worker, reload_timeout_s
from hearth.store.files.disk import DiskBlobStore
from hearth.store.images.pool import ImagePool
from hearth.store.messages.reader import ReadOnlyLog
from hearth.store.metadata.backends import open_metadata_readonly
from hearth.store.secret_key import load_secret_key
from hearth.store.sql.migrate import load_migrations
from hearth.store.suspicion import record_suspicions
from hearth.store.transfer.file_state import lock_backend
from hearth.util.clock import SystemClock
from hearth.util.metrics import Metrics
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)


async def serve_worker(config: Config, worker: Worker) -> None:
    """Serve clients until SIGTERM, or until the supervisor exits."""
    raise_open_file_limit()
    data, number = config.server.data, worker.number
    record_suspicions(data)
    async with AsyncExitStack() as stack:
        leader = LeaderClient(
            data / LEADER_SOCKET, number, len(load_migrations()), MemoryBus(), BackgroundTasks()
        )
        remote_log = None
        if config.storage.messages is not None:
            from hearth.net.cluster.remote_log import RemoteLog

            remote_log = leader.heads = RemoteLog(leader.read)
        await leader.connect()
        stack.push_async_callback(leader.close)
        if remote_log is None:
            log = ReadOnlyLog(
                data / "messages", config.storage.map_size_bytes, leader.report_damaged
            )
            stack.push_async_callback(log.close)
            runtime = await open_worker_runtime(stack, config, leader, log)
            # Otherwise an idle worker would keep the pre-compaction file on disk.
            runtime.tasks.start(
                run_periodically("log-refresh", 1.0, log.refresh), name="log-refresh"
            )
        else:
            runtime = await open_worker_runtime(stack, config, leader, cast(MessageLog, remote_log))
        runtime.read_states = _RemoteReadStates(runtime, leader)
        config = get_live_settings(runtime).config
        services = WorkerServices(config, worker, runtime, leader)
        gateway = services.gateway
        transfers = leader.transfers = SessionTransfers(gateway, number, leader)
        _follow_leader(config, services, leader)
        # Up to here, signals kill the process immediately: it has no clients yet.
        stop = StopSignal(worker)
        listeners = await create_listeners(
            config, services.http, load_certificate(config, runtime.tasks, worker), worker
        )
        worker.signal_ready()
        logger.info("ready worker=%d listeners=%d pid=%d", number, len(listeners), os.getpid())

        await stop.wait()
        logger.info("draining worker=%d connections=%d", number, len(gateway.connections))
        with optional_step("drain"):
            await drain_requests(services.http, services.rest, listeners, stop)
        gateway.closing = True
        if stop.is_replaced:
            with optional_step("move-clients"):
                # The handover of the rest must end before the supervisor kills this process.
                timeout_s = reload_timeout_s(worker.pool_size, [os.getpid()]) * 2 / 3
                await transfers.let_clients_move(timeout_s, stop.server_stopping)
        is_full_shutdown = not stop.is_worker_only and await leader.wait_for_shutdown()
        if not is_full_shutdown:
            with optional_step("hand-over-sessions"):
                await transfers.hand_over_all(leader.hand_over)
                await leader.hand_over_calls()
        await run_optional(gateway.close)
        if is_full_shutdown:
            with optional_step("save-sessions"):
                await save_sessions(config, gateway, number)


class Upstream(Placement, Protocol):
    """A worker's connection to the leader of its machine, or to its cluster."""

    number: int
    bus: MemoryBus
    tasks: BackgroundTasks

    async def retain_blob(self, hash: bytes) -> None:
        """Protect a file from garbage collection."""
        ...

    async def unready_reason(self) -> str | None:
        """Return why this machine is not ready, if it isn't."""
        ...

    async def collect_metrics(self) -> str:
        """Return the metrics of all processes of this machine."""
        ...


class WorkerServices:
    """A worker's gateway and HTTP API."""

    def __init__(self, config: Config, worker: Worker, runtime: Runtime, leader: Upstream) -> None:
        metrics = self.metrics = Metrics()
        gateway = self.gateway = Gateway(runtime, scale=config.limits.scale)
        live = get_live_settings(runtime)
        live.hooks.append(lambda before, now: gateway.rescale(now.limits.scale))
        live.hooks.append(lambda before, now: gateway.hub.publish_server_config())
        # The leader enforces all rate limits.
        server_hooks = ServerHooks(
            lambda caller: None, leader.unready_reason, leader.collect_metrics
        )
        self.rest, self.http = create_http_server(
            config, runtime, gateway, metrics, server_hooks, worker
        )
        register_worker_metrics(metrics, runtime, gateway, self.http, worker)
        self.http.media = media_handover(config.server.data / MEDIA_SOCKET)
        self.rest.same_address = config.voice.same_address


def _follow_leader(config: Config, services: WorkerServices, leader: LeaderClient) -> None:
    """Keep a worker's replicas and sessions going with this leader and its successors."""
    gateway, runtime = services.gateway, services.gateway.runtime
    BotCallRecovery(gateway, leader.find_session)
    leader.metrics, leader.revoke = services.metrics.render, runtime.tokens.apply_commit
    uplink = start_presence(runtime, config.server.data)
    replicas = ReplicaSync(runtime, gateway, leader)
    replicas.caches.reload_hooks.append(get_live_settings(runtime).catch_up)

    async def on_failover() -> None:
        # A leader that exits cleanly saves the voice states, and they may have changed since.
        if leader.has_crashed and leader.is_complete:
            await resubmit_voice_states(gateway)
        await replicas.resync()
        _apply_leader_info(leader, runtime, gateway, services.rest, config)

    def evict_idle() -> None:
        before = set(runtime.aggregates)
        runtime.evict_idle(gateway.is_in_use)
        leader.unfollow(before - set(runtime.aggregates))
        if isinstance(runtime.log, ChannelHeadCache):
            replicas = runtime.aggregates.values()
            runtime.log.prune(each.snapshot for each in replicas if each.snapshot is not None)

    if leader.info.serves_partial:
        start_sweep(runtime, configure_worker(gateway, uplink))
        leader.loading_for = runtime.huge_guilds.loading_for
    _apply_leader_info(leader, runtime, gateway, services.rest, config)
    leader.follow(on_failover)
    start_sweeps(runtime, gateway, services.http, evict_idle)


def _apply_leader_info(
    leader: LeaderClient, runtime: Runtime, gateway: Gateway, rest: HttpApp, config: Config
) -> None:
    """Apply the leader's startup info."""
    info = leader.info
    runtime.settings.origin, gateway.has_voice = info.origin, info.has_voice

    def relay(
        transport: asyncio.Transport, client: VoiceClientInfo, on_close: Callable[[], None]
    ) -> asyncio.Protocol:
        path = config.server.data / VOICE_SOCKET
        client.worker = leader.number
        return LeaderVoiceRelay(transport, path, encode_preamble(client), on_close)

    rest.voice = relay if info.has_voice else None


async def open_worker_runtime(
    stack: AsyncExitStack, config: Config, leader: Upstream, log: MessageLog
) -> Runtime:
    """Return the runtime of a worker whose leader has opened the stores. `stack` closes them."""
    data, clock, number = config.server.data, CheckedClock(SystemClock()), leader.number
    metadata = await connect_with_retry(
        lambda: open_metadata_readonly(data, config.storage.metadata)
    )
    stack.push_async_callback(metadata.close)
    await connect_with_retry(lambda: clock.start(metadata))
    draft, reserve_bytes = f"tmp-{number}", config.storage.reserve_bytes
    stack.callback(os.close, lock_backend(data, config.storage.files))
    files = open_worker_files(config, metadata, clock.wall, draft, leader.retain_blob)
    blobs = files.blobs
    stack.push_async_callback(run_optional, blobs.close)
    parts = open_upload_parts(config, clock.wall, draft)
    if parts is not None:
        stack.push_async_callback(run_optional, parts.close)
    cache = DiskBlobStore(
        data / "cache", wall=clock.wall, reserve_bytes=reserve_bytes, temp_dir=draft
    )
    stack.push_async_callback(run_optional, cache.close)
    images = ImagePool(
        blobs, cache, data / f"drafts-{number}", config.media.cache_bytes, reserve_bytes
    )
    stack.push_async_callback(run_optional, images.close)
    stack.push_async_callback(leader.tasks.close)  # They end before any store that they use.
    runtime = Runtime(
        apply_rules=apply_rules,
        metadata=metadata,
        log=log,
        blobs=blobs,
        images=images,
        bus=leader.bus,
        placement=leader,
        clock=clock,
        ids=SnowflakeGenerator(number),
        tasks=leader.tasks,
        settings=build_runtime_settings(config, await asyncio.to_thread(load_secret_key, data)),
    )
    await connect_with_retry(runtime.clock_watch.sync)
    files.attach(runtime, config.storage)
    runtime.files.store_parts_in(parts)
    runtime.operator.settings = await LiveSettings.open(config, runtime)
    start_gifs(runtime)
    return runtime


class _RemoteReadStates(ReadStateBuffer):
    """The read states and mentions that the leader may not have written yet."""

    def __init__(self, runtime: Runtime, leader: LeaderClient) -> None:
        super().__init__(runtime.metadata, runtime.tasks)
        self._leader = leader
        self._now = runtime.clock.now
        self._acked_at: dict[int, float] = {}
        """When each user last read something, in monotonic seconds."""
        self._mentions = self._counted = 0
        """The number of messages with mentions, and of those that the leader has counted."""
        runtime.bus.subscribe(self._apply_commit)

    def _apply_commit(self, commit: Commit) -> None:
        for event in commit.events:
            if isinstance(event, MessageAck):
                self._acked_at.pop(event.user, None)
                self._acked_at[event.user] = self._now()
            elif type(event) is MessageCreate:
                # Each message in a DM counts as a mention.
                self._mentions += (
                    event.has_mentions or event.message.channel_id == commit.aggregate_id
                )
        while (
            self._acked_at and self._now() - next(iter(self._acked_at.values())) > 2 * FLUSH_DELAY_S
        ):
            del self._acked_at[next(iter(self._acked_at))]

    def has_unwritten(self, user_id: int) -> bool:
        """Return whether this user may have unflushed read states or mentions."""
        return user_id in self._acked_at or self._counted < self._mentions

    async def flush(self) -> None:
        """Ask the leader to flush all read states and mentions."""
        mentions = self._mentions
        await self._leader.flush()
        self._counted = mentions
