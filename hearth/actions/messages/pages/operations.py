"""Turning messages into pages, listing them, and reading and removing their versions."""

from msgspec.structs import replace

from hearth.actions.messages.edit import send_edit
from hearth.actions.messages.pages.index import (
    build_entry,
    is_shared_work,
    load_versions,
    sync_entry,
)
from hearth.actions.messages.render import (
    fetch_message,
    get_referenced_message,
    load_message,
    load_message_users,
    require_message,
)
from hearth.actions.messages.thread_activity import require_unlocked
from hearth.core.errors import (
    INVALID_MESSAGE_TYPE,
    NOT_THE_AUTHOR,
    PAGE_HAS_COAUTHORS,
    UNKNOWN_MESSAGE,
    UNKNOWN_ROLE,
    ApiError,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.ids import MAX_ID
from hearth.core.imports.bridge.models import INBOUND
from hearth.core.messages.erasure.models import ErasedMessage
from hearth.core.messages.models import Message, MessageFlag, MessageObject, MessageType
from hearth.core.messages.pages import (
    PageEntry,
    PageForm,
    PageSummaryObject,
    PageVersionObject,
    SharedPage,
    version_object,
)
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.runtime.rollback import best_effort
from hearth.runtime.scopes import AuditDraft, GuildScope, MessageScope

MAX_LISTED_PAGES = 1000

BATCH_SIZE = 200

_PATH = "/channels/{channel_id}/messages/{message_id}/page"


# On a crash: docs/develop/side-effects.md lists the exception.
@operation("PUT", _PATH, rate=Rate(5, per=5), extension=True)
async def put_page(scope: MessageScope, message_id: int, body: PageForm) -> MessageObject:
    """Turn your message into a page that these roles may edit.

    With MANAGE_MESSAGES, you can change the roles of any message that is a page already.
    """
    guild_id = scope.guild.id
    role_ids = tuple({scope.get_role(id, UNKNOWN_ROLE).id: None for id in body.role_ids})
    message = await _load_changeable(scope, message_id)
    if message.page is None or message.author_id == scope.caller.user_id:
        _require_own_text(scope, message)
        scope.require(P.SEND_MESSAGES)
    else:
        scope.require(P.MANAGE_MESSAGES)
    page_id, author_id = scope.runtime.make_id(), message.author_id
    page = message.page or SharedPage(
        id=page_id, role_ids=(), version_id=page_id, editor_id=author_id, editor_ids=(author_id,)
    )
    after = replace(message, page=replace(page, role_ids=role_ids))
    rendered = await send_edit(scope, message, after)
    with best_effort("page index"):  # A retry or the next edit writes it too.
        await scope.runtime.write([build_entry(guild_id, after)])
    if {*role_ids} != {*page.role_ids}:
        changes = [
            FieldChange("page", None, str(message_id)),
            FieldChange("role_ids", [*map(str, page.role_ids)], [*map(str, role_ids)]),
        ]
        options = {"channel_id": str(scope.channel.id), "message_id": str(message_id)}
        draft = AuditDraft(AuditAction.GUILD_UPDATE, guild_id, changes, options)
        with best_effort("audit entry"):
            await scope.write_audit(draft)
    return rendered


# On a crash: a job repeats the step.
@operation("DELETE", _PATH, rate=Rate(5, per=5), extension=True)
async def delete_page(scope: MessageScope, message_id: int) -> MessageObject:
    """Turn your page back into an ordinary message, and erase its versions.

    A page that others have edited stays one, or their words would be lost or appear as yours.
    """
    guild_id = scope.guild.id
    is_shared = await is_shared_work(scope, await load_message(scope, message_id))
    message = await _load_changeable(scope, message_id)
    _require_own_text(scope, message)
    if is_shared or message.has_coauthors:
        raise ApiError(PAGE_HAS_COAUTHORS)
    rendered = await send_edit(scope, message, replace(message, page=None))
    if message.page is not None:
        with best_effort("page index"):
            await sync_entry(scope.runtime, build_entry(guild_id, message))
    return rendered


async def _load_changeable(scope: MessageScope, message_id: int) -> Message:
    """Return a message's latest state. Store the change without awaiting anything else."""
    scope.require_human()
    message = await load_message(scope, message_id)
    await load_message_users(scope.runtime, [message, get_referenced_message(scope, message)])
    scope.require_unarchived()
    require_unlocked(scope)
    return require_message(scope, message_id)


def _require_own_text(scope: MessageScope, message: Message) -> None:
    if message.author_id != scope.caller.user_id:
        raise ApiError(NOT_THE_AUTHOR)
    if (
        message.type not in (MessageType.DEFAULT, MessageType.REPLY)
        or message.poll is not None
        or message.roll is not None
        or message.forward is not None
        or message.flags & MessageFlag.IS_VOICE_MESSAGE
        or message.bridge == INBOUND  # Its next edit on Discord would overwrite it.
    ):
        raise ApiError(INVALID_MESSAGE_TYPE)


@operation(
    "GET", f"{_PATH}/versions", needs=P.READ_MESSAGE_HISTORY, rate=Rate(10, per=10), extension=True
)
async def list_page_versions(scope: MessageScope, message_id: int) -> list[PageVersionObject]:
    """Return a page's versions, newest first. To restore one, send its text as an edit."""
    scope.require_human()
    message = await fetch_message(scope, message_id)
    if message.page is None:
        return []
    versions = await load_versions(scope.runtime, scope.guild.id, message)
    if not scope.has_permission(P.MANAGE_MESSAGES):
        versions = [each for each in versions if each.id >= message.page.widened_id]
    return [version_object(version) for version in reversed(versions)]


# On a crash: docs/develop/side-effects.md lists the exception.
@operation("DELETE", f"{_PATH}/versions/{{version_id}}", rate=Rate(10, per=10), extension=True)
async def delete_page_version(scope: MessageScope, message_id: int, version_id: int) -> None:
    """Erase an earlier version that you saved. Others need MANAGE_MESSAGES."""
    scope.require_human()
    guild_id, user_id = scope.guild.id, scope.caller.user_id
    message = await fetch_message(scope, message_id)
    if message.page is None or version_id == message.page.version_id:
        raise ApiError(UNKNOWN_MESSAGE)
    versions = await load_versions(scope.runtime, guild_id, message)
    version = next((each for each in versions if each.id == version_id), None)
    if version is None:
        raise ApiError(UNKNOWN_MESSAGE)
    # After the earlier ones have expired, the oldest version alone may have the work of others.
    is_inherited = version is versions[0] and user_id != message.author_id
    is_moderating = user_id != version.author_id or is_inherited
    if is_moderating:
        scope.require(P.MANAGE_MESSAGES)
    record = ErasedMessage(channel_id=version.page_id, id=version.id)
    await scope.runtime.write([record], [version])
    if is_moderating:
        options = {"channel_id": str(scope.channel.id), "count": "1"}
        draft = AuditDraft(AuditAction.MESSAGE_DELETE, version.author_id, options=options)
        with best_effort("audit entry"):
            await scope.write_audit(draft)


@operation("GET", "/guilds/{guild_id}/pages", rate=Rate(10, per=10), extension=True)
async def list_pages(scope: GuildScope) -> list[PageSummaryObject]:
    """Return the newest 1,000 pages that you can read."""
    scope.require_human()
    runtime, before = scope.runtime, MAX_ID
    summaries: list[PageSummaryObject] = []
    while len(summaries) < MAX_LISTED_PAGES:
        entries = await runtime.metadata.list_pages(scope.guild.id, before, BATCH_SIZE)
        if not entries:
            break
        scope.authorize()  # This also drops the previous batch's threads.
        channel_ids = {entry.channel_id for entry in entries}
        scope.snapshot = await runtime.archived_threads.extend_snapshot(scope.snapshot, channel_ids)
        summaries += filter(None, (_summarize(scope, entry) for entry in entries))
        before = entries[-1].message_id
        await runtime.load.yield_if_due(low_priority=False)
    return summaries[:MAX_LISTED_PAGES]


def _summarize(scope: GuildScope, entry: PageEntry) -> PageSummaryObject | None:
    """Return a page's summary, or None if the caller can't read it."""
    channel = scope.snapshot.channel(entry.channel_id)
    if channel is None or not scope.has_message_access(channel):
        return None
    if not scope.permissions_in(channel) & P.READ_MESSAGE_HISTORY:
        return None
    title, place = entry.title, channel
    if entry.message_id == channel.id:
        title, place = channel.name, scope.snapshot.channels[channel.parent_id or 0]
    return PageSummaryObject(
        channel_id=str(channel.id),
        message_id=str(entry.message_id),
        title=title or channel.name,
        channel_name=place.name,
        age_restricted=scope.snapshot.is_age_restricted(channel.id),
    )
