"""Applies claims to stored messages: rewrites authors and mentions, or deletes messages.

Mentions have no index, so a sweep scans the whole guild once for all pending changes. One that only
erases uses the log's author index, if there is one. Sweeps are idempotent, and their rows are kept
until they finish.
"""

import time
from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

from msgspec.structs import replace

from hearth.actions.messages.bulk_delete import PAGE_SIZE, delete_with_undo
from hearth.actions.messages.characters import mark_character_authors
from hearth.actions.messages.consumers.journal import throttle_since
from hearth.actions.messages.render import decode_messages, try_decode_message
from hearth.actions.messages.rewrite import rewrite_messages
from hearth.actions.messages.undo import undo_lock
from hearth.actions.threads.purge import ThreadSweep, sweep_threads
from hearth.core.batches import batched
from hearth.core.errors import UNAUTHORIZED, ApiError
from hearth.core.imports.authors import original_author_id, reattribute, referenced_user_ids
from hearth.core.imports.claims.models import AuthorSweep
from hearth.core.messages.events import MessagesRestore
from hearth.core.messages.log import MessageLookup
from hearth.core.messages.record import encode_record
from hearth.core.operations import SYSTEM, operation
from hearth.runtime.dispatch import dispatch
from hearth.runtime.maintenance import redact
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope

READ_BATCH_SIZE = 400
"""Messages read per batch, which takes about a millisecond."""


class ReassignmentPlan(NamedTuple):
    """The claimant, or None, for each changed author, and the authors to erase."""

    claimers: dict[int, int | None]
    erased: set[int]


# On a crash: a job repeats the step.
async def sweep_all(runtime: Runtime) -> None:
    """Apply all pending claim changes in the guilds that this process leads."""
    for guild_id in dict.fromkeys(
        sweep.guild_id for sweep in await runtime.metadata.list_author_sweeps()
    ):
        if runtime.jobs.covers(guild_id):
            await dispatch(runtime, sweep_authors, SYSTEM, {"guild_id": guild_id})


@operation()
async def sweep_authors(scope: GuildScope) -> None:
    """Reassign or delete the messages of authors whose claim or state has changed."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    runtime, metadata, guild_id = scope.runtime, scope.runtime.metadata, scope.guild.id
    async with runtime.jobs.step(guild_id), runtime.claims.sweep_lock:
        # Let a running import finish its page. Its later pages will see these changes.
        async with runtime.claims.write_lock(guild_id):
            sweeps = [
                item for item in await metadata.list_author_sweeps() if item.guild_id == guild_id
            ]
        if not sweeps:
            return
        ids = {sweep.author_id for sweep in sweeps}
        plan = ReassignmentPlan(
            dict.fromkeys(ids), await metadata.get_erased_author_ids(guild_id, ids)
        )
        for claim in await metadata.get_claims(guild_id, ids):
            plan.claimers[claim.author_id] = claim.user_id
        await runtime.load_users(claimer for claimer in plan.claimers.values() if claimer)
        if runtime.log.lookup is not None and _only_erases(sweeps, plan):
            await _erase_by_index(scope, runtime.log.lookup, plan)
        else:
            await _sweep_guild(scope, plan)
        await _sweep_retained(scope, sweeps, plan)
        await sweep_threads(runtime, guild_id, [*map(ThreadSweep, plan.erased)])
        for author_id in plan.erased:
            await redact(metadata.redact_user(author_id, purge=True))
        await runtime.write([], sweeps)


def _only_erases(sweeps: Sequence[AuthorSweep], plan: ReassignmentPlan) -> bool:
    """Return whether no claim has changed. An erasure adds one row, with the current claimant."""
    return len(sweeps) == len(plan.erased) and all(
        sweep.user_id == plan.claimers[sweep.author_id] for sweep in sweeps
    )


async def _erase_by_index(scope: GuildScope, lookup: MessageLookup, plan: ReassignmentPlan) -> None:
    runtime = scope.runtime
    for user_id in {*plan.erased, *filter(None, plan.claimers.values())}:
        async for channel_id, ids in lookup.ids_by_user(user_id, PAGE_SIZE):
            scope.aggregate.used_at = runtime.clock.now()
            if await runtime.aggregate_id_of(channel_id) == scope.guild.id:
                page = decode_messages(await runtime.log.fetch([(channel_id, id) for id in ids]))
                if erased := [item for item in page if original_author_id(item) in plan.erased]:
                    await delete_with_undo(scope, channel_id, erased, lambda message: None)


async def _sweep_guild(scope: GuildScope, plan: ReassignmentPlan) -> None:
    metadata, guild_id = scope.runtime.metadata, scope.guild.id
    deleted = [item.id for _, item in await metadata.list_deleted_channels(guild_id)]
    channel_ids = [*(scope.aggregate.snapshot or scope.snapshot).channels, *deleted]
    for channel_id in dict.fromkeys([*channel_ids, *await metadata.thread_ids(guild_id)]):
        await _sweep_channel(scope, channel_id, plan)


async def _sweep_channel(scope: GuildScope, channel_id: int, plan: ReassignmentPlan) -> None:
    log, ids, moved = scope.runtime.log, plan.claimers.keys(), False
    reassign = partial(reattribute, claimers=plan.claimers)
    await log.load_heads([channel_id])
    before = (log.last_id(channel_id) or 0) + 1
    while before > 1:
        records = await log.page(channel_id, READ_BATCH_SIZE, before=before)
        started_at = time.monotonic()
        page = decode_messages(records)
        affected = [other for other in page if not ids.isdisjoint(referenced_user_ids(other))]
        await throttle_since(started_at)
        for batch in batched(affected, PAGE_SIZE):
            if erased := [other for other in batch if original_author_id(other) in plan.erased]:
                await delete_with_undo(scope, channel_id, erased, lambda message: None)
            await mark_character_authors(scope.runtime, map(reassign, batch))
            moved |= await rewrite_messages(scope, channel_id, [m.id for m in batch], reassign)
        before = page[-1].id if page else 0
        scope.aggregate.used_at = scope.runtime.clock.now()
    if moved:
        # Clients reload the channel. Bots get no events, because these are not edits.
        await scope.runtime.archived_threads.load(scope.aggregate, channel_id)
        scope.publish([MessagesRestore(channel_id, ())])


async def _sweep_retained(
    scope: GuildScope, sweeps: Sequence[AuthorSweep], plan: ReassignmentPlan
) -> None:
    """Apply the plan to deleted messages that are retained for undo."""
    runtime = scope.runtime
    for user_id in {id for sweep in sweeps for id in (sweep.author_id, sweep.user_id) if id}:
        after = 0
        while True:
            async with undo_lock(scope):
                page = await runtime.metadata.list_retained_messages_by_author(
                    user_id, after, PAGE_SIZE
                )
                if not page:
                    break
                after = page[-1].id
                for retained in page:
                    message = try_decode_message(retained.record)
                    if (
                        message is None
                        or await runtime.aggregate_id_of(retained.channel_id) != scope.aggregate.id
                    ):
                        continue
                    if original_author_id(message) in plan.erased:
                        await runtime.write([], [retained])
                    elif (current := reattribute(message, plan.claimers)) != message:
                        moved = replace(
                            retained, author_id=current.author_id, record=encode_record(current)
                        )
                        await runtime.write([moved])
