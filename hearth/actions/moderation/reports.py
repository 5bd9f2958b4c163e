"""Reports: members report messages and users, and moderators decide."""

from msgspec import UNSET
from msgspec.structs import asdict, replace

from hearth.actions.messages.files.local_links import find_shareable_file
from hearth.actions.messages.render import (
    decode_messages,
    load_message,
    load_message_users,
)
from hearth.core.e2ee.reports import is_signed_by_author, read_signed_content
from hearth.core.errors import CASE_DECIDED, UNKNOWN_CASE, USERS_ONLY, ApiError, invalid_form
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import ChannelType
from hearth.core.guilds.members import Member
from hearth.core.idempotency import Creation
from hearth.core.ids import MAX_ID
from hearth.core.messages.erasure.redaction import redact_bystanders
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.files.cdn_urls import parse_file_link
from hearth.core.messages.models import (
    USER_MESSAGE_TYPES,
    Message,
    display_author,
    name_with_character,
)
from hearth.core.messages.previews.links import find_preview_links
from hearth.core.moderation.events import CasesUpdate, ReportsUpdate
from hearth.core.moderation.reports.models import (
    OPEN,
    FiledReportObject,
    MessageReportCreate,
    MyReportObject,
    QueueQuery,
    QuotedMessage,
    QuoteObject,
    Report,
    ReportCreate,
    ReportDecision,
    ReportObject,
    case_fields,
)
from hearth.core.moderation.reports.visibility import ReportSubject
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P, has_message_access, resolve_permissions
from hearth.core.rate_limits import Rate
from hearth.core.text.message_parts import authored_text
from hearth.core.users.models import UserObject, user_object
from hearth.core.voice.voice_rooms import without_lock
from hearth.runtime.follow_ups import follow_up
from hearth.runtime.moderation.age_gate import has_restricted_content
from hearth.runtime.outbox import Step
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import AuditDraft, ChannelScope, GuildScope, MessageScope

CONTEXT_BEFORE, CONTEXT_AFTER = 5, 2
"""Number of messages saved as context before and after the reported one."""

MAX_OPEN_REPORTS = 25
"""Maximum open reports of one user in one guild."""

RETENTION_MS = 90 * 24 * 3_600_000
"""How long a decided report and its quoted messages are kept."""

_PAGE_SIZE = 200
_REPORT_RATE = Rate(10, per=60)


# Member operations


class MessageReportScope(MessageScope):
    """Admits the channel's readers, and those whom a voice room's lock has since shut out."""

    def authorize(self) -> None:
        ChannelScope.authorize(self)
        member, room = self.member, self.channel.temporary
        if member and room and int(self.params["message_id"]) <= room.reportable_until_id:
            unlocked = without_lock(self.snapshot, self.channel, room)
            if has_message_access(self.snapshot, member, unlocked, self.permissions_in(unlocked)):
                return
        super().authorize()


async def _replay_report(scope: GuildScope, id: str, body: object) -> FiledReportObject | None:
    """Return the report that an earlier attempt has filed."""
    for report in await scope.runtime.metadata.list_reports_by_user(scope.caller.user_id):
        if report.id == int(id):
            return await _render_filed(scope, report)
    return None


@operation(
    "POST",
    "/channels/{channel_id}/messages/{message_id}/reports",
    lock="call",
    rate=_REPORT_RATE,
    extension=True,
    retry=Creation(Report, _replay_report),
)
async def report_message(
    scope: MessageReportScope, message_id: int, body: MessageReportCreate
) -> FiledReportObject:
    """Report a message, saving a copy of it and the surrounding messages.

    The report goes to the guild's moderators, or to the server's operators for a direct message.
    An encrypted conversation discloses only the reported message.
    """
    report = _build_report(scope, body)
    message, channel = await load_message(scope, message_id), scope.channel
    around = await _load_surrounding(scope, message_id) if channel.roster is None else []
    context = sorted([*around, message], key=lambda other: other.id)
    await load_message_users(scope.runtime, context)
    await scope.runtime.load_users(other.writer_id for other in context if other.page)
    files = await _copy_evidence(scope, message)
    reported = replace(_quote_message(scope, message), attachments=files)
    if message.ciphertext is not None:
        reported = await _with_signed_text(scope.runtime, reported, message, body.signed)
    quotes = tuple(
        reported if other is message else _quote_message(scope, other) for other in context
    )
    report = replace(
        report,
        user_id=None if message.by_webhook else message.writer_id,
        names=(reported.author_name,),
        channel_id=channel.id,
        channel_name=channel.name,
        parent_id=_deciding_channel_id(scope),
        private_thread=channel.type == ChannelType.PRIVATE_THREAD,
        message_id=message_id,
        context=quotes,
    )
    return await _submit(scope, report)


@operation(
    "POST",
    "/guilds/{guild_id}/members/{user_id}/reports",
    lock="call",
    rate=_REPORT_RATE,
    extension=True,
    retry=Creation(Report, _replay_report),
)
async def report_member(scope: GuildScope, user_id: int, body: ReportCreate) -> FiledReportObject:
    """Report a member to the guild's moderators, saving a copy of their profile."""
    report = _build_report(scope, body)
    member, user = scope.get_member(user_id), scope.aggregate.user(user_id)
    account = await scope.runtime.metadata.account(user_id)
    names = dict.fromkeys(name for name in (member.nick, user.global_name, user.username) if name)
    bio = member.bio or (account.bio if account else "")
    return await _submit(scope, replace(report, user_id=user_id, names=tuple(names), bio=bio))


async def _load_surrounding(scope: MessageScope, message_id: int) -> list[Message]:
    log, channel_id = scope.runtime.log, scope.channel.id
    older = decode_messages(await log.page(channel_id, CONTEXT_BEFORE, before=message_id))
    newer = decode_messages(await log.page(channel_id, CONTEXT_AFTER, after=message_id))
    return [other for other in (*older, *newer) if other.type in USER_MESSAGE_TYPES]


async def _with_signed_text(
    runtime: Runtime, quote: QuotedMessage, message: Message, signed: str
) -> QuotedMessage:
    """Return the quote of an encrypted message. A key that its author has retired still counts."""
    keys = {card.key for card in await runtime.metadata.dm_cards(message.author_id)}
    return replace(
        quote,
        content=read_signed_content(signed),
        files=(),
        is_verified=is_signed_by_author(signed, message, keys),
        signed=signed,
    )


def _deciding_channel_id(scope: MessageScope) -> int | None:
    """Return the other channel whose readers may see a report: a parent, or a lasting lobby."""
    channel, channels = scope.channel, scope.snapshot.channels
    if channel.temporary and channel.temporary.lobby_id in channels:
        return channel.temporary.lobby_id
    return None if channel.id in channels else channel.parent_id


def _build_report(scope: GuildScope, body: ReportCreate) -> Report:
    if scope.caller.kind != "user":
        raise ApiError(USERS_ONLY)
    return Report(
        id=scope.runtime.make_id(),
        guild_id=scope.guild.id if scope.snapshot.guild else None,
        reporter_id=scope.caller.user_id,
        user_id=None,
        category=body.category,
        comment=body.comment.strip(),
    )


async def _copy_evidence(scope: MessageScope, message: Message) -> tuple[Attachment, ...]:
    """Return a message's files, and the local ones that it shares by a signed link.

    The reporter must still be able to open a link, or a moderator could revive any expired one.
    The copies get their own IDs, so that the author's URLs still end with the originals.
    """
    runtime = scope.runtime
    message = runtime.renew_links(message)
    files, written_ms = [*message.attachments], message.edited_at_ms or message.sent_at_ms
    for link in filter(None, map(parse_file_link, find_preview_links(message.content))):
        is_shared = link.is_valid(runtime.settings.key, written_ms)
        if is_shared and (row := await find_shareable_file(scope, link)):
            files.append(
                Attachment(
                    id=row.id,
                    filename=row.filename,
                    size=row.size,
                    blob=row.blob,
                    content_type=row.content_type,
                )
            )
    for file in files:
        await runtime.blobs.touch(file.blob)
    return tuple(replace(file, id=runtime.make_id()) for file in files)


def _quote_message(scope: GuildScope, message: Message) -> QuotedMessage:
    user = display_author(message, scope.aggregate.user(message.writer_id))
    member = scope.snapshot.members.get(user.id)
    name = (member and member.nick) or user.global_name or user_object(user).username
    if message.writer_id == message.author_id:  # A page's editor didn't choose its character.
        name = name_with_character(name, message, user)
    return QuotedMessage(
        id=message.id,
        author_id=message.writer_id,
        author_name=name,
        content=authored_text(message),
        files=(
            *(attachment.filename for attachment in message.attachments),
            *(sticker.name for sticker in message.stickers),
        ),
        age_restricted=has_restricted_content(scope.snapshot, message),
    )


async def _submit(scope: GuildScope, report: Report) -> FiledReportObject:
    """Queue a report. A duplicate only updates the reason, or supplies a missing signature."""
    if report.user_id == report.reporter_id:
        raise invalid_form((("category",), "REPORT_OF_SELF", "You cannot report yourself."))
    user_reports = await scope.runtime.metadata.list_reports_by_user(scope.caller.user_id)
    user_reports = [
        other for other in user_reports if other.guild_id == report.guild_id and other.state == OPEN
    ]
    duplicates = [
        e for e in user_reports if (e.user_id, e.message_id) == (report.user_id, report.message_id)
    ]
    if duplicates:
        first = duplicates[0]
        lacks_proof = any(quote.is_verified is False for quote in first.context)
        if lacks_proof and any(quote.is_verified for quote in report.context):
            first = replace(first, context=report.context)
        report = replace(first, category=report.category, comment=report.comment)
    elif len(user_reports) >= MAX_OPEN_REPORTS:
        text = (
            f"You have {MAX_OPEN_REPORTS} open reports here. Wait for a moderator to review them."
        )
        raise invalid_form((("category",), "REPORTS_MAX_OPEN", text))
    if report.guild_id is None:
        async with follow_up(scope, Step("announce_direct_reports", {})) as entries:
            await scope.runtime.write([report, *entries])
    else:
        await scope.commit(
            store_only=[report], events=[ReportsUpdate(ReportSubject.from_report(report))]
        )
    return await _render_filed(scope, report)


async def _render_filed(scope: GuildScope, report: Report) -> FiledReportObject:
    if report.guild_id is not None:
        fields = asdict(my_report_object(report, scope.guild.name))
        return FiledReportObject(**fields, has_reader=_has_reviewer(scope, report))
    operators = await scope.runtime.metadata.operators()
    has_reader = any(operator.id != report.user_id for operator in operators)
    return FiledReportObject(**asdict(my_report_object(report, "")), has_reader=has_reader)


def _has_reviewer(scope: GuildScope, report: Report) -> bool:
    """Return whether any human can view a report. The owner sees all except their own."""
    if report.user_id != scope.guild.owner_id:
        return True
    snapshot, required = scope.snapshot, P.MODERATE_MEMBERS | P.ADMINISTRATOR
    roles = {role.id for role in snapshot.roles.values() if role.permissions & required}
    return bool(roles) and any(
        _can_view(scope, member, report) and not scope.aggregate.user(member.user_id).bot
        for member in snapshot.members.values()
        if report.guild_id in roles or not roles.isdisjoint(member.roles)
    )


def my_report_object(report: Report, guild_name: str) -> MyReportObject:
    """Serialize a report for its reporter."""
    return MyReportObject(
        **case_fields(report),
        guild_name=guild_name,
        names=report.names,
        message_id=_optional_id(report.message_id),
        category=report.category,
        comment=report.comment,
        seen=report.seen,
    )


# Moderator operations


@operation("GET", "/guilds/{guild_id}/reports", needs=P.MODERATE_MEMBERS, extension=True)
async def list_reports(scope: GuildScope, query: QueueQuery) -> list[ReportObject]:
    """Return the open or decided reports that the caller may see, newest first."""
    reports = await _list_visible(scope, _require_human_moderator(scope), query)
    user_ids = (
        i for report in reports for i in (report.reporter_id, report.user_id, report.moderator_id)
    )
    await scope.runtime.load_users({user_id for user_id in user_ids if user_id})
    return [report_object(scope.runtime, report) for report in reports]


@operation(
    "PATCH",
    "/guilds/{guild_id}/reports/{report_id}",
    needs=P.MODERATE_MEMBERS,
    lock="call",
    extension=True,
)
async def decide_report(scope: GuildScope, report_id: int, body: ReportDecision) -> ReportObject:
    """Close a report and all others about the same message, and notify the reporters."""
    actor = None if scope.caller.kind == "operator" else _require_human_moderator(scope)
    report = await scope.runtime.metadata.get_report(report_id)
    if report is None or report.guild_id != scope.guild.id:
        raise ApiError(UNKNOWN_CASE)
    if actor is not None and not _can_view(scope, actor, report):
        raise ApiError(UNKNOWN_CASE)
    decided = await apply_report_decision(scope.runtime, report, body, scope.caller.user_id or None)
    # Omit the channel and the reporter, because the audit log has a wider audience.
    change = FieldChange("report", OPEN, body.state)
    await scope.commit(
        store_only=decided,
        audit=[AuditDraft(AuditAction.MEMBER_UPDATE, report.user_id, [change])]
        if report.user_id
        else [],
        events=[
            ReportsUpdate(ReportSubject.from_report(report)),
            *(CasesUpdate(e.reporter_id) for e in decided if e.reporter_id),
        ],
    )
    await scope.runtime.load_users(
        {user_id for user_id in (report.reporter_id, report.user_id) if user_id}
    )
    return report_object(scope.runtime, decided[0])


async def apply_report_decision(
    runtime: Runtime, report: Report, decision: ReportDecision, moderator_id: int | None
) -> list[Report]:
    """Apply a decision to a report and all others about the same message, and return them."""
    if report.state != OPEN:
        raise ApiError(CASE_DECIDED)
    others = []
    if report.message_id is not None:
        others = await runtime.metadata.list_open_reports(report.guild_id, report.message_id)
    decided = [
        replace(
            related,
            context=tuple(replace(quote, attachments=(), signed="") for quote in related.context),
            state=decision.state,
            answer=decision.answer.strip(),
            moderator_id=moderator_id,
            decided_at_ms=runtime.wall_ms(),
        )
        for related in (report, *(other for other in others if other.id != report.id))
    ]
    return [redact_bystanders(each, current={}) for each in decided]


def _require_human_moderator(scope: GuildScope) -> Member:
    """Return the calling member. Bots are rejected: reports reveal reporters and bypass intents."""
    return scope.require_human()


async def _list_visible(scope: GuildScope, me: Member, query: QueueQuery) -> list[Report]:
    reports: list[Report] = []
    before = MAX_ID if query.before is None else query.before
    while len(reports) < query.limit:
        page = await scope.runtime.metadata.list_reports(
            scope.guild.id, _PAGE_SIZE, before, query.decided
        )
        reports += [report for report in page if _can_view(scope, me, report)]
        if len(page) < _PAGE_SIZE:
            break
        before = page[-1].id
    return reports[: query.limit]


def _can_view(scope: GuildScope, member: Member, report: Report) -> bool:
    """Return whether a member can view a report: not if it is about them or a hidden channel.

    Reports from deleted channels are limited to administrators, who could read every channel.
    """
    snapshot, wall_ms = scope.snapshot, scope.runtime.wall_ms()
    moderates = resolve_permissions(snapshot, member, None, wall_ms) & P.MODERATE_MEMBERS
    return bool(moderates) and ReportSubject.from_report(report).is_visible_to(
        snapshot, member, wall_ms
    )


def report_object(runtime: Runtime, report: Report) -> ReportObject:
    """Serialize a report for moderators. Its users must be loaded."""
    return ReportObject(
        **case_fields(report),
        reporter=optional_user_object(runtime, report.reporter_id),
        user=optional_user_object(runtime, report.user_id),
        moderator=optional_user_object(runtime, report.moderator_id),
        category=report.category,
        comment=report.comment,
        names=report.names,
        bio=report.bio,
        channel_id=_optional_id(report.channel_id),
        channel_name=report.channel_name,
        message_id=_optional_id(report.message_id),
        context=[
            QuoteObject(
                id=str(message.id),
                author_id=str(message.author_id),
                author_name=message.author_name,
                content=message.content,
                files=message.files,
                attachments=runtime.sign_attachments(report.id, message.attachments),
                age_restricted=message.age_restricted,
                is_verified=UNSET if message.is_verified is None else message.is_verified,
                signed=message.signed or UNSET,
            )
            for message in report.context
        ],
    )


def optional_user_object(runtime: Runtime, user_id: int | None) -> UserObject | None:
    """Return a loaded user for a response, or None without an ID."""
    return user_object(runtime.user(user_id)) if user_id else None


def _optional_id(value: int | None) -> str | None:
    return None if value is None else str(value)


async def delete_expired_reports(runtime: Runtime) -> None:
    """Delete decided reports that are past their retention period."""
    while old := await runtime.metadata.list_reports_decided_before(
        runtime.expiry_clock.now_ms() - RETENTION_MS, _PAGE_SIZE
    ):
        await runtime.write([], old)
