"""Makes every signal that ends a command run its cleanup, as Ctrl+C does."""

import os
import signal
import sys
import threading
from collections.abc import Generator
from contextlib import contextmanager
from types import FrameType
from typing import NoReturn

_SIGNALS = signal.SIGHUP, signal.SIGTERM, signal.SIGQUIT


@contextmanager
def interrupt_on_signals() -> Generator[None]:
    """Raise `KeyboardInterrupt` in the block on a signal, and exit with that signal afterward."""
    pid = os.getpid()
    received = 0

    def interrupt(number: int, frame: FrameType | None) -> None:
        nonlocal received
        if os.getpid() != pid:  # A forked child must not run its parent's cleanup.
            os._exit(128 + number)
        if received:  # A closed terminal sends SIGHUP twice, and the cleanup must finish.
            return
        received = number
        # Within `asyncio.run`, the handler of Ctrl+C cancels the main task.
        handler = signal.getsignal(signal.SIGINT)
        if not callable(handler):
            raise KeyboardInterrupt
        handler(signal.SIGINT, frame)

    # An ignored signal stays ignored, as under nohup.
    handled = [number for number in _SIGNALS if signal.getsignal(number) is signal.SIG_DFL]
    if threading.current_thread() is not threading.main_thread():
        handled = []
    for number in handled:
        signal.signal(number, interrupt)
    try:
        yield
    finally:
        for number in handled:
            signal.signal(number, signal.SIG_DFL)
        if received:
            _exit_with_signal(received)


def _exit_with_signal(number: int) -> NoReturn:
    if number != signal.SIGQUIT:  # Its core dump would put the keys on the disk.
        signal.raise_signal(number)
    sys.exit(128 + number)  # A container's PID 1 survives the signal.
