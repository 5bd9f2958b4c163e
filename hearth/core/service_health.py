"""Decides when the failures of an outside service become an alert, and when the alert ends."""

import math
from collections.abc import Callable

from hearth.core.operator.models import AlertText
from hearth.core.retry import FailureKind

OUTAGE_THRESHOLD_S = 300.0
"""Time after which uninterrupted temporary failures raise an alert."""

REPORT_INTERVAL_S = 60.0
"""Interval at which an unchanged state is reported again. Other processes share the alert."""

AlertReporter = Callable[[AlertText | None], None]
"""Raises an alert, or clears it for None."""


class ServiceHealth:
    """The recent results of one kind of request."""

    def __init__(self) -> None:
        self._report: AlertReporter = lambda _: None
        self._problem: AlertText | None = None
        self._failing_since = math.inf
        self._reported_at = -math.inf

    def connect(self, report: AlertReporter) -> None:
        """Send the alerts to `report`, beginning with the current state if it is known."""
        self._report = report
        if math.isfinite(self._reported_at):
            report(self._problem)

    def record_success(self, now: float) -> None:
        """Record a success, which clears the alert."""
        self._failing_since = math.inf
        self._update(None, now)

    def record_failure(self, kind: FailureKind, problem: AlertText, now: float) -> None:
        if kind is FailureKind.ITEM:
            return
        self._failing_since = min(self._failing_since, now)
        if kind is FailureKind.OPERATOR or now - self._failing_since >= OUTAGE_THRESHOLD_S:
            self._update(problem if self._is_new(kind, problem) else self._problem, now)

    def _is_new(self, kind: FailureKind, problem: AlertText) -> bool:
        """Return whether the cause has changed. Each new text shows a hidden alert again."""
        current = self._problem
        if current is None or current.remedy != problem.remedy:
            return True
        return kind is FailureKind.OPERATOR and _wording(current) != _wording(problem)

    def _update(self, problem: AlertText | None, now: float) -> None:
        if problem != self._problem or now - self._reported_at >= REPORT_INTERVAL_S:
            self._problem, self._reported_at = problem, now
            self._report(problem)


def _wording(problem: AlertText) -> list[str]:
    """Return the words of a problem, without request IDs and times."""
    return [word for word in problem.text.split() if not any(map(str.isdigit, word))]
