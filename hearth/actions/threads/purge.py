"""Removes the threads of users whose messages are deleted, and brings them back for an undo.

A thread in which nobody else wrote is deleted. Any other one stays, without its title.
"""

from collections.abc import Collection, Sequence
from contextlib import suppress
from typing import Any

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.render import decode_messages
from hearth.actions.threads.update import (
    require_changeable_notices,
    set_thread_flag,
    update_thread_notices,
)
from hearth.core.commits import Entity
from hearth.core.errors import UNAUTHORIZED, UNKNOWN_GUILD, ApiError
from hearth.core.guilds.channels import Channel
from hearth.core.ids import MAX_ID, first_id
from hearth.core.messages.erasure.models import DELETED_NAME, RetainedTitle
from hearth.core.messages.models import MessageType
from hearth.core.moderation.undo.models import DeletedChannel
from hearth.core.operations import SYSTEM, operation
from hearth.core.threads.events import ThreadCreate, ThreadDelete, ThreadUpdate
from hearth.core.threads.models import Thread, searchable_name
from hearth.core.threads.snapshots import thread_rows
from hearth.runtime.dispatch import dispatch
from hearth.runtime.maintenance import purge_channels, redact
from hearth.runtime.moderation.retention import postpone_expiry
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope


class ThreadSweep(Struct, frozen=True):
    """A user's threads created within an ID range. `action_id` retains them for undo."""

    user_id: int
    oldest: int = 0
    newest: int = MAX_ID
    action_id: int | None = None


# On a crash: a job repeats the step.
async def sweep_threads(runtime: Runtime, guild_id: int, sweeps: Sequence[ThreadSweep]) -> None:
    """Remove threads after their owners' messages. The caller must not hold the guild's lock."""
    sweeps_by_user = {sweep.user_id: sweep for sweep in sweeps}
    ids = await runtime.metadata.threads_started_by(guild_id, sweeps_by_user)
    for thread in await runtime.metadata.threads(guild_id, ids, deleted=True):
        channel, sweep = thread.channel, sweeps_by_user[thread.channel.owner_id or 0]
        # A thread is no newer than the newest ID, even if a clock that was ahead has dated it.
        started_id = min(first_id(channel.created_at_ms or 0), max(runtime.ids.last, channel.id))
        if sweep.oldest <= started_id <= sweep.newest:
            params = {"guild_id": guild_id, "place_id": channel.id}
            await dispatch(runtime, sweep_thread, SYSTEM, params, sweep)


async def purge_threads(runtime: Runtime, guild_id: int, user_ids: Sequence[int]) -> None:
    """Remove all threads of some users. In a deleted guild, they only lose their titles."""
    try:
        await sweep_threads(runtime, guild_id, [*map(ThreadSweep, user_ids)])
    except ApiError as exc:
        if exc.error is not UNKNOWN_GUILD:
            raise
        ids = await runtime.metadata.threads_started_by(guild_id, user_ids)
        await redact(runtime.metadata.redact_titles(ids))
        threads = await runtime.metadata.threads(guild_id, ids, deleted=True)
        await runtime.write([_with_title(thread.channel, DELETED_NAME) for thread in threads])


@operation(lock="call")
async def sweep_thread(scope: GuildScope, body: ThreadSweep) -> None:
    """Delete a thread whose owner's messages were deleted, or only its title if others wrote."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    await remove_thread(scope, int(scope.params["place_id"]), body)


async def remove_thread(scope: GuildScope, id: int, body: ThreadSweep) -> None:
    """Delete an empty thread, or the title of any other. The caller holds the guild's lock."""
    runtime = scope.runtime
    actions = await runtime.metadata.get_moderator_actions(scope.guild.id, [body.action_id or 0])
    thread = await _load_thread(scope, id)
    if thread is None or (actions and (actions[0].undone or thread.channel.name == DELETED_NAME)):
        return
    channel, undo_rows = thread.channel, list[Entity]()
    if actions:
        undo_rows.append(
            RetainedTitle(
                thread_id=id, action_id=actions[0].id, user_id=body.user_id, name=channel.name
            )
        )
    else:
        await redact(runtime.metadata.redact_titles([id]))
    untitled = _with_title(channel, DELETED_NAME)
    if not _is_in_snapshot(scope, id) or await _has_replies(runtime, channel):
        await _save_thread(scope, untitled, store_only=undo_rows)
        return
    events = [ThreadDelete(id, channel, tuple(thread.members.values()))]
    if actions:
        tombstone = DeletedChannel(channel_id=id, action_id=actions[0].id)
        await scope.commit(
            hide=[channel], store_only=[untitled, tombstone, *undo_rows], events=events
        )
    else:
        await scope.commit(delete=[channel], events=events)
        purge_channels(runtime, [id])
    with suppress(ApiError):  # The disk is full. A flag without a thread is harmless.
        await set_thread_flag(scope, channel.parent_id or 0, id, has_thread=False)


async def change_thread(scope: GuildScope, id: int, **fields: Any) -> None:
    """Set a thread's fields, unless it is gone. The caller holds the guild's lock."""
    if thread := await _load_thread(scope, id):
        channel = replace(thread.channel, **fields)
        await _save_thread(scope, _with_title(channel, channel.name))


async def restore_threads(scope: GuildScope, action_ids: Collection[int]) -> None:
    """Bring back the threads and titles of undone actions. The caller holds the guild's lock."""
    metadata = scope.runtime.metadata
    if not (titles := await metadata.retained_titles(action_ids)):
        return
    await postpone_expiry(
        scope.runtime, scope.guild.id, "channel", [title.thread_id for title in titles]
    )
    tombstones = {
        tombstone for tombstone, _ in await metadata.list_deleted_channels(scope.guild.id)
    }
    for title in titles:
        if (thread := await _load_thread(scope, title.thread_id)) is None:
            continue
        channel = thread.channel
        if channel.name == DELETED_NAME:  # A moderator may have chosen another title since.
            channel = _with_title(channel, title.name)
        tombstone = DeletedChannel(channel_id=channel.id, action_id=title.action_id)
        if tombstone not in tombstones:
            await _save_thread(scope, channel)
        elif channel.archived or not _is_in_snapshot(scope, channel.parent_id or 0):
            await scope.commit(delete=[tombstone], store_only=[channel])
        else:
            rows = thread_rows([replace(thread, channel=channel)])
            events = [ThreadCreate(channel.id, newly_created=False)]
            await scope.commit(save=rows, delete=[tombstone], events=events)
        if tombstone in tombstones:
            await set_thread_flag(scope, channel.parent_id or 0, channel.id, has_thread=True)
        await scope.runtime.write([], [title])


async def _load_thread(scope: GuildScope, id: int) -> Thread | None:
    await scope.runtime.archived_threads.load(scope.aggregate, id)
    return next(
        iter(await scope.runtime.metadata.threads(scope.guild.id, [id], deleted=True)), None
    )


def _is_in_snapshot(scope: GuildScope, id: int) -> bool:
    return (scope.aggregate.snapshot or scope.snapshot).channel(id) is not None


def _with_title(channel: Channel, name: str) -> Channel:
    return replace(channel, name=name, name_words=searchable_name(name))


async def _has_replies(runtime: Runtime, thread: Channel) -> bool:
    if runtime.log.gaps(thread.id):  # A repair may bring replies back.
        return True
    return await runtime.metadata.has_retained_replies(thread.id, thread.owner_id or 0) or any(
        message.type != MessageType.THREAD_STARTER_MESSAGE
        for message in decode_messages(await runtime.log.page(thread.id, 2))
    )


async def _save_thread(
    scope: GuildScope, thread: Channel, store_only: Sequence[Entity] = ()
) -> None:
    if _is_in_snapshot(scope, thread.id):
        before = scope.snapshot.channel(thread.id)
        if before is not None and before.name != thread.name:
            await require_changeable_notices(scope, thread.id)
        await scope.commit(save=[thread], store_only=store_only, events=[ThreadUpdate(thread.id)])
        await update_thread_notices(scope, thread.id)
    else:
        await scope.runtime.write([thread, *store_only])
