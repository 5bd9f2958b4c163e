"""Records signs of damaged data in a file, so that a check follows them.

LMDB aborts the process that reads a bad page. The file outlasts that, and tells such a crash from
a kill or a power cut, after which a start needs no check. All processes of a server share it.
"""

import faulthandler
import logging
import os
import time
from collections.abc import Generator
from contextlib import contextmanager, suppress
from pathlib import Path

import lmdb

from hearth.core.ports.errors import StorageOpenError

SUSPICION_FILE = "suspected-damage.log"

MAX_FILE_BYTES = 1 << 20

DAMAGE_ERRORS = (
    lmdb.CorruptedError,
    lmdb.PageNotFoundError,
    lmdb.InvalidError,
    lmdb.VersionMismatchError,
    lmdb.IncompatibleError,
    lmdb.CursorFullError,
    lmdb.BadTxnError,
)
"""LMDB raises these for a bad page, if it doesn't abort."""

_APPEND = os.O_WRONLY | os.O_APPEND | os.O_CREAT

_descriptor: int | None = None


class _ErrorWatcher(logging.Handler):
    """Notices LMDB's errors. Any read can raise one, and the log is where they all end up."""

    def emit(self, record: logging.LogRecord) -> None:
        error = record.exc_info[1] if record.exc_info else None
        if isinstance(error, DAMAGE_ERRORS):
            report_suspicion(str(error))


_watcher = _ErrorWatcher()


def record_suspicions(data: Path) -> None:
    """Send this process's crashes and reports to the data directory from now on."""
    global _descriptor
    logging.getLogger().addHandler(_watcher)
    with suppress(OSError):  # A full disk must not prevent startup.
        previous = _descriptor
        _descriptor = os.open(data / SUSPICION_FILE, _APPEND, 0o600)
        faulthandler.enable(_descriptor, all_threads=False)
        if previous is not None:
            os.close(previous)


@contextmanager
def watch_for_damage(data: Path) -> Generator[None]:
    """Call `record_suspicions`, and also record an error of LMDB that ends the block."""
    record_suspicions(data)
    try:
        yield
    except DAMAGE_ERRORS as error:
        report_suspicion(str(error))
        raise StorageOpenError(
            f"The message log is damaged: {error}. Start again, or run `hearth admin repair`."
        ) from error


def report_suspicion(reason: str) -> None:
    """Ask for a check of the stores. Any thread may call this."""
    with suppress(OSError):
        if _descriptor is not None and os.fstat(_descriptor).st_size < MAX_FILE_BYTES:
            os.write(_descriptor, f"{reason}\n".encode())


def request_check(data: Path, reason: str) -> None:
    """Like `report_suspicion`, from a process that isn't part of the server."""
    with suppress(OSError), open(os.open(data / SUSPICION_FILE, _APPEND, 0o600), "w") as file:
        file.write(f"{reason}\n")


def read_suspicion(data: Path) -> str:
    """Return the first reports, such as the stack of a crash."""
    with suppress(OSError), (data / SUSPICION_FILE).open(errors="replace") as file:
        return file.read(1000).strip()
    return ""


def read_check_time(data: Path) -> float:
    """Return the Unix time of the last check, if nothing is suspected."""
    try:
        return (data / SUSPICION_FILE).stat().st_mtime
    except OSError:
        record_suspicions(data)  # Somebody has deleted the file.
        return time.time()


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
        os.utime(data / SUSPICION_FILE)
