"""Sets up cluster jobs: the leader dispatches them, and one worker per node runs them."""

import asyncio
import hashlib
from collections import Counter
from contextlib import suppress

import msgspec

from hearth.config import Config
from hearth.core.errors import ApiError
from hearth.core.messages.previews.ports import FetchConnectionError
from hearth.core.notifications.push.errors import DELIVERY_ERRORS
from hearth.core.ports.errors import StorageFullError
from hearth.net.cluster.follower import ClusterLeaderClient
from hearth.net.cluster.job_dispatch import NodeHelpers, Rules
from hearth.net.cluster.jobs import ClearSearch, Find, Job, Push, ReadPage, job_of
from hearth.net.workers.connection import FrameKind, RpcConnection
from hearth.runtime.runtime import Runtime
from hearth.server.notifications.push import open_sender
from hearth.server.operator.stored_settings import get_live_settings
from hearth.server.previews import create_page_reader
from hearth.store.messages.log import LmdbLog
from hearth.store.search.tables import INDEX_FORMAT
from hearth.util.metrics import Metrics

FINISH_S = 2.0
"""Time for running jobs when a worker ends. The leader repeats those that take longer."""

FRESH_S = 3.0
"""Maximum age of a notification's job. The leader may have given an older one up."""


def open_helpers(runtime: Runtime) -> NodeHelpers:
    """Let the leader's runtime hand jobs to the nodes that are added to the result."""
    assert isinstance(runtime.log, LmdbLog)
    helpers = runtime.job_dispatcher = NodeHelpers(_rules_of(runtime), runtime.log.confirmed)
    return helpers


def _rules_of(runtime: Runtime) -> Rules:
    """Return the rules of this process, which follow its settings."""
    live = get_live_settings(runtime)

    def of_previews(config: Config) -> bytes:
        media = config.media
        return _hash(config.previews, config.outside, media.allowed_types, media.denied_types)

    def follow(before: Config, now: Config) -> None:
        rules.previews = of_previews(now)

    first = live.initial
    rules = Rules(INDEX_FORMAT, of_previews(live.config), _hash(first.push, first.outside))
    live.hooks.append(follow)
    return rules


def _hash(*settings: object) -> bytes:
    return hashlib.sha256(msgspec.msgpack.encode(settings, enc_hook=str)).digest()


class NodeJobs:
    """Does the jobs that the leader sends over `line`."""

    def __init__(self, runtime: Runtime, line: ClusterLeaderClient, metrics: Metrics) -> None:
        live = get_live_settings(runtime)
        self._runtime, self._guide = runtime, line.discovery
        self._rules = _rules_of(runtime)
        self._reader = create_page_reader(live.config, runtime, strict=True)
        self._sender, self._ways = open_sender(live.initial, runtime)
        self._done = Counter({"search": 0, "preview": 0, "push": 0})
        self._closing = False
        live.hooks.append(self._follow)
        line.on_job, line.rules = self._accept, self._shown_rules
        metrics.register_labeled(
            "hearth_cluster_jobs_total", "counter", "Jobs this node has run for the leader.",
            lambda: {f'job="{name}"': count for name, count in self._done.items()},
        )  # fmt: skip

    async def close(self) -> None:
        """Decline additional jobs, and finish the running ones."""
        self._closing = True
        with suppress(TimeoutError):
            await asyncio.wait_for(self._runtime.tasks.wait("job"), FINISH_S)
        await self._sender.close()

    def _shown_rules(self) -> tuple[str, str]:
        return self._rules.previews[:4].hex(), self._rules.push[:4].hex()

    def _follow(self, before: Config, now: Config) -> None:
        if before.previews != now.previews:
            self._reader = create_page_reader(now, self._runtime, strict=True)

    def _accept(self, wire: RpcConnection, number: int, data: bytes) -> None:
        job = None if self._closing else job_of(data)
        if job is None:
            wire.send(FrameKind.ANSWER, b"", number)
        else:
            self._runtime.tasks.start(self._answer(wire, number, job, data), name="job")

    async def _answer(self, wire: RpcConnection, number: int, job: Job, data: bytes) -> None:
        kind, said = FrameKind.FAILED, b""
        try:
            with suppress(FetchConnectionError, ApiError, StorageFullError):
                kind, said = FrameKind.ANSWER, await self._do(job, data)
        finally:
            wire.send(kind, said, number)
        if said and job.name in self._done:
            self._done[job.name] += 1

    async def _do(self, job: Job, data: bytes) -> bytes:
        """Return the packed result of a job, or nothing to decline it."""
        match job:
            case Find() | ClearSearch():
                return await self._guide.run_job(data)  # The member has the index.
            case ReadPage() if job.rules == self._rules.previews:
                return msgspec.msgpack.encode(await self._reader.fetch(job.url))
            case Push() if job.rules == self._rules.push:
                return await self._push(job)
            case _:
                return b""

    async def _push(self, job: Push) -> bytes:
        if job.device.way not in self._ways or self._runtime.clock.wall() > job.asked_at + FRESH_S:
            return b""
        sent = await self._sender.send(job.device, job.notice)
        if sent.reason == DELIVERY_ERRORS["unreachable"]:
            raise FetchConnectionError
        return msgspec.msgpack.encode(sent)
