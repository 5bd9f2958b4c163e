"""Deletes everything that deleted accounts have written."""

from msgspec import Struct

from hearth.actions.messages.bulk_delete import PAGE_SIZE, delete_with_undo
from hearth.actions.messages.render import decode_messages
from hearth.actions.threads.purge import ThreadSweep, sweep_threads
from hearth.core.errors import UNAUTHORIZED, ApiError
from hearth.core.ids import MAX_ID
from hearth.core.imports.authors import ALL_GUILDS, PURGED, hash_author_id
from hearth.core.imports.claims.models import ERASED, Objection
from hearth.core.messages.erasure.models import Erasure
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.runtime.dispatch import dispatch
from hearth.runtime.maintenance import redact
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope, GuildScope

PAGES_PER_CALL = 50
"""Keeps each call short, because it may go to another leader."""


class PurgeForm(Struct):
    """The users whose messages are deleted, and the ID below which to continue."""

    user_ids: list[int]
    before: int = MAX_ID


async def purge_users(runtime: Runtime, user_ids: list[int]) -> None:
    """Purge users from the channels they wrote in. `finish_deletions` resumes after a crash."""
    metadata = runtime.metadata
    for user_id in user_ids:
        await dispatch(
            runtime, OPERATIONS["withdraw_claimed"], SYSTEM, {"user_id": user_id, "purge": 1}
        )
        while retained := await metadata.list_retained_messages_by_author(user_id, 0, PAGE_SIZE):
            await runtime.write([], retained)
    for channel_id in await _channels_of(runtime, user_ids):
        key = await runtime.aggregate_id_of(channel_id) or channel_id
        name, params = "delete_messages_of", {"channel_id": channel_id}
        if key != channel_id:
            # Not as `channel_id`, for which the dispatcher would load each archived thread.
            name, params = "delete_guild_messages_of", {"guild_id": key, "place_id": channel_id}
        form = PurgeForm(user_ids)
        try:
            while form.before:
                result = await dispatch(runtime, OPERATIONS[name], SYSTEM, params, form)
                form.before = result.value
        except ApiError as exc:
            if exc.error.status >= 500:  # Otherwise, the channel is gone in the meantime.
                raise
    for guild_id in await metadata.guilds_with_threads_by(user_ids):
        await sweep_threads(runtime, guild_id, [*map(ThreadSweep, user_ids)])
    for user_id in user_ids:
        await redact(metadata.redact_user(user_id, purge=True))
    await runtime.write([Erasure(user_id=user_id, state=ERASED) for user_id in user_ids])


async def _channels_of(runtime: Runtime, user_ids: list[int]) -> list[int]:
    return sorted({id for user in user_ids for id in await runtime.log.channels_of_author(user)})


async def find_started_purges(runtime: Runtime, user_ids: list[int]) -> list[int]:
    """Return the users whose purge has begun. An objection records that, so restores keep it."""
    return await _find_erased(runtime, PURGED, user_ids)


async def adopt_legacy_purges(runtime: Runtime, user_ids: list[int]) -> None:
    """Record the purges among the deletions of earlier versions.

    Those left the same row as an objection to imports. Only a purge left no messages.
    """
    purged = {*await _find_erased(runtime, ALL_GUILDS, user_ids)}
    for channel_id in await _channels_of(runtime, [*purged]):
        before = MAX_ID
        while purged and before:
            page = decode_messages(await runtime.log.page(channel_id, PAGE_SIZE, before=before))
            purged -= {row.author_id for row in page}
            before = page[-1].id if page else 0
    if purged:
        marks = (hash_author_id(runtime.settings.key, PURGED, id) for id in purged)
        await runtime.write([Objection(mark=mark, state=ERASED) for mark in marks])


async def _find_erased(runtime: Runtime, namespace: int, user_ids: list[int]) -> list[int]:
    marks = {hash_author_id(runtime.settings.key, namespace, id): id for id in user_ids}
    states = await runtime.metadata.get_objections(marks)
    return [marks[mark] for mark, state in states.items() if state == ERASED]


@operation(name="delete_messages_of")
async def delete_messages_of(scope: ChannelScope, body: PurgeForm) -> int:
    """Delete the messages of users in a DM, a page at a time."""
    return await _delete_messages(scope, scope.channel.id, body)


@operation(name="delete_guild_messages_of")
async def delete_guild_messages_of(scope: GuildScope, body: PurgeForm) -> int:
    """Delete the messages of users in a channel or thread of a guild, also in a deleted one."""
    return await _delete_messages(scope, int(scope.params["place_id"]), body)


async def _delete_messages(scope: GuildScope, channel_id: int, form: PurgeForm) -> int:
    """Scan some pages, and return the ID below which to continue, or 0."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    authors, before = {*form.user_ids}, form.before
    for _ in range(PAGES_PER_CALL):
        page = decode_messages(await scope.runtime.log.page(channel_id, PAGE_SIZE, before=before))
        if not page:
            return 0
        targets = [message for message in page if message.author_id in authors]
        await delete_with_undo(scope, channel_id, targets, lambda _: None)
        before = page[-1].id
    return before
