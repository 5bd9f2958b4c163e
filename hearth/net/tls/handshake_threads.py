"""Runs a crowd's TLS handshakes on other cores. OpenSSL releases the GIL while it computes.

A thread never waits for a client. It takes one step with the data that has arrived, and the event
loop waits for more.
"""

import asyncio
import os
import ssl
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from time import monotonic
from typing import Literal

CROWD_HANDSHAKES, CROWD_WINDOW_S = 50, 0.5
"""More handshakes in this time are a crowd. Fewer aren't worth the switches between threads."""

MAX_STARTING = 16
"""Handshakes whose first step is unfinished. The others wait where they can still be reordered."""

_MAX_UNREAD_BYTES = 1 << 18

_executor = ThreadPoolExecutor(2, "tls")
"""Two threads finish more handshakes than the event loop can serve."""

_Outcome = Literal["finished", "failed", "wants_read", "wants_write"]


def _count_cores() -> int:
    if sys.platform == "linux":
        return len(os.sched_getaffinity(0))
    return os.cpu_count() or 1


class HandshakeThreads:
    """One listener's use of the threads. `on_started` is called after each first step."""

    def __init__(self, on_started: Callable[[], None]) -> None:
        self._on_started = on_started
        self._starting = 0
        self._window_began_at = monotonic()
        self._window_count = 0
        self._follows_crowd = False

    @property
    def is_full(self) -> bool:
        """Whether further handshakes should wait."""
        return self._starting >= MAX_STARTING

    def admit(self) -> bool:
        """Count a handshake, and return whether it should use the threads."""
        now = monotonic()
        age_s = now - self._window_began_at
        if age_s > CROWD_WINDOW_S:
            self._follows_crowd = self._window_count / age_s > CROWD_HANDSHAKES / CROWD_WINDOW_S
            self._window_began_at = now
            self._window_count = 0
        self._window_count += 1
        is_crowd = self._follows_crowd or self._window_count > CROWD_HANDSHAKES
        return is_crowd and _count_cores() > 1

    async def shake_hands(self, sock: ssl.SSLSocket) -> None:
        """Finish a handshake, or raise OSError. Failure and cancellation close the socket."""
        handshake = _Handshake(sock, self._note_started)
        self._starting += 1
        try:
            if not await handshake.result:
                raise ConnectionAbortedError("The TLS handshake failed.")
        except BaseException:
            handshake.abort()
            raise

    def _note_started(self) -> None:
        self._starting -= 1
        self._on_started()


class _Handshake:
    """Passes a non-blocking socket back and forth between the event loop and a thread."""

    def __init__(self, sock: ssl.SSLSocket, on_started: Callable[[], None]) -> None:
        self._loop = asyncio.get_running_loop()
        self._socket = sock
        self._on_started: Callable[[], None] | None = on_started
        self._stop_polling: Callable[[int], object] | None = None
        self.result: asyncio.Future[bool] = self._loop.create_future()
        self._step = _executor.submit(self._run_step)

    def abort(self) -> None:
        """Close the socket, but not under a thread: another connection could get its descriptor."""
        self._end_wait()
        self._step.add_done_callback(self._close)

    def _close(self, _: object) -> None:
        with suppress(OSError):  # A reset would hide the alert that explains a failure.
            os.read(self._socket.fileno(), _MAX_UNREAD_BYTES)
        self._socket.close()

    def _end_wait(self) -> None:
        if self._stop_polling is not None:
            self._stop_polling(self._socket.fileno())
            self._stop_polling = None

    def _begin_step(self) -> None:
        self._end_wait()
        self._step = _executor.submit(self._run_step)

    def _run_step(self) -> None:
        outcome: _Outcome = "finished"
        try:
            self._socket.do_handshake()
        except ssl.SSLWantReadError:
            outcome = "wants_read"
        except ssl.SSLWantWriteError:
            outcome = "wants_write"
        except OSError:
            outcome = "failed"
        self._loop.call_soon_threadsafe(self._end_step, outcome)

    def _end_step(self, outcome: _Outcome) -> None:
        # Later steps don't count, or clients that send byte by byte could fill all places.
        if self._on_started is not None:
            self._on_started()
            self._on_started = None
        if self.result.cancelled():
            return
        if outcome == "wants_read":
            self._loop.add_reader(self._socket.fileno(), self._begin_step)
            self._stop_polling = self._loop.remove_reader
        elif outcome == "wants_write":
            self._loop.add_writer(self._socket.fileno(), self._begin_step)
            self._stop_polling = self._loop.remove_writer
        else:
            self.result.set_result(outcome == "finished")
