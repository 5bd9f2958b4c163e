"""Updating and deleting threads, on behalf of `update_channel` and `delete_channel`."""

from contextlib import suppress
from typing import Any

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.messages.archive import writes_in_public
from hearth.actions.messages.automod import screen_title
from hearth.actions.messages.bridge import title_mark
from hearth.actions.messages.consumers.unread import catch_up
from hearth.actions.messages.copy_sync import sync_copies
from hearth.actions.messages.pages.index import is_shared_work
from hearth.actions.messages.render import (
    get_referenced_message,
    load_message_users,
    try_decode_message,
    try_fetch_message,
    with_referenced_key,
)
from hearth.actions.messages.thread_activity import as_archived, free_active_thread_slot
from hearth.actions.threads.forum_tags import post_values
from hearth.core.errors import THREAD_ARCHIVED, THREAD_LOCKED, ApiError, invalid_form
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import (
    EMPTY_NAME_PROBLEM,
    FORUM_TYPES,
    Channel,
    ChannelPatch,
    ChannelType,
)
from hearth.core.messages.erasure.models import DELETED_NAME
from hearth.core.messages.events import MessageUpdate
from hearth.core.messages.log import EntryKind, EntryNotFoundError, LogEntry
from hearth.core.messages.models import MessageFlag
from hearth.core.messages.record import encode_record
from hearth.core.patch import FieldChange, diff_fields
from hearth.core.permissions import P
from hearth.core.threads.events import ThreadDelete, ThreadUpdate, render_thread
from hearth.core.threads.models import PINNED, ThreadObject, searchable_name
from hearth.runtime.maintenance import purge_channels, redact
from hearth.runtime.moderation.retention import is_kept_by_pin, postpone_expiry
from hearth.runtime.scopes import AuditDraft, ChannelScope, GuildScope

AUDITED_FIELDS = (
    "name",
    "type",
    "archived",
    "locked",
    "invitable",
    "auto_archive_duration",
    "rate_limit_per_user",
    "flags",
)

_OWNER_EDITABLE_FIELDS = frozenset(
    {"name", "archived", "auto_archive_duration", "invitable", "applied_tags"}
)
"""Fields that the member who started a thread may change. Others need MANAGE_THREADS."""


def thread_audit(before: Channel | None, after: Channel | None) -> AuditDraft:
    """Return the audit entry for a thread that was created, changed or deleted."""
    thread = after or before
    assert thread is not None
    action = AuditAction.THREAD_UPDATE
    if before is None or after is None:
        action = AuditAction.THREAD_DELETE if before else AuditAction.THREAD_CREATE
    tags = FieldChange("applied_tags", _tag_ids(before), _tag_ids(after))
    answer = FieldChange("answer_id", _answer_id(before), _answer_id(after))
    changes = [*diff_fields(before, after, AUDITED_FIELDS), tags, answer]
    return AuditDraft(action, thread.id, changes, channel=thread)


def _answer_id(post: Channel | None) -> str | None:
    answer_id = post and (post.answer_id or post.answer_post_id)
    return str(answer_id) if answer_id else None


def _tag_ids(post: Channel | None) -> list[str] | None:
    return [str(tag_id) for tag_id in post.applied_tags] or None if post else None


async def render_current_thread(scope: ChannelScope) -> ThreadObject:
    """Serialize the scope's thread with up-to-date counters."""
    await catch_up(scope.runtime)
    return render_thread(scope.aggregate, scope.thread, scope.caller.user_id)


async def update_thread(scope: ChannelScope, body: ChannelPatch) -> ThreadObject:
    """Update a thread or post."""
    thread, now_ms = scope.thread, scope.runtime.wall_ms()
    before = thread.channel
    requested = _requested_values(before, body) | post_values(scope, body)
    values = {name: value for name, value in requested.items() if value != getattr(before, name)}
    _require_edit_permission(scope, before, values)
    if values.get("archived") and await is_kept_by_pin(scope.runtime, before):
        scope.require(P.MANAGE_THREADS)  # Archiving unpins, so other people's replies would expire.
    if not values:
        return await render_current_thread(scope)
    after = replace(before, **values)
    if "name" in values:
        await require_changeable_notices(scope, after.id)
        await screen_title(scope, after)
        in_public = writes_in_public(scope, body)
        after = replace(after, renamed_by=scope.caller.user_id, renamed_in_public=in_public)
        after = replace(after, bridged_title_ms=title_mark(scope))
    if after.archived and not before.archived:
        after = as_archived(replace(thread, channel=after), now_ms)
    elif "archived" in values or "auto_archive_duration" in values:
        after = replace(after, archive_changed_ms=now_ms)
    after = replace(after, name_words=searchable_name(after.name))
    if before.flags & ~after.flags & PINNED:
        await postpone_expiry(scope.runtime, scope.guild.id, "pinned_post", [before.id])
    unarchived = before.archived and not after.archived
    save, events = free_active_thread_slot(scope) if unarchived else ([], [])
    await scope.commit(
        save=[*save, after],
        audit=[thread_audit(before, after)],
        events=[*events, ThreadUpdate(after.id, unarchived)],
    )
    if "name" in values:
        await update_thread_notices(scope, after.id)
    return await render_current_thread(scope)


def _requested_values(thread: Channel, body: ChannelPatch) -> dict[str, Any]:
    """Return the requested fields of a thread. A null changes nothing, or ends slow mode."""
    if body.name == "":
        raise invalid_form(EMPTY_NAME_PROBLEM)
    names = ["name", "archived", "locked", "auto_archive_duration"]
    if thread.type == ChannelType.PRIVATE_THREAD:
        names.append("invitable")
    values = {name: getattr(body, name) for name in names}
    if body.rate_limit_per_user is not UNSET:
        values["rate_limit_per_user"] = body.rate_limit_per_user or 0
    return {name: value for name, value in values.items() if value not in (UNSET, None)}


def _require_edit_permission(scope: ChannelScope, thread: Channel, values: dict[str, Any]) -> None:
    """Raise unless the caller may give a thread these new values."""
    # Moderators lock and unlock archived threads without bringing them back.
    if thread.archived and "archived" not in values and values.keys() - {"locked"}:
        raise ApiError(THREAD_ARCHIVED)
    if (
        values
        and not scope.has_permission(P.MANAGE_THREADS)
        and scope.has_permission(P.SEND_MESSAGES)
    ):
        if thread.locked:
            raise ApiError(THREAD_LOCKED)
        is_creator = thread.owner_id == scope.caller.user_id
        if values == {"archived": False} or (
            is_creator and values.keys() <= _OWNER_EDITABLE_FIELDS
        ):
            return
    if values:
        scope.require(P.MANAGE_THREADS)


async def delete_thread(scope: ChannelScope) -> ThreadObject:
    """Delete a thread, which can be restored for a time. The message that it started from stays.

    Without MANAGE_THREADS, users can erase their own posts until someone replies.
    """
    thread = scope.thread
    channel, rendered = thread.channel, render_thread(scope.aggregate, thread)
    events = [ThreadDelete(channel.id, channel, tuple(thread.members.values()))]
    if not scope.has_permission(P.MANAGE_THREADS) and await _is_own_unanswered_post(scope):
        await redact(scope.runtime.metadata.redact_titles([channel.id]))
        audit = [thread_audit(replace(channel, name=DELETED_NAME), None)]
        await scope.commit(delete=[channel], audit=audit, events=events, recorded=True)
        purge_channels(scope.runtime, [channel.id])
        return rendered
    scope.require(P.MANAGE_THREADS)
    await scope.commit(hide=[channel], audit=[thread_audit(channel, None)], events=events)
    with suppress(ApiError):  # The disk is full. A flag without a thread is harmless.
        await set_thread_flag(scope, channel.parent_id or 0, channel.id, has_thread=False)
    await update_thread_notices(scope, channel.id)
    return rendered


async def _is_own_unanswered_post(scope: ChannelScope) -> bool:
    post, runtime = scope.channel, scope.runtime
    if post.owner_id != scope.caller.user_id:
        return False
    first = await try_fetch_message(runtime, post.id, post.id)
    return (
        not (first and await is_shared_work(scope, first))
        and not post.locked
        and scope.snapshot.channels[post.parent_id or 0].type in FORUM_TYPES
        and not await runtime.metadata.has_retained_replies(post.id, scope.caller.user_id)
        # Replies that were moved here can be older than the first message.
        and not await runtime.log.page(post.id, 1, before=post.id)
        and runtime.log.last_id(post.id) in (None, post.id)
        and not runtime.log.gaps(post.id)
    )


async def require_changeable_notices(scope: GuildScope, thread_id: int) -> None:
    """Raise `ApiError` if a rename would leave the old title in a notice. Nothing retries that."""
    runtime = scope.runtime
    if not runtime.stamps.message_status.may_destroy:
        notices = await runtime.metadata.copies_of([thread_id])
        runtime.stamps.require_changeable(notice.id for notice in notices)


async def update_thread_notices(scope: GuildScope, thread_id: int) -> None:
    """Give the messages that announce a thread its current title, or none if it is deleted."""
    with suppress(ApiError):  # The disk is full. `sync_stale` still follows a deletion.
        await sync_copies(scope.runtime, await scope.runtime.metadata.copies_of([thread_id]))


async def set_thread_flag(
    scope: GuildScope, channel_id: int, message_id: int, *, has_thread: bool
) -> None:
    """Set or clear the HAS_THREAD flag of a message, if the message exists."""
    runtime = scope.runtime
    await runtime.log.preload(scope.aggregate.id, [(channel_id, message_id)])
    if (first := try_decode_message(runtime.log.get(channel_id, message_id))) is None:
        return
    await runtime.log.preload(scope.aggregate.id, with_referenced_key(first))
    await load_message_users(runtime, [first, get_referenced_message(scope, first)])
    # Read the message again, because an edit may have come in.
    if (before := try_decode_message(runtime.log.get(channel_id, message_id))) is None:
        return
    flags = before.flags & ~MessageFlag.HAS_THREAD | (MessageFlag.HAS_THREAD if has_thread else 0)
    after = replace(before, flags=flags)
    entry = LogEntry(EntryKind.UPDATE, channel_id, message_id, encode_record(after))
    with suppress(EntryNotFoundError):
        await runtime.append(
            scope.aggregate, entry, MessageUpdate(after, get_referenced_message(scope, after))
        )
