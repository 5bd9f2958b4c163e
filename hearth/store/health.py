"""Decides when the failures of a database need the operator."""

import time
from collections.abc import Callable

from hearth.core.ports.failures import StorageAway, StorageFull, Unreachable, Unusable
from hearth.core.retry import Failure
from hearth.core.service_health import OUTAGE_S

RECOVERY_S = 90.0
"""How long a refusal must stay away to count as fixed. Other statements can succeed meanwhile."""


def classify(error: BaseException) -> Failure:
    """Return what a store's error means."""
    if isinstance(error, StorageAway | Unreachable):
        return error.failure
    return Failure.OPERATOR if isinstance(error, StorageFull | Unusable) else Failure.ITEM


class StoreHealth:
    """The recent outcomes of requests to one database. Any thread may use it.

    Unlike with `ServiceHealth`, one success ends no alert: a refusal can concern a single table.
    A series of failures keeps the text of the first one, so that its alert does not change.
    """

    def __init__(self, now: Callable[[], float] = time.monotonic) -> None:
        self._now = now
        self._outage: tuple[float, str] | None = None
        """When requests began to fail, and why. A success ends it."""
        self._failed_at = 0.0
        self._refusal: tuple[float, str] | None = None
        """When a request last failed for a reason that the operator must fix, and why."""

    def succeeded(self) -> None:
        """Record a successful request."""
        self._outage = None

    def failed(self, error: BaseException) -> None:
        """Record a failed request."""
        failure, now = classify(error), self._now()
        if failure is Failure.ITEM:
            return
        self._failed_at = now
        if failure is Failure.OPERATOR:
            self._refusal = now, self._refused(now) or str(error)
        if self._outage is None:
            self._outage = now, str(error)

    def problem(self) -> str | None:
        """Return the text of the alert that is due, if there is one."""
        outage = self._outage
        if refusal := self._refused(self._now()):
            return refusal
        # One failure on an idle server proves no outage.
        return outage[1] if outage and self._failed_at - outage[0] >= OUTAGE_S else None

    def _refused(self, now: float) -> str | None:
        outage, refusal = self._outage, self._refusal
        if refusal is None:
            return None
        still_failing = outage is not None and outage[0] <= refusal[0]
        return refusal[1] if still_failing or now - refusal[0] < RECOVERY_S else None
