"""Serves clients in a worker of a cluster, on any node and with any owner."""

import asyncio
import logging
import os
import secrets
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack
from functools import partial
from typing import cast

from hearth.config import Config
from hearth.core.operations import OPERATIONS
from hearth.core.ports.message_log import MessageLog
from hearth.edge.metrics import Metrics
from hearth.edge.tasks import Tasks
from hearth.net.cluster.digests import keep_presences
from hearth.net.cluster.guide import GUIDE_SOCKET, Guide
from hearth.net.cluster.key import Key
from hearth.net.cluster.line import NodeLine
from hearth.net.cluster.owner import Joining
from hearth.net.cluster.roles import Roles
from hearth.server.crew import Worker
from hearth.server.door import Door, open_world
from hearth.server.member import address_of, name_of
from hearth.server.node_jobs import NodeJobs
from hearth.server.node_voice import NodeVoice
from hearth.server.run import (
    OWNER_SOCKET,
    Stop,
    allow_sockets,
    certificate_of,
    finish_requests,
    listen,
)
from hearth.server.stored_settings import live_settings
from hearth.server.waiting import CLOSED_S, answer_during
from hearth.store.sql.migrate import migrations
from hearth.world.bus import MemoryBus

logger = logging.getLogger(__name__)

_OPTIONAL = "set_session_presences", "pass_voice"
"""Operations without which a worker can serve. An owner must know all others that it calls."""


async def serve_node_door(
    config: Config, worker: Worker, waits: Callable[[str], None], ready: Callable[[str], None]
) -> None:
    """Serve clients until SIGTERM or SIGINT. Then other workers take over their sessions.

    `ready` is called with each address once clients are served, and `waits` if that takes a while.
    """
    allow_sockets()
    async with AsyncExitStack() as stack:
        line = await _connect(config, worker, waits)
        stack.push_async_callback(line.close)
        # Changes run in the owner, so this process needs only a part of the log's methods.
        world = await open_world(stack, config, line, cast(MessageLog, line.log))
        config = live_settings(world).config
        # Workers of different nodes have the same numbers, so moves need another one.
        door = Door(config, worker, world, line, secrets.randbits(62))
        gateway = door.gateway
        gateway.person_left = line.leave
        roles = Roles(door.rest, config.cluster.roles, line)
        door.http.request_handler, door.http.upgrade = roles.handle, roles.upgrade
        door.http.take = roles.take
        line.parted.append(gateway.send_away)
        voice = NodeVoice(config, door, line)
        world.tasks.start(line.watch(lambda: len(gateway.sessions)), name="watch")
        world.tasks.start(keep_presences(gateway, line), name="digests")
        _count(door.metrics, line)
        endings: list[Callable[[], Awaitable[None]]] = [partial(_leave, door, line, voice)]
        if line.me.helps:
            endings.append(NodeJobs(world, line, door.metrics).close)
        # Until now, signals end this process at once: it has no clients yet.
        stop = Stop(worker, always_alone=True)
        listeners = await listen(config, door.http, certificate_of(config, world.tasks), worker)
        if worker.place == 1 and "voice" in config.cluster.roles:
            voice.carry([each.place for each in listeners if each.place])
        for listener in listeners:
            ready(listener.url)
        worker.up()
        logger.info(
            "ready worker=%d listeners=%d pid=%d", worker.number, len(listeners), os.getpid()
        )

        await stop.wait()
        logger.info("draining worker=%d connections=%d", worker.number, len(gateway.connections))
        # All at once: a proxy may cut all connections soon after the port is closed.
        await asyncio.gather(
            finish_requests(door.http, door.rest, listeners, stop), *(end() for end in endings)
        )


async def _connect(config: Config, worker: Worker, waits: Callable[[str], None]) -> NodeLine:
    """Return the line to the owner, as soon as there is one."""
    cluster, data, tasks = config.cluster, config.server.data, Tasks()
    assert cluster.address is not None
    assert cluster.key is not None
    name, address = name_of(cluster), address_of(cluster.address)
    inner = (each.name for each in OPERATIONS.values() if not each.path)
    calls = tuple(name for name in inner if name not in _OPTIONAL)
    me = Joining(
        name,
        address,
        cluster.roles,
        cluster.region or "",
        worker.number,
        len(migrations()),
        calls=calls,
        helps=worker.place == worker.size and "jobs" in cluster.roles,
        crew=worker.size,
        place=worker.place,
        replaces=worker.replaces,
    )
    guide = Guide(data / GUIDE_SOCKET, name, Key(cluster.key))
    line = NodeLine(data / OWNER_SOCKET, me, guide, MemoryBus(), tasks)
    tasks.start(guide.run(), name="guide")

    def wait(addresses: list[str]) -> None:
        for each in addresses:
            waits(each)
        worker.up()

    await guide.told.wait()
    soon = worker.replaces or guide.view.owner is not None
    await answer_during(line.connect(), config, worker, CLOSED_S if soon else 0.0, wait)
    return line


async def _leave(door: Door, line: NodeLine, voice: NodeVoice) -> None:
    """Move voice first, while its clients still get their new tokens at once."""
    wait_s = await voice.leave()
    await asyncio.gather(_give_sessions(door, line), asyncio.sleep(wait_s))


async def _give_sessions(door: Door, line: NodeLine) -> None:
    """Give all sessions to other workers, unless there is no owner to ask."""
    door.gateway.closing = True
    ways = door.moves.leave(line.inherit), line.apart.wait()
    tasks = [line.tasks.start(each, name="leave") for each in ways]
    await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    await door.gateway.close()


def _count(metrics: Metrics, line: NodeLine) -> None:
    """Show the place of this node in the cluster."""
    guide = line.guide
    metrics.read("hearth_cluster_epoch", "gauge", "The number of owners so far.",
                 lambda: guide.view.epoch)  # fmt: skip
    metrics.read("hearth_cluster_owner", "gauge", "1 if this node is the owner.",
                 lambda: int(guide.view.owner == line.me.address))  # fmt: skip
    metrics.read("hearth_cluster_linked", "gauge", "1 if this node reaches the owner.",
                 lambda: int(line.lag_s is not None))  # fmt: skip
    metrics.read("hearth_cluster_lag_seconds", "gauge", "The time of the owner's last answer.",
                 lambda: line.lag_s or 0.0)  # fmt: skip
