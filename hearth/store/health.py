"""Decides when database failures should alert the operator."""

import time
from collections.abc import Callable

from hearth.core.ports.errors import (
    DamagedMetadataError,
    StorageError,
    StorageOpenError,
    StorageUnavailableError,
    StorageUnreachableError,
)
from hearth.core.retry import FailureKind
from hearth.core.service_health import OUTAGE_THRESHOLD_S

RECOVERY_S = 90.0
"""A rejection counts as fixed after this long without recurring, whatever else succeeds."""


def classify(error: BaseException) -> FailureKind:
    """Return what a store's error means."""
    if isinstance(error, StorageUnavailableError | StorageUnreachableError):
        return error.failure
    return (
        FailureKind.OPERATOR
        if isinstance(error, StorageError | StorageOpenError)
        else FailureKind.ITEM
    )


class StoreHealth:
    """Tracks recent request outcomes for one database. Thread-safe.

    Unlike `ServiceHealth`, one success does not clear an alert, because a rejection may affect a
    single table. A run of failures keeps the first message, so the alert stays stable.
    """

    def __init__(self, now: Callable[[], float] = time.monotonic) -> None:
        self._now = now
        self._outage: tuple[float, str] | None = None
        """When requests began to fail, and why. A success ends it."""
        self._failed_at = 0.0
        self._rejection: tuple[float, str] | None = None
        """When a request last failed for a reason that the operator must fix, and why."""

    def succeeded(self) -> None:
        """Record a successful request."""
        self._outage = None

    def failed(self, error: BaseException) -> None:
        """Record a failed request."""
        failure, now = classify(error), self._now()
        # Damage leads to a check, which raises its own alert.
        if failure is FailureKind.ITEM or isinstance(error, DamagedMetadataError):
            return
        self._failed_at = now
        if failure is FailureKind.OPERATOR:
            self._rejection = now, self._active_rejection(now) or str(error)
        if self._outage is None:
            self._outage = now, str(error)

    def problem(self) -> str | None:
        """Return the current alert message, if any."""
        outage = self._outage
        if rejection := self._active_rejection(self._now()):
            return rejection
        # A single failure on an idle server is not an outage.
        return outage[1] if outage and self._failed_at - outage[0] >= OUTAGE_THRESHOLD_S else None

    def _active_rejection(self, now: float) -> str | None:
        outage, rejection = self._outage, self._rejection
        if rejection is None:
            return None
        still_failing = outage is not None and outage[0] <= rejection[0]
        return rejection[1] if still_failing or now - rejection[0] < RECOVERY_S else None
