"""The set-up of jobs in a cluster: the owner hands them out, and a worker of each node does them.

`docs/decisions/0125-jobs-on-other-nodes.md` explains why.
"""

import asyncio
import hashlib
from collections import Counter
from contextlib import suppress

import msgspec

from hearth.config import Config
from hearth.core.errors import Refused
from hearth.core.ports.failures import StorageFull
from hearth.core.ports.web import NotConnected
from hearth.core.push_faults import FAULTS
from hearth.edge.metrics import Metrics
from hearth.net.cluster.helpers import NodeHelpers, Rules
from hearth.net.cluster.jobs import ClearSearch, Find, Job, Push, ReadPage, job_of
from hearth.net.cluster.line import NodeLine
from hearth.net.workers.wire import Kind, Wire
from hearth.server.previews import reader_of
from hearth.server.stored_settings import live_settings
from hearth.server.ways import open_sender
from hearth.store.messages.log import LmdbLog
from hearth.store.search_tables import FORMAT
from hearth.world.world import World

FINISH_S = 2.0
"""Time for running jobs when a worker ends. The owner repeats those that take longer."""

FRESH_S = 3.0
"""Maximum age of a notification's job. The owner may have given an older one up."""


def open_helpers(world: World) -> NodeHelpers:
    """Let the owner's world hand jobs to the nodes that are added to the result."""
    assert isinstance(world.log, LmdbLog)
    helpers = world.helpers = NodeHelpers(_rules_of(world), world.log.confirmed)
    return helpers


def _rules_of(world: World) -> Rules:
    """Return the rules of this process, which follow its settings."""
    live = live_settings(world)

    def of_previews(config: Config) -> bytes:
        media = config.media
        return _hash(config.previews, config.outside, media.allowed_types, media.denied_types)

    def follow(before: Config, now: Config) -> None:
        rules.previews = of_previews(now)

    first = live.at_start
    rules = Rules(FORMAT, of_previews(live.config), _hash(first.push, first.outside))
    live.hooks.append(follow)
    return rules


def _hash(*settings: object) -> bytes:
    return hashlib.sha256(msgspec.msgpack.encode(settings, enc_hook=str)).digest()


class NodeJobs:
    """Does the jobs that the owner sends over `line`."""

    def __init__(self, world: World, line: NodeLine, metrics: Metrics) -> None:
        live = live_settings(world)
        self._world, self._guide = world, line.guide
        self._rules = _rules_of(world)
        self._reader = reader_of(live.config, world, strict=True)
        self._sender, self._ways = open_sender(live.at_start, world)
        self._done = Counter({"search": 0, "preview": 0, "push": 0})
        self._closing = False
        live.hooks.append(self._follow)
        line.job, line.rules = self._accept, self._shown_rules
        metrics.read_each(
            "hearth_cluster_jobs_total", "counter", "Jobs that this node has done for the owner.",
            lambda: {f'job="{name}"': count for name, count in self._done.items()},
        )  # fmt: skip

    async def close(self) -> None:
        """Decline further jobs, and finish the running ones."""
        self._closing = True
        with suppress(TimeoutError):
            await asyncio.wait_for(self._world.tasks.wait("job"), FINISH_S)
        await self._sender.close()

    def _shown_rules(self) -> tuple[str, str]:
        return self._rules.previews[:4].hex(), self._rules.push[:4].hex()

    def _follow(self, before: Config, now: Config) -> None:
        if before.previews != now.previews:
            self._reader = reader_of(now, self._world, strict=True)

    def _accept(self, wire: Wire, number: int, data: bytes) -> None:
        job = None if self._closing else job_of(data)
        if job is None:
            wire.say(Kind.ANSWER, b"", number)
        else:
            self._world.tasks.start(self._answer(wire, number, job, data), name="job")

    async def _answer(self, wire: Wire, number: int, job: Job, data: bytes) -> None:
        kind, said = Kind.FAILED, b""
        try:
            with suppress(NotConnected, Refused, StorageFull):
                kind, said = Kind.ANSWER, await self._do(job, data)
        finally:
            wire.say(kind, said, number)
        if said and job.name in self._done:
            self._done[job.name] += 1

    async def _do(self, job: Job, data: bytes) -> bytes:
        """Return the packed result of a job, or nothing to decline it."""
        match job:
            case Find() | ClearSearch():
                return await self._guide.ask(data)  # The member has the index.
            case ReadPage() if job.rules == self._rules.previews:
                return msgspec.msgpack.encode(await self._reader.read(job.url))
            case Push() if job.rules == self._rules.push:
                return await self._push(job)
            case _:
                return b""

    async def _push(self, job: Push) -> bytes:
        if job.device.way not in self._ways or self._world.clock.wall() > job.asked_at + FRESH_S:
            return b""
        sent = await self._sender.send(job.device, job.notice)
        if sent.reason == FAULTS["unreachable"]:
            raise NotConnected
        return msgspec.msgpack.encode(sent)
