"""Reports: members report messages and people, and moderators decide."""

from msgspec.structs import asdict, replace

from hearth.actions.messages.reading import all_readable, load_named, message_of
from hearth.core.errors import CASE_DECIDED, UNKNOWN_CASE, USERS_ONLY, Refused, invalid_form
from hearth.core.events.automod import CasesUpdate, ReportsUpdate
from hearth.core.ids import MAX_ID
from hearth.core.limits import Rate
from hearth.core.models.audit import AuditAction
from hearth.core.models.channels import ChannelType
from hearth.core.models.members import Member
from hearth.core.models.messages import WRITTEN, Message, author_of
from hearth.core.models.reports import (
    OPEN,
    FiledReportObject,
    MyReportObject,
    QueueQuery,
    Quote,
    QuoteObject,
    Report,
    ReportCreate,
    ReportDecision,
    ReportObject,
    case_fields,
)
from hearth.core.models.users import UserObject, user_object
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.patch import Change
from hearth.core.permissions import P, resolve
from hearth.core.report_access import ReportSubject
from hearth.core.text.parts import written_in
from hearth.world.gate import call
from hearth.world.scopes import Audit, InGuild, InMessages
from hearth.world.world import World

BEFORE, AFTER = 5, 2
"""Number of messages before and after a reported one that the report keeps."""

MOST_OPEN = 25
"""Maximum open reports of one person in one guild."""

KEEP_MS = 90 * 24 * 3_600_000
"""Time after its decision at which a report is deleted, with its copies of messages."""

_PAGE = 200
_REPORTING = Rate(10, per=60)


# Operations of members


@operation(
    "POST",
    "/channels/{channel_id}/messages/{message_id}/reports",
    commits=True,
    rate=_REPORTING,
)
async def report_message(
    here: InMessages, message_id: int, body: ReportCreate
) -> FiledReportObject:
    """Report a message with the messages around it as they are now.

    The report goes to the guild's moderators, or for a direct message to the server's operators.
    """
    report = _new(here, body)
    message, log, channel = message_of(here, message_id), here.world.log, here.channel
    older = all_readable(await log.page(channel.id, BEFORE, before=message_id))
    newer = all_readable(await log.page(channel.id, AFTER, after=message_id))
    around = [each for each in (*older, *newer) if each.type in WRITTEN]
    context = sorted([*around, message], key=lambda each: each.id)
    await load_named(here.world, context)
    quotes = tuple(_quote(here, each) for each in context)
    report = replace(
        report,
        user_id=None if message.by_webhook else message.author_id,
        names=(_quote(here, message).author_name,),
        channel_id=channel.id,
        channel_name=channel.name,
        parent_id=None if channel.id in here.snapshot.channels else channel.parent_id,
        private_thread=channel.type == ChannelType.PRIVATE_THREAD,
        message_id=message_id,
        context=quotes,
    )
    return await _file(here, report)


@operation("POST", "/guilds/{guild_id}/members/{user_id}/reports", commits=True, rate=_REPORTING)
async def report_member(here: InGuild, user_id: int, body: ReportCreate) -> FiledReportObject:
    """Report a member to a guild's moderators, with the profile as it is now."""
    report = _new(here, body)
    member, user = here.member_of(user_id), here.home.user(user_id)
    account = await here.world.directory.account(user_id)
    names = dict.fromkeys(each for each in (member.nick, user.global_name, user.username) if each)
    bio = member.bio or (account.bio if account else "")
    return await _file(here, replace(report, user_id=user_id, names=tuple(names), bio=bio))


def _new(here: InGuild, body: ReportCreate) -> Report:
    if here.who.kind != "user":
        raise Refused(USERS_ONLY)
    return Report(
        id=here.world.make_id(),
        guild_id=here.guild.id if here.snapshot.guild else None,
        reporter_id=here.who.user_id,
        user_id=None,
        category=body.category,
        comment=body.comment.strip(),
    )


def _quote(here: InGuild, message: Message) -> Quote:
    user = author_of(message, here.home.user(message.author_id))
    member = here.snapshot.members.get(user.id)
    return Quote(
        id=message.id,
        author_id=message.author_id,
        author_name=(member and member.nick) or user.global_name or user_object(user).username,
        content=written_in(message),
        files=(
            *(each.filename for each in message.attachments),
            *(each.name for each in message.stickers),
        ),
    )


async def _file(here: InGuild, report: Report) -> FiledReportObject:
    """Put a report into the queue. A second one about the same thing only changes the reason."""
    if report.user_id == report.reporter_id:
        raise invalid_form((("category",), "REPORT_OF_SELF", "You cannot report yourself."))
    own = await here.world.directory.reports_by(here.who.user_id)
    own = [each for each in own if each.guild_id == report.guild_id and each.state == OPEN]
    same = [e for e in own if (e.user_id, e.message_id) == (report.user_id, report.message_id)]
    if same:
        report = replace(same[0], category=report.category, comment=report.comment)
    elif len(own) >= MOST_OPEN:
        text = f"You have {MOST_OPEN} open reports here. Wait until moderators have decided some."
        raise invalid_form((("category",), "REPORTS_MAX_OPEN", text))
    if report.guild_id is None:
        return await _file_with_operators(here, report)
    await here.commit(beside=[report], tell=[ReportsUpdate(ReportSubject.of(report))])
    shown = asdict(my_report_object(report, here.guild.name))
    return FiledReportObject(**shown, has_reader=_has_reader(here, report))


async def _file_with_operators(here: InGuild, report: Report) -> FiledReportObject:
    operators = await here.world.directory.operators()
    await here.world.write([report])
    await call(here.world, OPERATIONS["announce_direct_reports"], SYSTEM, {})
    has_reader = any(operator.id != report.user_id for operator in operators)
    return FiledReportObject(**asdict(my_report_object(report, "")), has_reader=has_reader)


def _has_reader(here: InGuild, report: Report) -> bool:
    """Return whether any person can see a report. The owner sees all that are about others."""
    if report.user_id != here.guild.owner_id:
        return True
    snapshot, rights = here.snapshot, P.MODERATE_MEMBERS | P.ADMINISTRATOR
    roles = {role.id for role in snapshot.roles.values() if role.permissions & rights}
    return bool(roles) and any(
        _may_see(here, member, report) and not here.home.user(member.user_id).bot
        for member in snapshot.members.values()
        if report.guild_id in roles or not roles.isdisjoint(member.roles)
    )


def my_report_object(report: Report, guild_name: str) -> MyReportObject:
    """Return a report as its reporter sees it."""
    return MyReportObject(
        **case_fields(report),
        guild_name=guild_name,
        names=report.names,
        message_id=_id(report.message_id),
        category=report.category,
        comment=report.comment,
        seen=report.seen,
    )


# Operations of moderators


@operation("GET", "/guilds/{guild_id}/reports", needs=P.MODERATE_MEMBERS)
async def list_reports(here: InGuild, query: QueueQuery) -> list[ReportObject]:
    """Return the open or decided reports that the caller may see, the newest first."""
    found = await _visible(here, _moderator(here), query)
    named = (i for each in found for i in (each.reporter_id, each.user_id, each.moderator_id))
    await here.world.load_users({each for each in named if each})
    return [report_object(here.world, each) for each in found]


@operation(
    "PATCH", "/guilds/{guild_id}/reports/{report_id}", needs=P.MODERATE_MEMBERS, commits=True
)
async def decide_report(here: InGuild, report_id: int, body: ReportDecision) -> ReportObject:
    """Close a report and all others about the same message, and tell their reporters."""
    me = None if here.who.kind == "operator" else _moderator(here)
    report = await here.world.directory.report(report_id)
    if report is None or report.guild_id != here.guild.id:
        raise Refused(UNKNOWN_CASE)
    if me is not None and not _may_see(here, me, report):
        raise Refused(UNKNOWN_CASE)
    decided = await decided_reports(here.world, report, body, here.who.user_id or None)
    # The entry names neither the place nor the reporter: more people read the audit log.
    change = Change("report", OPEN, body.state)
    await here.commit(
        beside=decided,
        audit=[Audit(AuditAction.MEMBER_UPDATE, report.user_id, [change])]
        if report.user_id
        else [],
        tell=[
            ReportsUpdate(ReportSubject.of(report)),
            *(CasesUpdate(e.reporter_id) for e in decided if e.reporter_id),
        ],
    )
    await here.world.load_users({each for each in (report.reporter_id, report.user_id) if each})
    return report_object(here.world, decided[0])


async def decided_reports(
    world: World, report: Report, decision: ReportDecision, moderator_id: int | None
) -> list[Report]:
    """Return a report and all others about the same message with a decision."""
    if report.state != OPEN:
        raise Refused(CASE_DECIDED)
    others = []
    if report.message_id is not None:
        others = await world.directory.open_reports_on(report.guild_id, report.message_id)
    return [
        replace(
            each,
            state=decision.state,
            answer=decision.answer.strip(),
            moderator_id=moderator_id,
            decided_at_ms=world.wall_ms(),
        )
        for each in (report, *(each for each in others if each.id != report.id))
    ]


def _moderator(here: InGuild) -> Member:
    """Return the caller. Refuse bots: reports name reporters, and quote whatever the intents."""
    if here.who.kind != "user" or here.member is None:
        raise Refused(USERS_ONLY)
    return here.member


async def _visible(here: InGuild, me: Member, query: QueueQuery) -> list[Report]:
    found: list[Report] = []
    before = MAX_ID if query.before is None else query.before
    while len(found) < query.limit:
        page = await here.world.directory.reports(here.guild.id, _PAGE, before, query.decided)
        found += [each for each in page if _may_see(here, me, each)]
        if len(page) < _PAGE:
            break
        before = page[-1].id
    return found[: query.limit]


def _may_see(here: InGuild, member: Member, report: Report) -> bool:
    """Return whether a member may see a report: never about themselves or a hidden place.

    Reports from a deleted channel are left to administrators, who could read every channel.
    """
    snapshot, wall_ms = here.snapshot, here.world.wall_ms()
    moderates = resolve(snapshot, member, None, wall_ms) & P.MODERATE_MEMBERS
    return bool(moderates) and ReportSubject.of(report).visible_to(snapshot, member, wall_ms)


def report_object(world: World, report: Report) -> ReportObject:
    """Return a report as moderators see it. Its users must be loaded."""
    return ReportObject(
        **case_fields(report),
        reporter=person(world, report.reporter_id),
        user=person(world, report.user_id),
        moderator=person(world, report.moderator_id),
        category=report.category,
        comment=report.comment,
        names=report.names,
        bio=report.bio,
        channel_id=_id(report.channel_id),
        channel_name=report.channel_name,
        message_id=_id(report.message_id),
        context=[
            QuoteObject(
                id=str(each.id),
                author_id=str(each.author_id),
                author_name=each.author_name,
                content=each.content,
                files=each.files,
            )
            for each in report.context
        ],
    )


def person(world: World, user_id: int | None) -> UserObject | None:
    """Return a loaded user for a reply, or None without an ID."""
    return user_object(world.user(user_id)) if user_id else None


def _id(value: int | None) -> str | None:
    return None if value is None else str(value)


async def trim_reports(world: World) -> None:
    """Delete the reports that were decided long ago."""
    while old := await world.directory.reports_decided_before(world.wall_ms() - KEEP_MS, _PAGE):
        await world.write([], old)
