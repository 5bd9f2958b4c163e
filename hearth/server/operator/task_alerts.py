"""Alerts the operators to periodic tasks that keep failing."""

import secrets
import socket

from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.runtime.periodic import list_failing_tasks, supervise
from hearth.runtime.runtime import Runtime
from hearth.runtime.state.alerts import TASK_ALERT, TASK_REPORT_TTL_S

REPORT_INTERVAL_S = TASK_REPORT_TTL_S / 6

_REMEDY = (
    "Hearth keeps retrying. Search the log for `job failed` and `job delayed`, and fix the cause."
    " If it is unclear, restart Hearth, install any update, and report the error as a bug."
)


class TaskReporter:
    """Tells the coordinator which tasks are failing in one process."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._id = secrets.token_hex(8)
        self._has_reported = False

    async def run(self) -> None:
        """Report until canceled."""
        await supervise(
            "task-alerts",
            lambda: self.report(list_failing_tasks()),
            REPORT_INTERVAL_S,
            delay_s=REPORT_INTERVAL_S,
        )

    async def report(self, names: list[str]) -> None:
        """Renew this process's report, or withdraw it if there are no names."""
        runtime = self._runtime
        if names:
            text = f"Background tasks keep failing on {socket.gethostname()}: {', '.join(names)}."
            await raise_alert(runtime, TASK_ALERT, text, _REMEDY, node=self._id)
        elif self._has_reported or any(
            alert.key == TASK_ALERT for alert in runtime.alerts.active()
        ):
            # In the coordinator, this also drops the reports of processes that have ended.
            await clear_alert(runtime, TASK_ALERT, node=self._id)
        self._has_reported = bool(names)
