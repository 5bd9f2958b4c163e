"""The rules for renewals: when one is due, and how long to wait after a failure."""

from pathlib import Path

import msgspec
from msgspec import Struct

from hearth.core.retry import backoff_s

FAILURE_FILE = "tls/failure.json"
"""Records the last issuance attempt in the data directory, if it failed."""

MIN_RETRY_DELAY_S = 60.0
"""Delay after the first failure. It doubles with each further one."""

VALIDATION_RETRY_DELAY_S = 1200.0
"""Delay after a failed validation. Let's Encrypt allows five an hour; an attempt can use two."""

MAX_RETRY_DELAY_S = 6 * 3600.0
"""Maximum backoff, unless the CA asks for more."""

MAX_RETRY_AFTER_S = 86_400.0
"""Cap on the CA's Retry-After."""


class RenewalFailure(Struct, frozen=True):
    """The last failed try: what happened, and what the operator can do."""

    text: str
    remedy: str
    count: int
    """The number of failures in a row."""
    wall: float
    pause_s: float
    validation: bool = False
    """Whether the CA could not verify this server."""


def read_failure(data: Path) -> RenewalFailure | None:
    """Return the last failure, or None if the last try has succeeded."""
    try:
        return msgspec.json.decode((data / FAILURE_FILE).read_bytes(), type=RenewalFailure)
    except (OSError, ValueError):
        return None


def retry_delay(count: int, *, validation: bool, retry_after_s: float = 0.0) -> float:
    """Return the seconds until the next attempt, after `count` failures in a row."""
    first_s = VALIDATION_RETRY_DELAY_S if validation else MIN_RETRY_DELAY_S
    return backoff_s(count - 1, first_s, MAX_RETRY_DELAY_S, min(retry_after_s, MAX_RETRY_AFTER_S))


def renewal_time(
    begin: float, end: float, window: tuple[float, float] | None, serial: int
) -> float:
    """Return when to renew a certificate that is valid from `begin` to `end`, in Unix time.

    The random serial number chooses the moment in the CA's window, so restarts keep it.
    """
    if window is None:
        return (begin + end) / 2
    chosen = window[0] + (window[1] - window[0]) * (serial % 1000) / 1000
    return min(chosen, end - (end - begin) / 6)
