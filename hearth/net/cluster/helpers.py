"""The owner's side of jobs: chooses a node for each, and gives up on nodes that do not answer."""

import asyncio
import logging
from collections.abc import Callable
from contextlib import suppress
from math import inf
from typing import Any
from zlib import crc32

import msgspec
from msgspec import Struct

from hearth.core.models.search import Hits
from hearth.core.ports.helpers import Helpers, NoHelper
from hearth.core.ports.ways import Device, Notice, Sent
from hearth.core.previews import Preview
from hearth.core.search import Wanted
from hearth.net.cluster.jobs import ClearSearch, Find, Job, Push, ReadPage
from hearth.net.workers.wire import Gone, Kind, Wire

logger = logging.getLogger(__name__)

FIND_S, PREVIEW_S, PUSH_S = 2.0, 30.0, 15.0
"""Time for another node to do a job. Then the owner does it too."""

REST_S = 2.0
"""Time for which a node gets no jobs of a kind that it has declined."""


class Rules(Struct):
    """The facts by which a node checks that it would do a job as the owner does."""

    search: int
    """The format of the search index."""
    previews: bytes
    push: bytes


class _Helper(Struct, eq=False):
    """A worker on the node `name`."""

    name: str
    wire: Wire
    rests: dict[type[Job], float] = {}
    """Until when the worker gets no jobs of each kind, in monotonic seconds."""


class NodeHelpers(Helpers):
    """The workers that do jobs. `confirmed` returns the value of `Find.confirmed`."""

    def __init__(self, rules: Rules, confirmed: Callable[[], tuple[int, int]]) -> None:
        self._rules, self._confirmed = rules, confirmed
        self._helpers: dict[Wire, _Helper] = {}
        self._now = asyncio.get_running_loop().time

    def working(self) -> int:
        """See the port."""
        return len(self._helpers) or 1

    def add(self, name: str, wire: Wire) -> None:
        """Give jobs to a worker of the node `name` from now on."""
        self._helpers[wire] = _Helper(name, wire)

    def remove(self, wire: Wire) -> None:
        """Forget a worker that is gone."""
        self._helpers.pop(wire, None)

    async def find(self, wanted: Wanted, row: int, user_id: int) -> Hits:
        """See the port. A person's pages of results all come from one index."""
        job = Find(wanted, self._rules.search, row, self._confirmed())
        return await self._hand(job, user_id.to_bytes(8), FIND_S, Hits)

    async def preview(self, url: str) -> Preview | None:
        """See the port."""
        job = ReadPage(url, self._rules.previews)
        return await self._hand(job, url.encode(), PREVIEW_S, Preview | None)

    async def send(self, device: Device, notice: Notice) -> Sent:
        """See the port. One node has all devices of a person, because it counts their requests."""
        job = Push(device, notice, self._rules.push)
        return await self._hand(job, device.user_id.to_bytes(8), PUSH_S, Sent)

    async def clear_search(self) -> None:
        """See the port."""

        async def clear(helper: _Helper) -> None:
            with suppress(NoHelper):
                await self._ask(helper, ClearSearch(), FIND_S)

        await asyncio.gather(*map(clear, self._helpers.values()))

    async def _hand(self, job: Job, key: bytes, within_s: float, answer: Any) -> Any:
        """Return the answer of the node that `key` chooses."""
        now, kind = self._now(), type(job)
        willing = [each for each in self._helpers.values() if each.rests.get(kind, 0.0) <= now]
        if not willing:
            raise NoHelper
        said = await self._ask(willing[crc32(key) % len(willing)], job, within_s)
        try:
            return msgspec.msgpack.decode(said, type=answer)
        except msgspec.ValidationError:  # The node has another version.
            raise NoHelper from None

    async def _ask(self, helper: _Helper, job: Job, within_s: float) -> bytes:
        kind = type(job)

        def rest(_: object = None) -> None:
            helper.rests[kind] = self._now() + REST_S

        try:
            asked = helper.wire.ask(Kind.JOB, msgspec.msgpack.encode(job))
        except Gone:
            raise NoHelper from None
        await asyncio.wait((asked,), timeout=within_s)
        if not asked.done():
            # The node may hang, so it gets no more of these jobs until it answers.
            logger.warning("job not done in time node=%s job=%s", helper.name, kind.__name__)
            helper.rests[kind] = inf
            asked.add_done_callback(rest)
            raise NoHelper
        if asked.exception() is not None or not asked.result():
            rest()
            raise NoHelper
        return asked.result()
