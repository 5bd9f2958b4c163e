"""The operator's view of appeals against bans, in all guilds."""

from msgspec import Struct

from hearth.actions.moderation.appeals import appeals_in
from hearth.actions.operator.admin import find_guild_id
from hearth.actions.operator.operator_log import write_down
from hearth.core.errors import UNKNOWN_CASE, Refused
from hearth.core.models.reports import AppealDecision, AppealObject, QueueQuery
from hearth.core.operations import OPERATIONS, OPERATOR, operation
from hearth.core.wire import Snowflake
from hearth.world.gate import call
from hearth.world.scopes import AsOperator


class AppealsAsked(QueueQuery, kw_only=True):
    """A page of appeals, of one guild or of all."""

    guild: str | None = None


class AppealGiven(AppealDecision, kw_only=True):
    """An appeal and the decision on it."""

    appeal: Snowflake


class Appeals(Struct):
    """Appeals, the newest first."""

    appeals: list[AppealObject]


@operation(name="list_appeals_as_operator")
async def list_appeals_as_operator(here: AsOperator, body: AppealsAsked) -> Appeals:
    """List the open or decided appeals of a guild, or of all guilds."""
    guild_id = None if body.guild is None else await find_guild_id(here.world, body.guild)
    return Appeals(await appeals_in(here.world, guild_id, body))


@operation(name="decide_appeal_as_operator")
async def decide_appeal_as_operator(here: AsOperator, body: AppealGiven) -> AppealObject:
    """Accept or deny an appeal, in the place of the guild's moderators."""
    appeal = await here.world.directory.appeal(body.appeal)
    if appeal is None:
        raise Refused(UNKNOWN_CASE)
    await write_down(here, "decide_appeal", appeal.user_id)
    at = {"guild_id": appeal.guild_id, "appeal_id": appeal.id}
    decision = AppealDecision(state=body.state, answer=body.answer)
    return (await call(here.world, OPERATIONS["decide_appeal"], OPERATOR, at, decision)).value
