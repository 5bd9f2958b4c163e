"""Lets a thread run callbacks on the event loop, with fewer context switches than asyncio needs."""

import asyncio
import os
from collections import deque
from collections.abc import Callable
from typing import TypeVarTuple

Args = TypeVarTuple("Args")

_MAX_CALLS_PER_STEP = 64


class LoopMailbox:
    """Replaces `call_soon_threadsafe` for a thread that reports often. Create it on the event loop.

    That method holds the GIL while it wakes the loop, which therefore blocks at once and has to be
    woken again. A write to a pipe releases the GIL first.
    """

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._calls = deque[tuple[Callable[..., object], tuple[object, ...]]]()
        self._reader, self._writer = os.pipe()
        """The pipe has one byte for each of `_calls`."""
        self._loop.add_reader(self._reader, self._run_calls)

    def post(self, callback: Callable[[*Args], object], *args: *Args) -> None:
        """Run a callback on the event loop, after all earlier ones."""
        self._calls.append((callback, args))
        os.write(self._writer, b"\0")

    def close(self) -> None:
        """Free the pipe. Call this on the event loop, once the thread has ended."""
        self._loop.remove_reader(self._reader)
        os.close(self._reader)
        os.close(self._writer)

    def _run_calls(self) -> None:
        for _ in os.read(self._reader, _MAX_CALLS_PER_STEP):
            callback, args = self._calls.popleft()
            try:
                callback(*args)
            except Exception as error:  # noqa: BLE001 - the later calls must still run
                message = "A thread's callback failed."
                self._loop.call_exception_handler({"message": message, "exception": error})
