"""Reports about direct messages. No guild's moderators are responsible, so operators decide."""

from hearth.actions.moderation.reports import apply_report_decision
from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.core.ids import MAX_ID
from hearth.core.moderation.events import CasesUpdate
from hearth.core.moderation.reports.models import Report, ReportDecision
from hearth.core.operations import operation
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import SystemScope

ALERT_KEY = "direct-reports"

PAGE_SIZE = 200


@operation()
async def announce_direct_reports(scope: SystemScope) -> None:
    """Alert the operators that a report about a direct message is waiting."""
    await update_report_alert(scope.runtime)


async def decide_dm_report(runtime: Runtime, report: Report, decision: ReportDecision) -> None:
    """Close a report and all others about the same message, and notify their reporters."""
    decided = await apply_report_decision(runtime, report, decision, None)
    reporter_ids = filter(None, (report.reporter_id for report in decided))
    await runtime.write(decided, events=[*map(CasesUpdate, reporter_ids)])
    await update_report_alert(runtime)


async def update_report_alert(runtime: Runtime) -> None:
    """Make the alert match the queue.

    This also runs as a job, because a crash or a deleted reporter can leave the alert outdated.
    """
    if count := await _count_open(runtime):
        text = f"Reports about direct messages are waiting for review: {count}."
        await raise_alert(runtime, ALERT_KEY, text, "Open Reports and appeals in the console.")
    else:
        await clear_alert(runtime, ALERT_KEY)


async def _count_open(runtime: Runtime) -> int:
    """Leave out reports about operators, because the alert would tip them off."""
    operator_ids = {operator.id for operator in await runtime.metadata.operators()}
    count, before = 0, MAX_ID
    while page := await runtime.metadata.list_reports(None, PAGE_SIZE, before, decided=False):
        count += sum(report.user_id not in operator_ids for report in page)
        before = page[-1].id
    return count
