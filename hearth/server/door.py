"""Serves clients in a worker that owns nothing: it reads the stores, and asks the owner."""

import asyncio
import logging
import os
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack

from hearth.config import Config
from hearth.core.commits import Commit
from hearth.core.events.messages import MessageAck, MessageCreate
from hearth.core.ids import IdMaker
from hearth.core.ports.message_log import MessageLog
from hearth.edge.clock import Clock
from hearth.edge.metrics import Metrics
from hearth.edge.tasks import Tasks
from hearth.net.gateway.connection import Gateway
from hearth.net.rest.serve import Rest
from hearth.net.voice.conversation import Caller
from hearth.net.voice.handing_in import hand_in
from hearth.net.workers.copies import Copies
from hearth.net.workers.door import Line
from hearth.net.workers.lost_calls import LostCalls
from hearth.net.workers.moves import Moves
from hearth.net.workers.relay import VOICE_SOCKET, OwnerRelay, head_of
from hearth.server.crew import Worker
from hearth.server.files import open_copy
from hearth.server.gifs import start_gifs
from hearth.server.jobs import every, start_sweeps
from hearth.server.media_streams import MEDIA_SOCKET, hand_over
from hearth.server.metrics import count_worker
from hearth.server.patience import patiently
from hearth.server.run import (
    OWNER_SOCKET,
    Stop,
    Whole,
    allow_sockets,
    certificate_of,
    doors,
    finish_requests,
    listen,
)
from hearth.server.shelf import save_sessions
from hearth.server.stored_settings import LiveSettings, live_settings
from hearth.server.world_settings import settings_of
from hearth.store.blobs_disk import DiskBlobs
from hearth.store.file_move import use_place
from hearth.store.images import ImagePool
from hearth.store.key import secret_key
from hearth.store.messages.reads import LogCopy
from hearth.store.metadata import open_metadata_copy
from hearth.store.sql.migrate import migrations
from hearth.world.bus import MemoryBus
from hearth.world.read_marks import WRITE_AFTER_S, ReadMarks
from hearth.world.world import World

logger = logging.getLogger(__name__)

VOICE_S = 5.0
"""Time for a new owner to learn the voice states that go on, and for callers to join again."""


async def serve_door(config: Config, worker: Worker) -> None:
    """Serve clients until SIGTERM, or until the launcher ends."""
    allow_sockets()
    data, number = config.server.data, worker.number
    async with AsyncExitStack() as stack:
        line = Line(data / OWNER_SOCKET, number, len(migrations()), MemoryBus(), Tasks())
        await line.connect()
        stack.push_async_callback(line.close)
        log = LogCopy(data / "messages", config.storage.map_size_bytes, line.damaged)
        stack.push_async_callback(log.close)
        world = await open_world(stack, config, line, log)
        config = live_settings(world).config
        # An idle worker would keep the file from before a compaction on the disk.
        world.tasks.start(every(1.0, log.refresh), name="log-refresh")
        door = Door(config, worker, world, line, number)
        gateway = door.gateway

        async def go_on_with_calls() -> None:
            # An owner that ends in order saves the voice states, and they may have changed since.
            if line.has_crashed and line.gap().complete:
                await hand_in(gateway)

        door.hooks.append(go_on_with_calls)
        # Until now, signals end this process at once: it has no clients yet.
        stop = Stop(worker)
        listeners = await listen(config, door.http, certificate_of(config, world.tasks), worker)
        worker.up()
        logger.info("ready worker=%d listeners=%d pid=%d", number, len(listeners), os.getpid())

        await stop.wait()
        logger.info("draining worker=%d connections=%d", number, len(gateway.connections))
        await finish_requests(door.http, door.rest, listeners, stop)
        gateway.closing = True
        whole = not stop.alone and await line.last()
        if not whole:
            await door.moves.leave(line.inherit)
        await gateway.close()
        if whole:
            await save_sessions(config, gateway, number)


class Door:
    """The gateway and the HTTP API of a worker. Sessions move to it by its `number`."""

    def __init__(
        self, config: Config, worker: Worker, world: World, line: Line, number: int
    ) -> None:
        metrics = self.metrics = Metrics()
        gateway = self.gateway = Gateway(world, scale=config.limits.scale)
        live = live_settings(world)
        live.hooks.append(lambda before, now: gateway.rescale(now.limits.scale))
        self.moves = line.moves = Moves(gateway, number, line)
        LostCalls(gateway, line.find)
        self.hooks: list[Callable[[], Awaitable[None]]] = []
        """Awaited when this worker has an owner again, before it compares its copies."""
        line.metrics, line.revoke = metrics.text, world.tokens.learn
        world.activity.hooks.append(line.lose)
        # The owner counts all calls.
        whole = Whole(lambda who: None, line.unready, line.report)
        self.rest, self.http = doors(config, world, gateway, metrics, whole, worker)
        count_worker(metrics, world, gateway, self.http, worker)
        self.http.media = hand_over(config.server.data / MEDIA_SOCKET)
        copies = Copies(world, gateway, line, VOICE_S)

        async def again() -> None:
            for hook in self.hooks:
                await hook()
            world.tasks.start(live.catch_up(), name="settings")
            await copies.compare()
            _follow(line, world, gateway, self.rest, config)

        def drop() -> None:
            before = set(world.homes)
            world.drop_idle(gateway.uses)
            line.unfollow(before - set(world.homes))

        _follow(line, world, gateway, self.rest, config)
        line.follow(again)
        start_sweeps(world, gateway, self.http, drop)


def _follow(line: Line, world: World, gateway: Gateway, rest: Rest, config: Config) -> None:
    """Use what the owner told at its start."""
    told = line.told
    world.settings.origin, gateway.has_voice = told.origin, told.has_voice

    def relay(
        transport: asyncio.Transport, caller: Caller, left: Callable[[], None]
    ) -> asyncio.Protocol:
        path = config.server.data / VOICE_SOCKET
        return OwnerRelay(transport, path, head_of(caller), left)

    if config.cluster.address is None:  # In a cluster, rooms are not in the owner.
        rest.voice = relay if told.has_voice else None
    rest.same_address = config.voice.same_address
    rest.voice_ip = next((ip for ip in config.voice.addresses if "." in ip), "")


async def open_world(stack: AsyncExitStack, config: Config, line: Line, log: MessageLog) -> World:
    """Return the world of a worker whose owner has opened the stores. `stack` closes them."""
    data, clock, number = config.server.data, Clock(), line.number
    directory = await patiently(lambda: open_metadata_copy(data, config.storage.metadata))
    stack.push_async_callback(directory.close)
    stack.push_async_callback(line.tasks.close)
    draft, reserve_bytes = f"tmp-{number}", config.storage.reserve_bytes
    stack.callback(os.close, use_place(data, config.storage.files))
    files = open_copy(config, directory, clock.wall, draft, line.hold)
    blobs = files.blobs
    stack.push_async_callback(blobs.close)
    cache = DiskBlobs(data / "cache", wall=clock.wall, reserve_bytes=reserve_bytes, draft=draft)
    stack.push_async_callback(cache.close)
    pictures = ImagePool(
        blobs, cache, data / f"drafts-{number}", config.media.cache_bytes, reserve_bytes
    )
    stack.push_async_callback(pictures.close)
    world = World(
        directory=directory,
        log=log,
        blobs=blobs,
        pictures=pictures,
        bus=line.bus,
        placement=line,
        clock=clock,
        ids=IdMaker(number),
        tasks=line.tasks,
        settings=settings_of(config, await asyncio.to_thread(secret_key, data)),
    )
    files.connect(world, config.storage)
    world.read_marks = _Marks(world, line)
    world.server_settings = await LiveSettings.open(config, world)
    start_gifs(world)
    return world


class _Marks(ReadMarks):
    """The read marks and mentions that the owner may not have written yet."""

    def __init__(self, world: World, line: Line) -> None:
        super().__init__(world.directory, world.tasks)
        self._line = line
        self._now = world.clock.now
        self._set: dict[int, float] = {}
        """When each user last read something, in monotonic seconds."""
        self._mentions = self._counted = 0
        """The number of messages with mentions, and of those that the owner has counted."""
        world.bus.subscribe(self._learn)

    def _learn(self, commit: Commit) -> None:
        for event in commit.tell:
            if isinstance(event, MessageAck):
                self._set.pop(event.user, None)
                self._set[event.user] = self._now()
            elif type(event) is MessageCreate:
                # Each message in a private channel counts as a mention.
                self._mentions += event.has_mentions or event.message.channel_id == commit.home
        while self._set and self._now() - next(iter(self._set.values())) > 2 * WRITE_AFTER_S:
            del self._set[next(iter(self._set))]

    def has_unwritten(self, user_id: int) -> bool:
        """Return whether SQL may lack a mark or a mention of this user."""
        return user_id in self._set or self._counted < self._mentions

    async def flush(self) -> None:
        """Let the owner write all marks and mentions."""
        mentions = self._mentions
        await self._line.flush()
        self._counted = mentions
