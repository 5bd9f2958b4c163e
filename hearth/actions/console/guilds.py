"""Console operations for guilds: server-wide search, members, messages and reports."""

from typing import Annotated

from msgspec import Meta, Struct
from msgspec.structs import asdict

from hearth.actions.console.log_summaries import sanitize_log_text
from hearth.actions.moderation.reports import decide_report, report_object
from hearth.actions.operator.dm_reports import decide_dm_report
from hearth.actions.operator.moderation import MemberSelector
from hearth.actions.operator.operator_log import (
    AdminMessageList,
    ReadMessagesForm,
    get_operator_id,
    log_operator_action,
    read_messages,
)
from hearth.actions.operator.provisioning import (
    BotJoinForm,
    UserSelector,
    find_guild_id,
    find_user,
    join_bot,
    join_guild,
    require_existing,
)
from hearth.actions.operator.statistics import GuildSummary, summarize_guild
from hearth.core.errors import CASE_DECIDED, NOT_IN_CONSOLE, UNKNOWN_CASE, ApiError
from hearth.core.ids import MAX_ID
from hearth.core.moderation.reports.models import OPEN, QueueQuery, ReportDecision, ReportObject
from hearth.core.operations import OPERATOR, operation
from hearth.core.operator.ports import InviteSearchRow
from hearth.core.serialization import Snowflake, timestamp
from hearth.core.users.models import UserObject, user_object
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import OperatorScope


class ConsoleSearchForm(Struct):
    """Search pagination: up to `limit` results after the first `skip`."""

    query: Annotated[str, Meta(max_length=100)] = ""
    skip: Annotated[int, Meta(ge=0, le=10**9)] = 0
    limit: Annotated[int, Meta(ge=1, le=200)] = 50


class GuildSearchForm(ConsoleSearchForm):
    """A guild search, newest first. With `by_size`, sorted by file storage, largest first."""

    by_size: bool = False


class GuildRow(GuildSummary):
    """A guild with the username of its owner."""

    owner: str


class GuildSearchResult(Struct):
    """A page of guilds."""

    guilds: list[GuildRow]


class InviteSearchForm(ConsoleSearchForm):
    """An invite search within one guild or across all guilds."""

    guild_id: Snowflake | None = None


class InviteRow(Struct, kw_only=True):
    """An invite in the server-wide list. A `max_uses` of 0 means unlimited."""

    code: str
    guild_id: str
    guild_name: str
    channel_name: str
    inviter: UserObject | None
    uses: int
    max_uses: int
    expires_at: str | None


class InviteSearchResult(Struct):
    """Invites, newest first."""

    invites: list[InviteRow]


class MemberAdd(MemberSelector):
    """A guild and its new member. A bot gets a role with `permissions`, unless they are 0."""

    permissions: Annotated[int, Meta(ge=0, le=MAX_ID)] = 0


class GuildReport(ReportObject, gc=False, kw_only=True):
    """A report with the name of its guild."""

    guild_name: str


class ReportListResult(Struct):
    """Reports, newest first."""

    reports: list[GuildReport]


class OperatorReportDecision(ReportDecision, kw_only=True):
    """A report and the decision on it."""

    report: Snowflake


@operation()
async def find_guilds(scope: OperatorScope, body: GuildSearchForm) -> GuildSearchResult:
    """Search guilds by name or ID."""
    runtime, text = scope.runtime, body.query.strip()
    rows = await runtime.metadata.find_guilds(text, body.skip, body.limit, body.by_size)
    await runtime.load_users({row.owner_id for row in rows})
    return GuildSearchResult(
        [
            GuildRow(**asdict(summarize_guild(g)), owner=runtime.user(g.owner_id).username)
            for g in rows
        ]
    )


@operation()
async def find_invites(scope: OperatorScope, body: InviteSearchForm) -> InviteSearchResult:
    """Search the usable invites of all guilds, by code or by the guild's name."""
    runtime = scope.runtime
    text = body.query.strip().rpartition("/invite/")[2].rpartition("#invite=")[2]
    rows = await runtime.metadata.find_invites(
        text, body.guild_id, body.skip, body.limit, runtime.wall_ms()
    )
    await runtime.load_users({row.invite.inviter_id for row in rows if row.invite.inviter_id})
    return InviteSearchResult([_invite_row(runtime, row) for row in rows])


def _invite_row(runtime: Runtime, row: InviteSearchRow) -> InviteRow:
    invite = row.invite
    return InviteRow(
        code=invite.code,
        guild_id=str(invite.guild_id),
        guild_name=row.guild_name,
        channel_name=row.channel_name,
        inviter=user_object(runtime.user(invite.inviter_id)) if invite.inviter_id else None,
        uses=invite.uses,
        max_uses=invite.max_uses,
        expires_at=timestamp(invite.expires_at_ms) if invite.expires_at_ms else None,
    )


@operation()
async def add_member(scope: OperatorScope, body: MemberAdd) -> None:
    """Add a user or bot to a guild. Does nothing for existing members."""
    runtime = scope.runtime
    guild_id, user = await find_guild_id(runtime, body.guild), await find_user(runtime, body.user)
    await require_existing(runtime, user.id)
    await log_operator_action(scope, "add_member", user.id)
    params = {"guild_id": guild_id}
    if user.bot:
        await dispatch(
            runtime, join_bot, OPERATOR, params, BotJoinForm(body.user, body.permissions)
        )
    else:
        await dispatch(runtime, join_guild, OPERATOR, params, UserSelector(body.user))


@operation()
async def read_guild_messages(scope: OperatorScope, body: ReadMessagesForm) -> AdminMessageList:
    """Read the messages of a guild's channel or thread, after recording it in the operator log."""
    if await scope.runtime.is_dm(body.channel):
        raise ApiError(NOT_IN_CONSOLE)
    return await read_messages(scope, body)


@operation()
async def list_reports_as_operator(scope: OperatorScope, body: QueueQuery) -> ReportListResult:
    """List open or decided reports across the server, except those about the caller.

    If the reports quote messages, the access is recorded in the operator log first.
    """
    runtime, metadata = scope.runtime, scope.runtime.metadata
    before = MAX_ID if body.before is None else body.before
    rows = await metadata.list_all_reports(get_operator_id(scope), body.limit, before, body.decided)
    guild_names = await metadata.get_guild_names([row.guild_id for row in rows if row.guild_id])
    names: dict[int | None, str] = {None: "direct messages", **guild_names}
    if quoted := dict.fromkeys(names.get(row.guild_id, "") for row in rows if row.context):
        guilds = ", ".join(map(sanitize_log_text, quoted))
        await log_operator_action(
            scope, "read_reports", summary=f"Read reported messages of {guilds}"
        )
    user_ids = (i for row in rows for i in (row.reporter_id, row.user_id, row.moderator_id))
    await runtime.load_users({row for row in user_ids if row})
    return ReportListResult(
        [
            GuildReport(**asdict(report_object(runtime, r)), guild_name=names.get(r.guild_id, ""))
            for r in rows
        ]
    )


@operation()
async def decide_report_as_operator(scope: OperatorScope, body: OperatorReportDecision) -> None:
    """Close a report on behalf of the guild's moderators, unless it is about the caller."""
    report = await scope.runtime.metadata.get_report(body.report)
    if report is None or report.user_id == get_operator_id(scope):
        raise ApiError(UNKNOWN_CASE)
    if report.state != OPEN:
        raise ApiError(CASE_DECIDED)
    await log_operator_action(scope, "decide_report", report.user_id or 0)
    decision = ReportDecision(state=body.state, answer=body.answer)
    if report.guild_id is None:
        await decide_dm_report(scope.runtime, report, decision)
        return
    params = {"guild_id": report.guild_id, "report_id": report.id}
    await dispatch(scope.runtime, decide_report, OPERATOR, params, decision)
