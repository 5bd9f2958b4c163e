"""Changes and deletes threads. `update_channel` and `delete_channel` lead here."""

from contextlib import suppress
from typing import Any

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.messages.automod import screen_title
from hearth.actions.messages.consumers.unread import update_counters
from hearth.actions.messages.copy_sync import sync
from hearth.actions.messages.in_threads import archived, room_for_one
from hearth.actions.messages.reading import load_named, readable, referenced_by
from hearth.actions.threads.tags import post_values
from hearth.core.errors import THREAD_ARCHIVED, THREAD_LOCKED, Refused, invalid_form
from hearth.core.events.messages import MessageUpdate
from hearth.core.events.threads import ThreadDelete, ThreadUpdate, shown_thread
from hearth.core.models.audit import AuditAction
from hearth.core.models.channels import FORUMS, NAMELESS, Channel, ChannelPatch, ChannelType
from hearth.core.models.erasure import DELETED_NAME
from hearth.core.models.messages import MessageFlag
from hearth.core.models.threads import ThreadObject, searchable
from hearth.core.patch import Change, changes
from hearth.core.permissions import P
from hearth.core.ports.message_log import Entry, Kind, Missing
from hearth.core.record import encode
from hearth.world.scopes import Audit, InChannel, InGuild
from hearth.world.upkeep import purge, redact

AUDITED = (
    "name",
    "type",
    "archived",
    "locked",
    "invitable",
    "auto_archive_duration",
    "rate_limit_per_user",
    "flags",
)

_BY_OWNER = frozenset({"name", "archived", "auto_archive_duration", "invitable", "applied_tags"})
"""Fields that the member who started a thread may change. Others need MANAGE_THREADS."""


def thread_audit(before: Channel | None, after: Channel | None) -> Audit:
    """Return the audit entry for a thread that was created, changed or deleted."""
    thread = after or before
    assert thread is not None
    action = AuditAction.THREAD_UPDATE
    if before is None or after is None:
        action = AuditAction.THREAD_DELETE if before else AuditAction.THREAD_CREATE
    tags = Change("applied_tags", _tag_ids(before), _tag_ids(after))
    return Audit(action, thread.id, [*changes(before, after, AUDITED), tags], channel=thread)


def _tag_ids(post: Channel | None) -> list[str] | None:
    return [str(tag_id) for tag_id in post.applied_tags] or None if post else None


async def current_thread(here: InChannel) -> ThreadObject:
    """Return the scope's thread for the caller, with the messages of the last second counted."""
    await update_counters(here.world)
    return shown_thread(here.home, here.thread, here.who.user_id)


async def update_thread(here: InChannel, body: ChannelPatch) -> ThreadObject:
    """Change a thread or post."""
    thread, now_ms = here.thread, here.world.wall_ms()
    before = thread.channel
    asked = _values(before, body) | post_values(here, body)
    values = {name: value for name, value in asked.items() if value != getattr(before, name)}
    _may_change(here, before, values)
    if not values:
        return await current_thread(here)
    after = replace(before, **values)
    if "name" in values:
        await screen_title(here, after)
    if after.archived and not before.archived:
        after = archived(replace(thread, channel=after), now_ms)
    elif "archived" in values or "auto_archive_duration" in values:
        after = replace(after, archive_changed_ms=now_ms)
    after = replace(after, name_words=searchable(after.name))
    unarchived = before.archived and not after.archived
    save, tell = room_for_one(here) if unarchived else ([], [])
    await here.commit(
        save=[*save, after],
        audit=[thread_audit(before, after)],
        tell=[*tell, ThreadUpdate(after.id, unarchived)],
    )
    if "name" in values:
        await update_notices(here, after.id)
    return await current_thread(here)


def _values(thread: Channel, body: ChannelPatch) -> dict[str, Any]:
    """Return the requested fields of a thread. A null changes nothing, or ends slow mode."""
    if body.name == "":
        raise invalid_form(NAMELESS)
    names = ["name", "archived", "locked", "auto_archive_duration"]
    if thread.type == ChannelType.PRIVATE_THREAD:
        names.append("invitable")
    values = {name: getattr(body, name) for name in names}
    if body.rate_limit_per_user is not UNSET:
        values["rate_limit_per_user"] = body.rate_limit_per_user or 0
    return {name: value for name, value in values.items() if value not in (UNSET, None)}


def _may_change(here: InChannel, thread: Channel, values: dict[str, Any]) -> None:
    """Refuse unless the caller may give a thread these new values."""
    # Moderators lock and unlock archived threads without bringing them back.
    if thread.archived and "archived" not in values and values.keys() - {"locked"}:
        raise Refused(THREAD_ARCHIVED)
    if values and not here.may(P.MANAGE_THREADS) and here.may(P.SEND_MESSAGES):
        if thread.locked:
            raise Refused(THREAD_LOCKED)
        own = thread.owner_id == here.who.user_id
        if values == {"archived": False} or (own and values.keys() <= _BY_OWNER):
            return
    if values:
        here.require(P.MANAGE_THREADS)


async def delete_thread(here: InChannel) -> ThreadObject:
    """Delete a thread, which can be restored for a time. The message that it started from stays.

    Without MANAGE_THREADS, people can erase their own posts until somebody replies.
    """
    thread = here.thread
    channel, shown = thread.channel, shown_thread(here.home, thread)
    tell = [ThreadDelete(channel.id, channel, tuple(thread.members.values()))]
    if not here.may(P.MANAGE_THREADS) and await _is_own_unanswered_post(here):
        await redact(here.world.directory.redact_titles([channel.id]))
        audit = [thread_audit(replace(channel, name=DELETED_NAME), None)]
        await here.commit(delete=[channel], audit=audit, tell=tell, recorded=True)
        purge(here.world, [channel.id])
        return shown
    here.require(P.MANAGE_THREADS)
    await here.commit(hide=[channel], audit=[thread_audit(channel, None)], tell=tell)
    with suppress(Refused):  # The disk is full. A flag without a thread does no harm.
        await mark_message(here, channel.parent_id or 0, channel.id, has_thread=False)
    await update_notices(here, channel.id)
    return shown


async def _is_own_unanswered_post(here: InChannel) -> bool:
    post, world = here.channel, here.world
    return (
        post.owner_id == here.who.user_id
        and not post.locked
        and here.snapshot.channels[post.parent_id or 0].type in FORUMS
        and not await world.directory.has_kept_replies(post.id, here.who.user_id)
        and world.log.last_id(post.id) in (None, post.id)
    )


async def update_notices(here: InGuild, thread_id: int) -> None:
    """Give the messages that announce a thread its present title, or none if it is deleted."""
    with suppress(Refused):  # The disk is full. `sync_stale` still follows a deletion.
        await sync(here.world, await here.world.directory.copies_of([thread_id]))


async def mark_message(
    here: InGuild, channel_id: int, message_id: int, *, has_thread: bool
) -> None:
    """Set or clear the flag HAS_THREAD of a message, if the message exists."""
    world = here.world
    if (first := readable(world.log.get(channel_id, message_id))) is None:
        return
    await load_named(world, [first, referenced_by(here, first)])
    # Read the message again, because an edit may have come in.
    if (before := readable(world.log.get(channel_id, message_id))) is None:
        return
    flags = before.flags & ~MessageFlag.HAS_THREAD | (MessageFlag.HAS_THREAD if has_thread else 0)
    after = replace(before, flags=flags)
    entry = Entry(Kind.UPDATE, channel_id, message_id, encode(after))
    with suppress(Missing):
        await world.post(here.home, entry, MessageUpdate(after, referenced_by(here, after)))
