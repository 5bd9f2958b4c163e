"""Holds the server's signals back while it has no event loop to handle them.

A blocked signal stays pending, even across an exec and in a container's first process, but only if
every thread blocks it. No thread can change another's mask, so all of them block these signals for
life, except for one receiver. This module loads before all others, so it imports next to nothing.
"""

import os
import signal
import threading

STOP_SIGNALS = frozenset({signal.SIGTERM, signal.SIGINT})

SERVER_SIGNALS = STOP_SIGNALS | {signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2}
"""The launchers in packaging/release/launcher block the same ones."""


def _has_terminal() -> bool:
    try:
        os.close(os.open(os.ctermid(), os.O_RDONLY))
    except OSError:
        return False
    return True


HAS_TERMINAL = _has_terminal()
"""Whether SIGHUP means that a terminal has closed. After that, there is no way to tell."""


class _Receiver(threading.Thread):
    """Lets the kernel deliver signals. Python still runs their handlers in the main thread."""

    def __init__(self) -> None:
        super().__init__(name="signals", daemon=True)
        self._stopping = threading.Event()

    def run(self) -> None:
        self._stopping.wait()
        # The kernel's thread outlives `join`.
        signal.pthread_sigmask(signal.SIG_BLOCK, SERVER_SIGNALS)

    def stop(self) -> None:
        self._stopping.set()
        self.join()


_receiver: _Receiver | None = None


def hold() -> None:
    """Keep the server's signals pending until `release`. Call this in the main thread."""
    global _receiver
    if _receiver is not None:
        _receiver.stop()
        _receiver = None
    signal.pthread_sigmask(signal.SIG_BLOCK, SERVER_SIGNALS)
    for number in SERVER_SIGNALS:
        if signal.getsignal(number) is not signal.SIG_IGN:
            signal.signal(number, _keep_pending)


def _keep_pending(number: int, _frame: object) -> None:
    """Move a signal to the main thread. Threads older than the first `hold` receive them too."""
    signal.pthread_sigmask(signal.SIG_BLOCK, {number})
    signal.raise_signal(number)


def release() -> None:
    """Deliver all pending and future signals. Their handlers must be in place."""
    global _receiver
    signal.pthread_sigmask(signal.SIG_SETMASK, ())
    if _receiver is None:
        _receiver = _Receiver()
        _receiver.start()
    signal.pthread_sigmask(signal.SIG_BLOCK, SERVER_SIGNALS)  # Later threads inherit this.


def unblock() -> None:
    """In a child process: clear the mask that it has inherited from the server."""
    signal.pthread_sigmask(signal.SIG_SETMASK, ())


def is_stop_pending() -> bool:
    """Return whether SIGTERM or SIGINT is being held."""
    return bool(signal.sigpending() & STOP_SIGNALS)
