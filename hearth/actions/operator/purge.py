"""Deletes everything that deleted accounts have written."""

from msgspec import Struct

from hearth.actions.messages.authored import iter_authored
from hearth.actions.messages.bulk_delete import PAGE_SIZE, delete_with_undo
from hearth.actions.messages.moves.lookup import iter_moved
from hearth.actions.messages.orphans import delete_orphans, find_orphan_aggregate
from hearth.actions.messages.pages.erasure import purge_page_edits
from hearth.actions.messages.render import decode_messages
from hearth.actions.threads.purge import purge_threads
from hearth.core.errors import UNAUTHORIZED, UNKNOWN_GUILD, ApiError
from hearth.core.imports.authors import ALL_GUILDS, PURGED, hash_author_id
from hearth.core.imports.claims.models import ERASED, Objection
from hearth.core.messages.erasure.models import Erasure
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.runtime.dispatch import dispatch, dispatch_to_all
from hearth.runtime.maintenance import redact, unknown_channels
from hearth.runtime.partitions import NotLeaderError
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope, GuildLeaderScope, GuildScope, SystemScope


class PurgeForm(Struct):
    """Messages to delete, if one of these users is still their author."""

    user_ids: list[int]
    message_ids: list[int] = []


# On a crash: an outbox entry repeats the step.
async def purge_users(runtime: Runtime, user_ids: list[int]) -> None:
    """Delete users' messages and threads. Safe to repeat."""
    metadata = runtime.metadata
    await purge_page_edits(runtime, user_ids)
    for user_id in user_ids:
        handler = OPERATIONS["withdraw_claimed"].handler
        await dispatch(runtime, handler, SYSTEM, {"user_id": user_id, "purge": 1})
        while retained := await metadata.list_retained_messages_by_author(user_id, 0, PAGE_SIZE):
            await runtime.write([], retained)
    async for pages in iter_authored(runtime.log, user_ids, PAGE_SIZE):
        for channel_id, messages in pages:
            form = PurgeForm(user_ids, [message.id for message in messages])
            await _request_deletion(runtime, channel_id, form)
    async for moved in iter_moved(runtime):
        for message in moved:
            if message.author_id in user_ids:
                form = PurgeForm(user_ids, [message.id])
                await _request_deletion(runtime, message.channel_id, form)
    for guild_id in await metadata.guilds_with_threads_by(user_ids):
        await purge_threads(runtime, guild_id, user_ids)
    for user_id in user_ids:
        await redact(metadata.redact_user(user_id, purge=True))
        if runtime.log.lookup is not None:
            await runtime.log.lookup.forget_author(user_id)
    await runtime.write([Erasure(user_id=user_id, state=ERASED) for user_id in user_ids])


# On a crash: an outbox entry repeats the step.
async def _request_deletion(runtime: Runtime, channel_id: int, form: PurgeForm) -> None:
    if await unknown_channels(runtime, [channel_id]):
        params = {"place_id": channel_id}
        if not any(await dispatch_to_all(runtime, delete_orphaned_messages, SYSTEM, params, form)):
            raise NotLeaderError(channel_id)  # Its partition is moving.
        return
    handler = delete_messages_of
    params = {"channel_id": channel_id}
    if guild_id := await runtime.guild_id_of(channel_id):
        # Not as `channel_id`, because the dispatcher rejects deleted channels.
        handler = delete_guild_messages_of
        params = {"guild_id": guild_id, "place_id": channel_id}
    try:
        await dispatch(runtime, handler, SYSTEM, params, form)
    except ApiError as exc:
        if exc.error is UNKNOWN_GUILD:
            await dispatch(runtime, delete_hidden_messages, SYSTEM, params, form)
        elif exc.error.status >= 500:  # Otherwise, the channel is gone in the meantime.
            raise


async def find_started_purges(runtime: Runtime, user_ids: list[int]) -> list[int]:
    """Return the users whose purge has begun. An objection records that, so restores keep it."""
    return await _find_erased(runtime, PURGED, user_ids)


async def adopt_legacy_purges(runtime: Runtime, user_ids: list[int]) -> None:
    """Record the purges among the deletions of earlier versions.

    Those left the same row as an objection to imports. Only a purge left no messages.
    """
    purged = {*await _find_erased(runtime, ALL_GUILDS, user_ids)}
    async for pages in iter_authored(runtime.log, [*purged], PAGE_SIZE):
        purged -= {message.author_id for page in pages for message in page.messages}
        if not purged:
            break
    if purged:
        marks = (hash_author_id(runtime.settings.key, PURGED, id) for id in purged)
        await runtime.write([Objection(mark=mark, state=ERASED) for mark in marks])


async def _find_erased(runtime: Runtime, namespace: int, user_ids: list[int]) -> list[int]:
    marks = {hash_author_id(runtime.settings.key, namespace, id): id for id in user_ids}
    states = await runtime.metadata.get_objections(marks)
    return [marks[mark] for mark, state in states.items() if state == ERASED]


@operation()
async def delete_messages_of(scope: ChannelScope, body: PurgeForm) -> None:
    """Delete the messages of users in a DM, a page at a time."""
    await _delete_messages(scope, scope.channel.id, body)


@operation()
async def delete_guild_messages_of(scope: GuildScope, body: PurgeForm) -> None:
    """Delete the messages of users in a channel or thread of a guild, also in a deleted one."""
    await _delete_messages(scope, int(scope.params["place_id"]), body)


@operation()
async def delete_hidden_messages(scope: GuildLeaderScope, body: PurgeForm) -> None:
    """Delete messages in a deleted guild, so that they don't come back with it."""
    channel_id = int(scope.params["place_id"])
    await delete_orphans(scope.runtime, scope.aggregate.id, channel_id, body.message_ids)


@operation(runs_on="any_leader")
async def delete_orphaned_messages(scope: SystemScope, body: PurgeForm) -> bool:
    """Delete messages in a channel that SQL lacks. Return whether this process leads it."""
    runtime, channel_id = scope.runtime, int(scope.params["place_id"])
    aggregate_id = await find_orphan_aggregate(runtime, channel_id)
    if is_led := runtime.jobs.covers(aggregate_id):
        await delete_orphans(runtime, aggregate_id, channel_id, body.message_ids)
    return is_led


async def _delete_messages(scope: GuildScope, channel_id: int, form: PurgeForm) -> None:
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    records = await scope.runtime.log.fetch([(channel_id, id) for id in form.message_ids])
    targets = [item for item in decode_messages(records) if item.author_id in form.user_ids]
    await delete_with_undo(scope, channel_id, targets, lambda _: None)
