"""Writes queued events to sockets, a few sessions per event loop iteration."""

import asyncio
import logging
import time
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from operator import call, length_hint
from typing import cast

from hearth.net.gateway.session import MAX_WRITE_BYTES, Cohort, LazyPayload, QueuedPayload, Session
from hearth.net.gateway.websocket.codec import (
    SEQUENCE_CACHE,
    Compression,
    FrameTemplate,
    Payload,
    build_template,
    format_sequences,
)

logger = logging.getLogger(__name__)

SESSIONS_PER_STEP = 64
"""Sessions written to before yielding to the event loop.

A step takes under a millisecond. Events committed between steps are coalesced into the remaining
writes, so writes grow under load.
"""

LARGE_BACKLOG = 64
"""A session with more pending events gets an event loop iteration for itself."""

CATCH_UP_S = 0.05
"""Under overload, such sessions share a step of this length, or their backlogs would only grow."""

MAX_DELAYED_EVENTS = 32
"""Maximum events that `send_later` holds back for a session."""

MIN_WAIT_S, MAX_WAIT_S = 0.001, 0.005
"""Bounds on how long a large fan-out pauses for messages that are being stored.

The pause gives the GIL to the log's writer, and lets those messages join the remaining writes. A
write costs about the same for one event as for several.
"""

WAIT_PER_WRITE_S = 0.000_005
"""Wait budget earned per write. It bounds the delay that a slow disk can cause."""

_call = cast("Callable[[Callable[[bytes], None], bytes], None]", call)


class WritePump:
    """A FIFO queue of sessions with pending events.

    `is_storing` returns whether log appends are pending. Call `wake` once they are stored.
    `expedite` asks the log to flush because a fan-out is waiting.
    """

    def __init__(
        self,
        invalidate: Callable[[Session], None],
        is_storing: Callable[[], bool],
        expedite: Callable[[], None],
    ) -> None:
        self.dirty: deque[Session] = deque()
        """Sessions to write to. After appending one, set its `dirty`, and call `wake` later."""
        self._invalidate = invalidate
        """Tells a session to re-identify."""
        self._is_storing, self._expedite = is_storing, expedite
        self.flush: Callable[[Session], None] = self.write_now
        """Writes a session's events as early as possible."""
        self.is_overloaded: Callable[[], bool] = lambda: False
        self._begin_round: Callable[[], None] = self._step_or_wait
        self._pumping = False
        self._max_delayed = MAX_DELAYED_EVENTS
        self._rounds = 0
        """Counts rounds. A round ends when sessions have left `dirty` and are written to."""
        self._budget_s = MAX_WAIT_S
        self._waiting: tuple[asyncio.TimerHandle, float] | None = None
        """The timer of the current wait, and when the wait began."""
        self._last_template: tuple[list[QueuedPayload], Compression | None, FrameTemplate] = (
            [],
            None,
            [],
        )
        """The most recent frame template, with its events and encoding."""

    def send(self, session: Session, event: Payload | LazyPayload) -> None:
        """Append an event to one session."""
        session.push(event)
        if not session.dirty:
            session.dirty = True
            self.dirty.append(session)
            self.wake()

    def send_later(self, session: Session, event: Payload) -> None:
        """Append an event that can wait for the session's next write or heartbeat."""
        if session.unsent < self._max_delayed:
            session.push(event)
        else:
            self.send(session, event)

    def send_to_users(self, cohort: Cohort, event: Payload) -> None:
        """Append an event to the users of a cohort. Call `wake` later."""
        for events in cohort.queues or cohort.build_queues():
            events.append(event)
        # An earlier event in this round has already marked them all dirty.
        if cohort.dirty_round != self._rounds:
            cohort.dirty_round, dirty = self._rounds, self.dirty
            for session in cohort.sessions:
                if not session.dirty and session.is_user:
                    session.dirty = True
                    dirty.append(session)

    def write_now(self, session: Session, last: int | None = None) -> None:
        """Write a session's events up to the number `last`. A long backlog takes further rounds."""
        if session.flush(last):
            self.mark_dirty(session)

    def wake(self) -> None:
        """Write in the next event loop iteration, if a session waits."""
        if self._pumping:
            if self._waiting is not None and not self._is_storing():
                self._end_wait()
        elif self.dirty:
            self._pumping = True
            asyncio.get_running_loop().call_soon(self._begin_round)

    # Writing behind a cluster's session journal

    def defer_to(self, on_dirty: Callable[[], None], flush: Callable[[Session], None]) -> None:
        """Stop writing. After `on_dirty`, the caller must use `take_dirty` and `write_run`."""
        self._begin_round, self.flush = on_dirty, flush
        self._max_delayed = 0  # The journal must see every event in its own round.

    def mark_dirty(self, session: Session) -> None:
        """Include a session in the next round."""
        if not session.dirty:
            session.dirty = True
            self.dirty.append(session)
            self.wake()

    def take_dirty(self) -> list[Session]:
        """End the round, and return its sessions."""
        sessions = [*self.dirty]
        self.dirty.clear()
        self._pumping, self._rounds = False, self._rounds + 1
        for session in sessions:
            session.dirty = False
        return sessions

    def write_run(
        self, events: Sequence[QueuedPayload], recipients: Iterable[tuple[Session, int]]
    ) -> None:
        """Write to each session up to a number, at which its copy of `events` ends."""
        templates: dict[Compression, FrameTemplate | None] = {}
        sessions: list[Session] = []
        writes: list[Callable[[bytes], None]] = []
        frames: list[list[bytes]] = []
        for session, last in recipients:
            write, sent, coding = session.write, session.sent, session.coding
            if write is None:
                continue
            if coding not in templates:
                templates[coding] = build_template(events, coding, MAX_WRITE_BYTES)
            if (template := templates[coding]) is None or sent + len(events) != last:
                try:
                    self.write_now(session, last)
                except Exception:  # noqa: BLE001 - it is logged
                    self._fail(session)
                continue
            session.sent, is_cached = last, last <= len(SEQUENCE_CACHE)
            template[1::2] = (
                SEQUENCE_CACHE[sent:last] if is_cached else format_sequences(sent, last)
            )
            frames.append(template.copy())
            writes.append(write)
            sessions.append(session)
        self._write(sessions, writes, frames)

    # Writing directly

    def _step_or_wait(self) -> None:
        is_large = len(self.dirty) > SESSIONS_PER_STEP
        if is_large and self._budget_s >= MIN_WAIT_S and self._is_storing():
            timer = asyncio.get_running_loop().call_later(self._budget_s, self._end_wait)
            self._waiting = timer, time.monotonic()
            self._expedite()
        else:
            self._step()

    def _end_wait(self) -> None:
        assert self._waiting is not None
        (timer, started_at), self._waiting = self._waiting, None
        timer.cancel()
        self._budget_s = max(self._budget_s - (time.monotonic() - started_at), 0.0)
        asyncio.get_running_loop().call_soon(self._step)

    def _step(self) -> None:
        """Build the frames for a batch of sessions, then write them all.

        Alternating between Python and the kernel would thrash the CPU caches.
        """
        self._pumping = False
        before, started_at = len(self.dirty), time.monotonic()
        pop_session = self.dirty.popleft
        shared, coding, template = self._last_template
        count, known = len(shared), len(SEQUENCE_CACHE)
        sessions: list[Session] = []
        writes: list[Callable[[bytes], None]] = []
        frames: list[list[bytes]] = []
        for _ in range(min(SESSIONS_PER_STEP, before)):
            session = pop_session()
            session.dirty = False
            write, sent = session.write, session.sent
            if write is None:
                continue
            pending = session.events[sent - session.base :]
            if pending != shared or session.coding is not coding:
                new_template = build_template(pending, session.coding, MAX_WRITE_BYTES)
                if new_template is None:
                    self._write(sessions, writes, frames)
                    if self._write_alone(session) or (
                        self.is_overloaded() and time.monotonic() - started_at < CATCH_UP_S
                    ):
                        continue
                    break
                shared, coding, template = self._last_template = (
                    pending,
                    session.coding,
                    new_template,
                )
                count = len(shared)
            session.sent = last = sent + count
            template[1::2] = (
                SEQUENCE_CACHE[sent:last] if last <= known else format_sequences(sent, last)
            )
            frames.append(template.copy())
            writes.append(write)
            sessions.append(session)
        self._write(sessions, writes, frames)
        earned_s = max(before - len(self.dirty), 0) * WAIT_PER_WRITE_S
        self._budget_s = min(self._budget_s + earned_s, MAX_WAIT_S)
        self.wake()

    def _write(
        self,
        sessions: list[Session],
        writes: list[Callable[[bytes], None]],
        frames: list[list[bytes]],
    ) -> None:
        """Write each session's frames, and empty the three lists.

        Pieces are joined just before their write. All writes then use the same memory, which stays
        in the CPU's cache.
        """
        self._rounds += 1
        remaining = iter(writes)
        calls = map(_call, remaining, map(b"".join, frames))
        while length_hint(remaining):
            try:
                list(calls)
            except Exception:  # noqa: BLE001 - it is logged
                self._fail(sessions[-1 - length_hint(remaining)])
        del sessions[:], writes[:], frames[:]

    def _write_alone(self, session: Session) -> bool:
        """Write the events of one session; return whether this step has time for additional
        ones.
        """
        is_small = session.unsent <= LARGE_BACKLOG
        try:
            self.write_now(session)
        except Exception:  # noqa: BLE001 - it is logged
            self._fail(session)
        return is_small

    def _fail(self, session: Session) -> None:
        # An event that cannot be encoded would fail forever, and must not block other sessions.
        logger.exception("session failed session=%s", session.id)
        self._invalidate(session)
