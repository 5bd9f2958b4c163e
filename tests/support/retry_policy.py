"""Decides which failures are never retried, because a busy machine does not explain them."""

import contextlib
import re
import traceback
from collections.abc import Iterator
from pathlib import Path

from tests.support.paths import ROOT

_TRACEBACK = "Traceback (most recent call last)"
_CRASH = "Fatal Python error"
MAX_TRACEBACK_CHARS = 6000

_PROMISES = {
    "a leak": r"leak|/test_memory\.py",
    "a lost message": (
        r"(?<!c)lose[a-z_]*_no(thing|_)|(nothing|no_message)\w*_is_lost|\blost\b|\bdoubled\b"
        r"|(messages|confirmed_[a-z]+|events_in_flight)_survive"
        r"|/text_traffic\.py|/lifecycle_walk/(walk|watcher)\.py"
    ),
}
"""Patterns for a failed assertion: its test ID, its file, its source line or its message."""


def broken_promise(text: str) -> str:
    """Return the kind of loss or leak that a test's ID or failure speaks of, or an empty string."""
    return next((kind for kind, pattern in _PROMISES.items() if re.search(pattern, text)), "")


def logged_traceback(folder: Path, since_wall: float) -> str:
    """Return the last traceback of a server that has logged to a test's folder since that time."""
    for log in (*folder.glob("*/*.log"), *folder.glob("*/*/*.log")):
        with contextlib.suppress(OSError):  # A running server may be deleting its files.
            text = log.read_text(errors="replace") if log.stat().st_mtime >= since_wall else ""
            if (start := max(text.rfind(_TRACEBACK), text.rfind(_CRASH))) >= 0:
                return f"{log}:\n{text[start:][:MAX_TRACEBACK_CHARS]}"
    return ""


def has_captured_traceback(output: str) -> bool:
    """Return whether a server that runs inside the test's process has logged a traceback."""
    return f'File "{ROOT / "hearth"}/' in output.partition(_TRACEBACK)[2]


def reason_not_to_retry(nodeid: str, failure: BaseException, server_traceback: bool) -> str:
    """Return what a failure shows if that rules out a retry, or else an empty string."""
    for error in _chain(failure):
        message, frames = str(error), traceback.extract_tb(error.__traceback__)
        place = f"{frames[-1].filename} {frames[-1].line}" if frames else ""
        if server_traceback or _TRACEBACK in message or "Traceback" in place:
            return "a server's traceback"
        if message.startswith("no event MESSAGE_CREATE"):
            return "a lost message"
        if isinstance(error, AssertionError) and not isinstance(error.__cause__, TimeoutError):
            # Later lines can quote a whole log.
            evidence = " ".join([nodeid, place, *message.splitlines()[:1]])
            if reason := broken_promise(evidence):
                return reason
    return ""


def _chain(error: BaseException) -> Iterator[BaseException]:
    """Yield an error with those that it hides: a task group or a failed cleanup can wrap one."""
    yield error
    members = error.exceptions if isinstance(error, BaseExceptionGroup) else [error.__context__]
    for member in members:
        if member is not None:
            yield from _chain(member)
