"""Writes pending events, to a few sessions in each step of the event loop."""

import asyncio
import logging
import time
from collections import deque
from collections.abc import Callable
from operator import call, length_hint
from typing import cast

from hearth.net.gateway.codec import NUMBERS, Coding, Payload, Stencil, numbers, stencil_of
from hearth.net.gateway.session import PIECE_BYTES, Cohort, Deferred, Queued, Session

logger = logging.getLogger(__name__)

SESSIONS_PER_STEP = 64
"""Sessions that are written to before the event loop gets its turn.

A step takes less than a millisecond. Events that are committed between two steps join the writes
of the sessions that still wait. Under load, this makes the writes larger.
"""

MANY_EVENTS = 64
"""A session with more pending events gets a step of the event loop for itself."""

SHORTEST_WAIT_S, LONGEST_WAIT_S = 0.001, 0.005
"""Limits of one wait of a large fan-out for messages that are being stored, in seconds.

The log's writer gets the interpreter meanwhile, and the events of these messages join the remaining
writes. A write takes nearly the same time for one event as for several.
"""

WAIT_PER_WRITE_S = 0.000_005
"""Seconds of waiting that each write earns. This limits the delay that a slow disk can cause."""

_call = cast("Callable[[Callable[[bytes], None], bytes], None]", call)


class Pump:
    """The sessions with pending events, in the order in which they got the first one.

    `is_storing` returns whether messages wait for the log. Call `wake` once they are stored.
    `hurry` tells the log that a fan-out waits for it.
    """

    def __init__(
        self,
        invalidate: Callable[[Session], None],
        is_storing: Callable[[], bool],
        hurry: Callable[[], None],
    ) -> None:
        self.dirty: deque[Session] = deque()
        """Sessions to write to. After appending one, set its `dirty`, and call `wake` later."""
        self._invalidate = invalidate
        """Tells a session to identify again."""
        self._is_storing, self._hurry = is_storing, hurry
        self._pumping = False
        self._rounds = 0
        """Counts rounds. A round ends when sessions have left `dirty` and are written to."""
        self._budget_s = LONGEST_WAIT_S
        self._waiting: tuple[asyncio.TimerHandle, float] | None = None
        """The timer of the present wait, and when the wait began."""
        self._cut: tuple[list[Queued], Coding | None, Stencil] = [], None, []
        """The events and the encoding of the newest stencil, and that stencil."""

    def tell(self, session: Session, event: Payload | Deferred) -> None:
        """Append an event to one session."""
        session.push(event)
        if not session.dirty:
            session.dirty = True
            self.dirty.append(session)
            self.wake()

    def tell_people(self, cohort: Cohort, event: Payload) -> None:
        """Append an event to the people of a cohort. Call `wake` later."""
        for events in cohort.queues or cohort.find_queues():
            events.append(event)
        # After another event in the same round, all of them wait already.
        if cohort.told_at != self._rounds:
            cohort.told_at, dirty = self._rounds, self.dirty
            for session in cohort.sessions:
                if not session.dirty and session.wants_all:
                    session.dirty = True
                    dirty.append(session)

    def wake(self) -> None:
        """Write in the next step of the event loop, if a session waits."""
        if self._pumping:
            if self._waiting is not None and not self._is_storing():
                self._end_wait()
        elif self.dirty:
            self._pumping = True
            asyncio.get_running_loop().call_soon(self._step_or_wait)

    def _step_or_wait(self) -> None:
        is_large = len(self.dirty) > SESSIONS_PER_STEP
        if is_large and self._budget_s >= SHORTEST_WAIT_S and self._is_storing():
            timer = asyncio.get_running_loop().call_later(self._budget_s, self._end_wait)
            self._waiting = timer, time.monotonic()
            self._hurry()
        else:
            self._step()

    def _end_wait(self) -> None:
        assert self._waiting is not None
        (timer, began), self._waiting = self._waiting, None
        timer.cancel()
        self._budget_s = max(self._budget_s - (time.monotonic() - began), 0.0)
        asyncio.get_running_loop().call_soon(self._step)

    def _step(self) -> None:
        """Collect the pieces of some sessions' frames, then write them all.

        Python and the kernel push each other out of the processor's caches if they alternate.
        """
        self._pumping = False
        before = len(self.dirty)
        take = self.dirty.popleft
        shared, coding, stencil = self._cut
        count, known = len(shared), len(NUMBERS)
        sessions: list[Session] = []
        writes: list[Callable[[bytes], None]] = []
        frames: list[list[bytes]] = []
        for _ in range(min(SESSIONS_PER_STEP, before)):
            session = take()
            session.dirty = False
            write, sent = session.write, session.sent
            if write is None:
                continue
            pending = session.events[sent - session.base :]
            if pending != shared or session.coding is not coding:
                made = stencil_of(pending, session.coding, PIECE_BYTES)
                if made is None:
                    self._write(sessions, writes, frames)
                    if self._write_alone(session):
                        continue
                    break
                shared, coding, stencil = self._cut = pending, session.coding, made
                count = len(shared)
            session.sent = last = sent + count
            stencil[1::2] = NUMBERS[sent:last] if last <= known else numbers(sent, last)
            frames.append(stencil.copy())
            writes.append(write)
            sessions.append(session)
        self._write(sessions, writes, frames)
        earned_s = max(before - len(self.dirty), 0) * WAIT_PER_WRITE_S
        self._budget_s = min(self._budget_s + earned_s, LONGEST_WAIT_S)
        self.wake()

    def _write(
        self,
        sessions: list[Session],
        writes: list[Callable[[bytes], None]],
        frames: list[list[bytes]],
    ) -> None:
        """Write each session's frames, and empty the three lists.

        Pieces are joined just before their write. All writes then use the same memory, which stays
        in the processor's cache.
        """
        self._rounds += 1
        left = iter(writes)
        calls = map(_call, left, map(b"".join, frames))
        while length_hint(left):
            try:
                list(calls)
            except Exception:  # noqa: BLE001 - it is logged
                self._fail(sessions[-1 - length_hint(left)])
        del sessions[:], writes[:], frames[:]

    def _write_alone(self, session: Session) -> bool:
        """Write the events of one session; return whether this step has time for further ones."""
        few = session.unsent <= MANY_EVENTS
        try:
            session.pump()
        except Exception:  # noqa: BLE001 - it is logged
            self._fail(session)
        return few

    def _fail(self, session: Session) -> None:
        # An event that cannot be encoded fails at every try, and must not stop the others.
        logger.exception("session failed session=%s", session.id)
        self._invalidate(session)
