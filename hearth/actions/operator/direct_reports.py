"""Reports about direct messages. No guild's moderators are responsible, so operators decide."""

from hearth.actions.moderation.reports import decided_reports
from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.core.events.automod import CasesUpdate
from hearth.core.ids import MAX_ID
from hearth.core.models.reports import Report, ReportDecision
from hearth.core.operations import operation
from hearth.world.scopes import AsServer
from hearth.world.world import World

ALERT_KEY = "direct-reports"

PAGE_SIZE = 200


@operation(name="announce_direct_reports")
async def announce_direct_reports(here: AsServer) -> None:
    """Alert the operators that a report about a direct message is waiting."""
    await _update_alert(here.world)


async def decide_direct_report(world: World, report: Report, decision: ReportDecision) -> None:
    """Close a report and all others about the same message, and notify their reporters."""
    decided = await decided_reports(world, report, decision, None)
    await world.write(decided)
    for reporter_id in filter(None, (report.reporter_id for report in decided)):
        world.publish(world.user_home(reporter_id), tell=[CasesUpdate(reporter_id)])
    await _update_alert(world)


async def _update_alert(world: World) -> None:
    if count := await _count_open(world):
        text = f"Reports about direct messages are waiting for review: {count}."
        await raise_alert(world, ALERT_KEY, text, "Open Reports and appeals in the console.")
    else:
        await clear_alert(world, ALERT_KEY)


async def _count_open(world: World) -> int:
    """Leave out reports about operators, because the alert would tip them off."""
    operator_ids = {operator.id for operator in await world.directory.operators()}
    count, before = 0, MAX_ID
    while page := await world.directory.reports(None, PAGE_SIZE, before, decided=False):
        count += sum(report.user_id not in operator_ids for report in page)
        before = page[-1].id
    return count
