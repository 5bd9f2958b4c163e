"""Classifies the failures of outside services, and decides how long to wait before a retry.

Each client has one table from its provider's documented replies to a `FailureKind`.
"""

import math
from datetime import UTC
from email.utils import parsedate_to_datetime
from enum import StrEnum

MAX_RETRY_AFTER_S = 86_400.0
"""The longest wait that a service can ask for."""


class FailureKind(StrEnum):
    """The meaning of a failed request for the caller."""

    TEMPORARY = "temporary"
    """The same request can succeed later. Keep the work and retry."""
    ITEM = "item"
    """This item will never succeed, but others can. Report the item and continue."""
    OPERATOR = "operator"
    """Nothing succeeds until the operator acts. Keep the work and raise an alert."""


def classify_status(status: int) -> FailureKind:
    """Return the meaning of an HTTP error status that the provider's table does not list."""
    if status < 400 or status in (401, 402, 403, 405, 407, 426, 501, 505, 507, 511):
        return FailureKind.OPERATOR
    if status >= 500 or status in (408, 421, 425, 429):
        return FailureKind.TEMPORARY
    return FailureKind.ITEM


def parse_retry_after(header: str | None, wall: float) -> float:
    """Return the seconds that a Retry-After header asks for, or 0 if it is missing or invalid."""
    if header is None:
        return 0.0
    try:
        seconds = float(header)
    except ValueError:
        try:
            date = parsedate_to_datetime(header)
            seconds = date.replace(tzinfo=date.tzinfo or UTC).timestamp() - wall
        except (ValueError, OverflowError):
            return 0.0
    return min(max(seconds, 0.0), MAX_RETRY_AFTER_S) if math.isfinite(seconds) else 0.0


def backoff_s(attempt: int, first_s: float, max_s: float, retry_after_s: float = 0.0) -> float:
    """Return the wait after a failed attempt, counted from 0. It doubles up to `max_s`."""
    return max(min(first_s * 2 ** min(attempt, 32), max_s), retry_after_s)
