"""Load shedding: decides when a process is overloaded, and what it drops, delays or refuses.

A call is refused only before its operation starts, and no event is ever dropped from a session.
docs/develop/design/overload.md explains the design.
"""

import asyncio
import logging
import random
from collections import Counter, deque
from collections.abc import Callable, Generator, Hashable
from contextlib import contextmanager
from itertools import islice
from time import thread_time
from typing import Literal

from hearth.core.errors import ApiError, rate_limited
from hearth.core.operations import Operation
from hearth.core.ports.workers import Placement
from hearth.runtime.periodic import supervise

logger = logging.getLogger(__name__)

SAMPLE_INTERVAL_S = 0.25
WINDOW_SAMPLES = 7
"""Overload begins when most of this many samples are behind, so a single stall doesn't count."""

RECOVERY_SAMPLES = 12
"""It ends this many samples after that was last true."""

MAX_DELAY_S = 0.2
"""A sample is behind if a new message would wait for this much CPU time until its last delivery."""

STEPS_PER_CALL, PROBE_STEPS = 8, 4
"""The event loop iterations that a call typically spans, and those that a sample times."""

CALLS_PER_STEP = 16
"""Queued calls that start in one iteration. Deliveries and heartbeats get their turn in between."""

MAX_QUEUED = 256
BUSY_RUNNING, MAX_RUNNING = 256, 1024
"""Unfinished calls at which a sample is behind, and at which further calls are refused.

These wait for storage, a lock or a leader, which the event loop doesn't notice.
"""

PRESENCES_PER_SAMPLE, RECOVERY_PRESENCES_PER_SAMPLE = 4, 64
"""Delayed presences that are published during and after overload."""

MAX_ALLOWANCE, ALLOWANCE_PER_SAMPLE = 32, 1
"""A token bucket of typing and presence that is never shed, because so little saves nothing."""

RETRY_AFTER_S = 1.0, 4.0

_SCOPE_HEADER = "X-RateLimit-Scope"
_EXEMPT_PATHS = (
    "/console/",  # Operators must be able to intervene.
    "/interactions/",  # A retry would miss the deadline for a bot's response.
    "/voice/remote-s",  # Push-to-talk can't wait, and its long polls are no load.
)


def is_sheddable(operation: Operation) -> bool:
    """Return whether HTTP calls of an operation need admission."""
    return bool(operation.path) and not operation.path.startswith(_EXEMPT_PATHS)


def is_overload_error(error: ApiError) -> bool:
    """Return whether a call was refused because of overload."""
    return error.headers.get(_SCOPE_HEADER) == "shared"


class LoadShedder:
    """One process's admission control."""

    def __init__(self) -> None:
        self.running = 0
        """Admitted calls, except those that wait for their client's body."""
        self.forwarded = Counter[object]()
        """Those that wait for another process, by its leader key."""
        self.shed = {"typing": 0, "presence": 0, "request": 0}
        self._samples = deque[bool](maxlen=WINDOW_SAMPLES)
        self._recovery_samples = 0
        self._was_behind = False
        self._allowance = MAX_ALLOWANCE
        self._queue = deque[asyncio.Future[None]]()
        self._presences: dict[Hashable, Callable[[], None]] = {}

    @property
    def is_overloaded(self) -> bool:
        """Whether load is being shed."""
        return self._recovery_samples > 0

    def try_shed(self, kind: Literal["typing", "presence"]) -> bool:
        """Return whether to shed one update, and count it if so."""
        if not self.is_overloaded:
            return False
        if self._allowance:
            self._allowance -= 1
            return False
        self.shed[kind] += 1
        return True

    async def admit(self, operation: Operation) -> bool:
        """Wait for a call's turn. Return False to skip it, or raise a 429."""
        if operation.name == "trigger_typing_indicator" and self.try_shed("typing"):
            return False
        queued = len(self._queue)
        if queued >= MAX_QUEUED or queued + self.running >= MAX_RUNNING:
            self.report_behind()
            raise self._refuse()
        if self._recovery_samples or queued:
            loop = asyncio.get_running_loop()
            if not queued:
                loop.call_soon(self._start_calls)
            self._queue.append(turn := loop.create_future())
            await turn
        return True

    @contextmanager
    def forwarding(self, placement: Placement, aggregate_id: int) -> Generator[None]:
        """Count an admitted call against its leader, or raise a 429.

        Each of several leaders gets half of the slots that the others leave, in case it stalls.
        """
        leader = placement.leader_key(aggregate_id)
        if self.forwarded[leader] > MAX_RUNNING - self.running and len(placement.leaders()) > 1:
            raise self._refuse()
        self.forwarded[leader] += 1
        try:
            yield
        finally:
            self.forwarded[leader] -= 1
            if not self.forwarded[leader]:
                del self.forwarded[leader]

    def _refuse(self) -> ApiError:
        self.shed["request"] += 1
        # Libraries retry a 429, but not all of them a 503. Jitter spreads the retries out.
        retry_after = round(random.uniform(*RETRY_AFTER_S), 3)  # noqa: S311
        return rate_limited(retry_after, headers={_SCOPE_HEADER: "shared"})

    def _start_calls(self) -> None:
        for _ in range(min(CALLS_PER_STEP, len(self._queue))):
            if not (turn := self._queue.popleft()).done():
                turn.set_result(None)
        if self._queue:
            self.report_behind()
            asyncio.get_running_loop().call_soon(self._start_calls)

    def delay_presence(self, session: Hashable, publish: Callable[[], None]) -> None:
        """Call `publish` later, once for all of a session's changes until then."""
        self._presences[session] = publish

    def publish_presences(self, limit: int | None = None) -> None:
        """Publish delayed presences, oldest first."""
        for session in [*islice(self._presences, limit)]:
            self._presences.pop(session)()

    def report_behind(self) -> None:
        """Count the current sample as behind."""
        self._was_behind = True

    async def monitor(self, delivery_steps: Callable[[], float]) -> None:
        """Take samples until canceled. Pending deliveries need `delivery_steps` iterations."""

        async def sample() -> None:
            # CPU time measures our own backlog. Wall time would include a busy or paused machine.
            started = thread_time()
            for _ in range(PROBE_STEPS):
                await asyncio.sleep(0)
            step_s = (thread_time() - started) / PROBE_STEPS
            self.record(step_s * (STEPS_PER_CALL + delivery_steps()))

        await supervise("overload", sample, SAMPLE_INTERVAL_S, delay_s=SAMPLE_INTERVAL_S)

    def record(self, delay_s: float) -> None:
        """Add a sample, and begin or end shedding."""
        self._samples.append(
            self._was_behind or delay_s > MAX_DELAY_S or self.running >= BUSY_RUNNING
        )
        self._was_behind = False
        self._allowance = min(self._allowance + ALLOWANCE_PER_SAMPLE, MAX_ALLOWANCE)
        if sum(self._samples) > WINDOW_SAMPLES // 2:
            if not self.is_overloaded:
                logger.info("overload began delay_s=%.2f calls=%d", delay_s, self.running)
            self._recovery_samples = RECOVERY_SAMPLES
        elif self.is_overloaded:
            self._recovery_samples -= 1
            if not self.is_overloaded:
                logger.info("overload ended")
        self.publish_presences(
            PRESENCES_PER_SAMPLE if self.is_overloaded else RECOVERY_PRESENCES_PER_SAMPLE
        )
