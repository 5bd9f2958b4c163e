"""Holds the server's signals back while it has no event loop to handle them.

A blocked signal stays pending, even across an exec and in a container's first process. This module
loads before all others, so it must import next to nothing.
"""

import os
import signal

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


def hold() -> None:
    """Keep the server's signals pending until `release`. Call this in the main thread."""
    signal.pthread_sigmask(signal.SIG_BLOCK, SERVER_SIGNALS)
    for number in SERVER_SIGNALS:
        if signal.getsignal(number) is not signal.SIG_IGN:
            signal.signal(number, _keep_pending)


def _keep_pending(number: int, _frame: object) -> None:
    """Move a signal to the main thread. Threads that began before `hold` still receive signals."""
    signal.pthread_sigmask(signal.SIG_BLOCK, {number})
    signal.raise_signal(number)


def release() -> None:
    """Deliver all pending and future signals. Their handlers must be in place."""
    signal.pthread_sigmask(signal.SIG_SETMASK, ())


def is_stop_pending() -> bool:
    """Return whether SIGTERM or SIGINT is being held."""
    return bool(signal.sigpending() & STOP_SIGNALS)
