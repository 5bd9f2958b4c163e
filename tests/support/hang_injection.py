"""Lets a test block a server's event loop with a signal, while its other threads keep running."""

import signal
import time

SIGNAL = signal.SIGVTALRM
"""Hearth must not use this signal itself."""


def arm() -> None:
    """Block the main thread for an hour when the signal arrives."""
    signal.signal(SIGNAL, lambda *_: time.sleep(3600))
