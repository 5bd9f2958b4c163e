"""Records signs of damaged data in a file, so that a check follows them.

LMDB aborts the process that reads a bad page. The file outlasts that, and tells such a crash from
a kill or a power cut, after which a start needs no check. All processes of a server share it.
"""

import faulthandler
import os
from contextlib import suppress
from pathlib import Path

SUSPICION_FILE = "suspected-damage.log"

MAX_FILE_BYTES = 1 << 20

_descriptor: int | None = None


def record_suspicions(data: Path) -> None:
    """Send this process's crashes and reports to the data directory from now on."""
    global _descriptor  # noqa: PLW0603 - a process has one crash handler
    with suppress(OSError):  # A full disk must not prevent startup.
        previous = _descriptor
        flags = os.O_WRONLY | os.O_APPEND | os.O_CREAT
        _descriptor = os.open(data / SUSPICION_FILE, flags, 0o600)
        faulthandler.enable(_descriptor, all_threads=False)
        if previous is not None:
            os.close(previous)


def report_suspicion(reason: str) -> None:
    """Ask for a check of the stores. Any thread may call this."""
    with suppress(OSError):
        if _descriptor is not None and os.fstat(_descriptor).st_size < MAX_FILE_BYTES:
            os.write(_descriptor, f"{reason}\n".encode())


def is_suspected(data: Path) -> bool:
    """Return whether anything has been recorded since the last check."""
    try:
        return (data / SUSPICION_FILE).stat().st_size > 0
    except OSError:
        return False


def clear_suspicion(data: Path) -> None:
    """Empty the file, which other processes keep open."""
    with suppress(OSError):
        os.truncate(data / SUSPICION_FILE, 0)
