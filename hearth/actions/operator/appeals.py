"""The operator's view of appeals against bans, in all guilds."""

from msgspec import Struct

from hearth.actions.moderation.appeals import decide_appeal, load_appeals
from hearth.actions.operator.operator_log import log_operator_action
from hearth.actions.operator.provisioning import find_guild_id
from hearth.core.errors import UNKNOWN_CASE, ApiError
from hearth.core.moderation.reports.models import AppealDecision, AppealObject, QueueQuery
from hearth.core.operations import OPERATOR, operation
from hearth.core.serialization import Snowflake
from hearth.runtime.dispatch import dispatch
from hearth.runtime.scopes import OperatorScope


class AppealListForm(QueueQuery, kw_only=True):
    """A page of appeals, of one guild or of all."""

    guild: str | None = None


class AdminAppealForm(AppealDecision, kw_only=True):
    """An appeal and the decision on it."""

    appeal: Snowflake


class AppealList(Struct):
    """Appeals, newest first."""

    appeals: list[AppealObject]


@operation()
async def list_appeals_as_operator(scope: OperatorScope, body: AppealListForm) -> AppealList:
    """List the open or decided appeals of a guild, or of all guilds."""
    guild_id = None if body.guild is None else await find_guild_id(scope.runtime, body.guild)
    return AppealList(await load_appeals(scope.runtime, guild_id, body))


@operation()
async def decide_appeal_as_operator(scope: OperatorScope, body: AdminAppealForm) -> AppealObject:
    """Accept or deny an appeal on behalf of the guild's moderators."""
    appeal = await scope.runtime.metadata.get_appeal(body.appeal)
    if appeal is None:
        raise ApiError(UNKNOWN_CASE)
    await log_operator_action(scope, "decide_appeal", appeal.user_id)
    params = {"guild_id": appeal.guild_id, "appeal_id": appeal.id}
    decision = AppealDecision(state=body.state, answer=body.answer)
    return await dispatch(scope.runtime, decide_appeal, OPERATOR, params, decision)
