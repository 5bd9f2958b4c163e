"""The console's operations on guilds: searches over all of them, members, messages and reports."""

from typing import Annotated

from msgspec import Meta, Struct
from msgspec.structs import asdict

from hearth.actions.console.summaries import plain
from hearth.actions.moderation.reports import report_object
from hearth.actions.operator.admin import (
    BotJoin,
    UserNamed,
    find_guild_id,
    find_user,
    require_existing,
)
from hearth.actions.operator.direct_reports import decide_direct_report
from hearth.actions.operator.moderation import GuildGiven
from hearth.actions.operator.operator_log import (
    MessagesAsked,
    MessagesRead,
    person_of,
    read_messages,
    write_down,
)
from hearth.actions.operator.statistics import GuildShown, guild_shown
from hearth.core.console_errors import NOT_IN_CONSOLE
from hearth.core.errors import CASE_DECIDED, UNKNOWN_CASE, Refused
from hearth.core.ids import MAX_ID
from hearth.core.models.reports import OPEN, QueueQuery, ReportDecision, ReportObject
from hearth.core.models.users import UserObject, user_object
from hearth.core.operations import OPERATIONS, OPERATOR, operation
from hearth.core.ports.console import NamedInvite
from hearth.core.wire import Snowflake, timestamp
from hearth.world.gate import call
from hearth.world.scopes import AsOperator
from hearth.world.world import World


class Searched(Struct):
    """A page of a search: up to `limit` results behind the first `skip`."""

    query: Annotated[str, Meta(max_length=100)] = ""
    skip: Annotated[int, Meta(ge=0, le=10**9)] = 0
    limit: Annotated[int, Meta(ge=1, le=200)] = 50


class GuildsAsked(Searched):
    """A page of guilds: the newest first, or with `by_size` the most bytes of files first."""

    by_size: bool = False


class GuildRow(GuildShown):
    """A guild with the username of its owner."""

    owner: str


class GuildsFound(Struct):
    """A page of guilds."""

    guilds: list[GuildRow]


class InvitesAsked(Searched):
    """A page of the invites of one guild, or of all."""

    guild_id: Snowflake | None = None


class InviteRow(Struct, kw_only=True):
    """An invite in the list of the whole server. A `max_uses` of 0 means no limit."""

    code: str
    guild_id: str
    guild_name: str
    channel_name: str
    inviter: UserObject | None
    uses: int
    max_uses: int
    expires_at: str | None


class InvitesFound(Struct):
    """Invites, the newest first."""

    invites: list[InviteRow]


class MemberAdd(GuildGiven):
    """A guild and its new member. A bot gets a role with `permissions`, unless they are 0."""

    permissions: Annotated[int, Meta(ge=0, le=MAX_ID)] = 0


class GuildReport(ReportObject, gc=False, kw_only=True):
    """A report with the name of its guild."""

    guild_name: str


class ReportsFound(Struct):
    """Reports, the newest first."""

    reports: list[GuildReport]


class ReportGiven(ReportDecision, kw_only=True):
    """A report and the decision on it."""

    report: Snowflake


@operation(name="find_guilds")
async def find_guilds(here: AsOperator, body: GuildsAsked) -> GuildsFound:
    """Search guilds by name or ID."""
    world, text = here.world, body.query.strip()
    found = await world.directory.find_guilds(text, body.skip, body.limit, body.by_size)
    await world.load_users({each.owner_id for each in found})
    return GuildsFound(
        [GuildRow(**asdict(guild_shown(g)), owner=world.user(g.owner_id).username) for g in found]
    )


@operation(name="find_invites")
async def find_invites(here: AsOperator, body: InvitesAsked) -> InvitesFound:
    """Search the usable invites of all guilds, by code or by the guild's name."""
    world = here.world
    text = body.query.strip().rpartition("/invite/")[2].rpartition("#invite=")[2]
    found = await world.directory.find_invites(
        text, body.guild_id, body.skip, body.limit, world.wall_ms()
    )
    await world.load_users({each.invite.inviter_id for each in found if each.invite.inviter_id})
    return InvitesFound([_invite_row(world, each) for each in found])


def _invite_row(world: World, found: NamedInvite) -> InviteRow:
    invite = found.invite
    return InviteRow(
        code=invite.code,
        guild_id=str(invite.guild_id),
        guild_name=found.guild_name,
        channel_name=found.channel_name,
        inviter=user_object(world.user(invite.inviter_id)) if invite.inviter_id else None,
        uses=invite.uses,
        max_uses=invite.max_uses,
        expires_at=timestamp(invite.expires_at_ms) if invite.expires_at_ms else None,
    )


@operation(name="add_member")
async def add_member(here: AsOperator, body: MemberAdd) -> None:
    """Add a person or bot to a guild. Members stay as they are."""
    world = here.world
    guild_id, user = await find_guild_id(world, body.guild), await find_user(world, body.user)
    await require_existing(world, user.id)
    await write_down(here, "add_member", user.id)
    at = {"guild_id": guild_id}
    if user.bot:
        await call(
            world, OPERATIONS["join_bot"], OPERATOR, at, BotJoin(body.user, body.permissions)
        )
    else:
        await call(world, OPERATIONS["join_guild"], OPERATOR, at, UserNamed(body.user))


@operation(name="read_guild_messages")
async def read_guild_messages(here: AsOperator, body: MessagesAsked) -> MessagesRead:
    """Read the messages of a guild's channel or thread, after recording it in the operator log."""
    if await here.world.home_of(body.channel) == body.channel:
        raise Refused(NOT_IN_CONSOLE)
    return await read_messages(here, body)


@operation(name="list_reports_as_operator")
async def list_reports_as_operator(here: AsOperator, body: QueueQuery) -> ReportsFound:
    """List the open or decided reports of the whole server, except those about the caller.

    The operator log records it first if the reports quote messages.
    """
    world, directory = here.world, here.world.directory
    before = MAX_ID if body.before is None else body.before
    found = await directory.all_reports(person_of(here), body.limit, before, body.decided)
    guild_names = await directory.guild_names([each.guild_id for each in found if each.guild_id])
    names: dict[int | None, str] = {None: "direct messages", **guild_names}
    if quoted := dict.fromkeys(names.get(each.guild_id, "") for each in found if each.context):
        guilds = ", ".join(map(plain, quoted))
        await write_down(here, "read_reports", summary=f"Read reported messages of {guilds}")
    named = (i for each in found for i in (each.reporter_id, each.user_id, each.moderator_id))
    await world.load_users({each for each in named if each})
    return ReportsFound(
        [
            GuildReport(**asdict(report_object(world, r)), guild_name=names.get(r.guild_id, ""))
            for r in found
        ]
    )


@operation(name="decide_report_as_operator")
async def decide_report_as_operator(here: AsOperator, body: ReportGiven) -> None:
    """Close a report in the place of the guild's moderators, unless it is about the caller."""
    report = await here.world.directory.report(body.report)
    if report is None or report.user_id == person_of(here):
        raise Refused(UNKNOWN_CASE)
    if report.state != OPEN:
        raise Refused(CASE_DECIDED)
    await write_down(here, "decide_report", report.user_id or 0)
    decision = ReportDecision(state=body.state, answer=body.answer)
    if report.guild_id is None:
        await decide_direct_report(here.world, report, decision)
        return
    at = {"guild_id": report.guild_id, "report_id": report.id}
    await call(here.world, OPERATIONS["decide_report"], OPERATOR, at, decision)
