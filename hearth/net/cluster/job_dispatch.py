"""The leader's side of jobs: chooses a node for each, and gives up on nodes that do not respond."""

import asyncio
import logging
import time
from collections.abc import Callable
from contextlib import suppress
from hashlib import blake2b
from math import inf
from typing import Any

import msgspec
from msgspec import Struct, field

from hearth.actions.messages.previews.fetch import MAX_CONCURRENT_FETCHES
from hearth.core.cluster.jobs import JobDispatcher, NoJobWorkerError
from hearth.core.messages.previews.embeds import LinkPreview
from hearth.core.messages.search.index import SearchCriteria
from hearth.core.messages.search.models import SearchHits
from hearth.core.notifications.push.ports import DeliveryResult, Device, Notification
from hearth.net.cluster.jobs import ClearSearch, Find, Job, Push, ReadPage
from hearth.net.workers.connection import FrameKind, PeerClosedError, RpcConnection

logger = logging.getLogger(__name__)

FIND_S, PREVIEW_S, PUSH_S = 2.0, 30.0, 25.0
"""Time for another node to do a job. Then the leader does it too."""

PAUSE_S = 2.0
"""Time for which a node gets no jobs of a kind that it has declined."""


class Rules(Struct):
    """The facts by which a node checks that it would do a job as the leader does."""

    search: int
    """The format of the search index."""
    previews: bytes
    push: bytes


class _Helper(Struct, eq=False):
    """A worker on the node `name`."""

    name: str
    wire: RpcConnection
    paused_until: dict[type[Job], float] = {}
    """When the worker gets jobs of each kind again, in monotonic seconds."""
    pages: asyncio.Semaphore = field(
        default_factory=lambda: asyncio.Semaphore(MAX_CONCURRENT_FETCHES)
    )
    """Lets additional pages wait in the leader, so that waiting does not count as being late."""

    def accepts(self, kind: type[Job]) -> bool:
        """Return whether the worker gets jobs of this kind now."""
        return self.paused_until.get(kind, 0.0) <= time.monotonic()

    def pause(self, kind: type[Job], seconds: float = PAUSE_S) -> None:
        """Give the worker no jobs of this kind for a while."""
        self.paused_until[kind] = time.monotonic() + seconds

    async def ask(self, job: Job, within_s: float, answer: Any) -> Any:
        """Return the worker's result, which has the type `answer`. Raises `NoJobWorkerError`."""
        kind = type(job)
        if not self.accepts(kind):
            raise NoJobWorkerError
        try:
            asked = self.wire.request(FrameKind.JOB, msgspec.msgpack.encode(job))
        except PeerClosedError:
            raise NoJobWorkerError from None
        await asyncio.wait((asked,), timeout=within_s)
        if not asked.done():
            # The node may hang, so it gets no more of these jobs until it answers.
            logger.warning("job not done in time node=%s job=%s", self.name, job.name)
            self.pause(kind, inf)
            asked.add_done_callback(lambda _: self.pause(kind))
            raise NoJobWorkerError
        if asked.exception() is not None:
            raise NoJobWorkerError
        try:
            return msgspec.msgpack.decode(asked.result(), type=answer)
        except msgspec.DecodeError:  # The node has declined, or has another version.
            self.pause(kind)
            raise NoJobWorkerError from None


class NodeHelpers(JobDispatcher):
    """The workers that do jobs. `confirmed` returns the value of `Find.confirmed`."""

    def __init__(self, rules: Rules, confirmed: Callable[[], tuple[int, int]]) -> None:
        self._rules, self._confirmed = rules, confirmed
        self._helpers: dict[RpcConnection, _Helper] = {}

    def node_count(self) -> int:
        return len({helper.name for helper in self._helpers.values()}) or 1

    def add(self, name: str, wire: RpcConnection) -> None:
        """Give jobs to a worker of the node `name` from now on."""
        self._helpers[wire] = _Helper(name, wire)

    def remove(self, wire: RpcConnection) -> None:
        """Forget a worker that is gone."""
        self._helpers.pop(wire, None)

    async def find(self, wanted: SearchCriteria, row: int, user_id: int) -> SearchHits:
        """A user's pages of results all come from one index."""
        job = Find(wanted, self._rules.search, row, self._confirmed())
        return await self._choose(Find, user_id).ask(job, FIND_S, SearchHits)

    async def preview(self, url: str) -> LinkPreview | None:
        helper = self._choose(ReadPage, url)
        async with helper.pages:
            return await helper.ask(
                ReadPage(url, self._rules.previews), PREVIEW_S, LinkPreview | None
            )

    async def send(self, device: Device, notification: Notification) -> DeliveryResult:
        """One node has all devices of a user, because it counts their requests."""
        job = Push(device, notification, self._rules.push, time.time())
        return await self._choose(Push, device.user_id).ask(job, PUSH_S, DeliveryResult)

    async def clear_search(self) -> None:

        async def clear(helper: _Helper) -> None:
            with suppress(NoJobWorkerError):
                await helper.ask(ClearSearch(), FIND_S, int)

        await asyncio.gather(*map(clear, self._helpers.values()))

    def _choose(self, kind: type[Job], key: int | str) -> _Helper:
        """Return the node for `key` by rendezvous hash: a node that leaves moves only its keys."""
        available = [helper for helper in self._helpers.values() if helper.accepts(kind)]
        if not available:
            raise NoJobWorkerError
        return max(available, key=lambda each: blake2b(f"{each.name} {key}".encode()).digest())
