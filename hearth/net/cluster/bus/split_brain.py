"""Keeps processes on different Valkey primaries from all trusting their caches.

Each primary gives the broadcast topic its own generation. A leader uses a generation only after
every other leader has confirmed it, or given up its own. Until then, its broker counts as down.
"""

import asyncio
import secrets
from collections.abc import Callable
from contextlib import suppress

import msgspec
from msgspec import Struct

from hearth.core.errors import ApiError
from hearth.core.ports.broker import Position, Topic
from hearth.core.ports.errors import StorageUnavailableError
from hearth.net.cluster.bus.leader_bus import ClusterBus
from hearth.net.cluster.bus.publisher import OUTAGE_GRACE_S
from hearth.net.cluster.bus.records import BROADCAST, TakenOver
from hearth.net.cluster.leader_discovery import Discovery
from hearth.net.cluster.link import LeaderLink
from hearth.net.cluster.router import Router
from hearth.net.workers.connection import FrameKind

REQUEST_TIMEOUT_S = 5.0

STANDBY_TIMEOUT_S = 0.5
"""How long a leader without partitions waits for the others, which may all be dead."""


class GenerationRequest(Struct, array_like=True):
    """Asks for a topic's generation. Only a leader with partitions sets the other fields."""

    topic: Topic
    holder_id: int = 0
    map_version: int = 0
    generation: int = 0
    invalidations: int = 0
    """How many the caller has broadcast."""


async def ask_generation(
    router: Router, target: int | LeaderLink, request: GenerationRequest
) -> int:
    """Return the generation on a leader's primary, or 0 if it has none. Raises `ApiError`."""
    response = await router.request(target, FrameKind.SYNC, msgspec.msgpack.encode(request))
    return int.from_bytes(response.payload)


async def _ask(
    router: Router, link: LeaderLink, request: GenerationRequest, generation: int, timeout_s: float
) -> int | None:
    """Return `generation`, 0 if the leader has none or left, or None. Raise if it has another."""
    try:
        async with asyncio.timeout(timeout_s):
            theirs = await ask_generation(router, link, request)
    except (ApiError, TimeoutError):
        return None if router.link_for(link) else 0
    if theirs not in (0, generation):
        raise _outage(f"{link.holder.name} uses another Valkey primary. Demote one of the two.")
    return theirs


def _outage(text: str = "A leader has not confirmed the Valkey primary.") -> Exception:
    return StorageUnavailableError(text, "broker away", 1)


class _Agreement(Struct):
    generation: int
    confirmed: set[int] = set()
    is_complete: bool = False
    """Leaders that join later must ask this one."""


class LeaderPrimaryCheck:
    """Agrees on a primary with the other leaders. `on_fatal` must end the process."""

    def __init__(
        self,
        holder_id: int,
        router: Router,
        discovery: Discovery,
        bus: ClusterBus,
        on_fatal: Callable[[str], None],
    ) -> None:
        self._id, self._router, self._discovery = holder_id, router, discovery
        self._bus, self._on_fatal = bus, on_fatal
        self._agreement = _Agreement(0)
        self.reload_caches: Callable[[], None] = lambda: None
        self._used: list[int] = []
        """The generations since this leader first had partitions."""
        self._callers: dict[int, GenerationRequest] = {}
        """Each leader's last request."""

    async def verify(self, generation: int) -> None:
        """Raise `StorageUnavailableError` if another leader may trust another generation."""
        router, version = self._router, self._discovery.view.partitions.version
        if not self._used and self._id not in router.serving:
            request = GenerationRequest(BROADCAST)
            if link := next(iter(router.links.values()), None):
                await _ask(router, link, request, generation, STANDBY_TIMEOUT_S)
            return
        if generation not in self._used:
            self._used.append(generation)
        elif generation != self._used[-1]:
            # No subscriber would notice the entries that went to the other primary.
            self._on_fatal("this leader has returned to its previous Valkey primary")
        if (agreement := self._switch_to(generation)).is_complete:
            return
        ids = [*router.serving.keys() - agreement.confirmed - {self._id}]
        is_map_stale = any(
            id not in router.serving and caller.map_version > version
            for id, caller in self._callers.items()
        )
        count = self._bus.invalidations
        request = GenerationRequest(BROADCAST, self._id, version, generation, count)
        results = await asyncio.gather(
            *(_ask(router, router.links[i], request, generation, REQUEST_TIMEOUT_S) for i in ids),
            return_exceptions=True,
        )
        agreement.confirmed.update(
            id for id, each in zip(ids, results, strict=True) if isinstance(each, int)
        )
        for result in results:
            if isinstance(result, BaseException):
                raise result
        if is_map_stale or None in results or agreement is not self._agreement:
            raise _outage()
        agreement.is_complete = True
        if len(self._used) == 1:
            self.reload_caches()  # No repair covers what others published before they came here.

    def _switch_to(self, generation: int) -> _Agreement:
        if generation != self._agreement.generation:
            self._agreement = _Agreement(generation)
        return self._agreement

    async def answer(self, payload: bytes) -> bytes:
        """Return a topic's generation. That promises a leader to use no other without asking."""
        request, generation = msgspec.msgpack.decode(payload, type=GenerationRequest), 0
        with suppress(StorageUnavailableError, TimeoutError):
            async with asyncio.timeout(OUTAGE_GRACE_S):
                [(generation, _)] = await self._router.subscriber.broker.positions([request.topic])
        if request.holder_id:
            is_rejected = (
                self._switch_to(generation).is_complete and generation != request.generation
            )
            if is_rejected and request != self._callers.get(request.holder_id):
                # The caller's last changes may have gone astray, along with its checkpoints.
                self._bus.publisher.add(BROADCAST, TakenOver(0, {}, []))
            self._callers[request.holder_id] = request
        elif request.topic == BROADCAST and not self._has_agreed(generation):
            with suppress(ApiError, TimeoutError):
                await asyncio.wait_for(self._router.subscriber.sync([BROADCAST]), OUTAGE_GRACE_S)
            generation = generation if self._has_agreed(generation) else 0
        return generation.to_bytes(8)

    def _has_agreed(self, generation: int) -> bool:
        return self._agreement.is_complete and self._agreement.generation == generation


class WorkerPrimaryCheck:
    """Lets a worker use only a generation that the leaders have agreed on."""

    def __init__(self, router: Router, nearest: Callable[[], LeaderLink | None]) -> None:
        self._router, self._nearest = router, nearest
        self._confirmed = 0

    def compare(self, seen: Position) -> None:
        """Have the next check ask again if a leader has reported another generation."""
        if seen.generation != self._confirmed:
            self._confirmed = 0

    async def verify(self, generation: int) -> None:
        """Raise `StorageUnavailableError` until a leader confirms a generation."""
        if generation == self._confirmed:
            return
        links, request = [*self._router.links.values()], GenerationRequest(BROADCAST)
        for link in self._nearest(), secrets.choice(links) if links else None:
            if link and await _ask(self._router, link, request, generation, REQUEST_TIMEOUT_S):
                self._confirmed = generation
                return
        raise _outage()
