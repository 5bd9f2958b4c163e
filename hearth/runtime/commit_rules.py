"""The consequences that features attach to every commit, in the order in which they apply.

A rule extends the change, so its consequence shares the transaction with its cause.
"""

from collections.abc import AsyncGenerator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager

from hearth.core.guilds.channels import Channel
from hearth.core.guilds.events import AuditLogEntryCreate, ChannelUpdate
from hearth.core.guilds.members import Member
from hearth.core.moderation.undo.models import DeletedChannel
from hearth.core.oauth.integrations import Integration
from hearth.core.threads.models import ThreadCount
from hearth.core.voice.voice_rooms import derive_voice_rooms, with_moderated_fields
from hearth.runtime.admissions import greeting_steps
from hearth.runtime.change import Change
from hearth.runtime.follow_ups import run_after
from hearth.runtime.guests import confine_guests
from hearth.runtime.moderation.notices import notify_affected_users
from hearth.runtime.moderation.offboarding import offboard
from hearth.runtime.moderation.role_menus import (
    give_auto_role_on_release,
    outdated_menu_steps,
    stale_reaction_steps,
    without_copied_names,
)
from hearth.runtime.moderation.undo import record_commit
from hearth.runtime.outbox import Step
from hearth.runtime.overwrite_limit import limit_overwrites
from hearth.runtime.runtime import Runtime
from hearth.runtime.succession import pass_on_automations


async def _record_for_undo(runtime: Runtime, change: Change) -> None:
    if (call := change.call) and call.audit_entries and not call.is_recorded:
        entries = call.audit_entries
        rows = await record_commit(runtime, call.before, entries, change.save, change.removed)
        change.store_only = [*change.store_only, *call.group_actions(rows)]


async def _protect_moderated_room_fields(runtime: Runtime, change: Change) -> None:
    if call := change.call:
        change.save = [
            with_moderated_fields(call.before, each, call.caller.user_id) for each in change.save
        ]


async def _give_auto_role(runtime: Runtime, change: Change) -> None:
    if call := change.call:
        change.save, change.events = await give_auto_role_on_release(
            runtime, call.before, change.save, change.events
        )


async def _pass_on_automations(runtime: Runtime, change: Change) -> None:
    if call := change.call:
        await pass_on_automations(runtime, change, call)


async def _offboard_members(runtime: Runtime, change: Change) -> None:
    if call := change.call:
        extra = await offboard(
            runtime, call.before, call.audit_entries, change.save, change.removed
        )
        change.save = [*change.save, *extra.save]
        change.store_only = [*change.store_only, *extra.store_only]
        change.events = [*change.events, *extra.events]


async def _log_out_guests(runtime: Runtime, change: Change) -> None:
    """End a guest's token along with their membership. A job then deletes the account."""
    for row in change.removed:
        if type(row) is Member and row.is_guest:
            change.delete = [*change.delete, *await runtime.metadata.user_tokens(row.user_id)]


async def _greet_members(runtime: Runtime, change: Change) -> None:
    if call := change.call:
        change.job_steps += greeting_steps(call.before, change.save, change.store_only)


async def _update_role_menus(runtime: Runtime, change: Change) -> None:
    if call := change.call:
        change.save = [*change.save, *without_copied_names(call.before, change.save)]
        for find_steps in outdated_menu_steps, stale_reaction_steps:
            change.job_steps += find_steps(
                call.before, change.save, change.removed, call.message_id
            )


async def _recheck_linked_answers(runtime: Runtime, change: Change) -> None:
    """Follow the deletion, restoration or import of a post, which may be another one's answer."""
    guild_id = change.aggregate.id
    comes_or_goes = any(isinstance(each, Channel | DeletedChannel) for each in change.removed)
    is_import = change.call is None and any(
        type(each) is ThreadCount for each in (*change.save, *change.store_only)
    )
    if (comes_or_goes or is_import) and await runtime.metadata.has_linked_posts(guild_id):
        change.job_steps.append(Step("recheck_linked_answers", {"guild_id": guild_id}))


async def _add_audit_entries(runtime: Runtime, change: Change) -> None:
    if call := change.call:
        change.save = [*change.save, *call.audit_entries]
        change.events = [*change.events, *map(AuditLogEntryCreate, call.audit_entries)]


async def _update_voice_rooms(runtime: Runtime, change: Change) -> None:
    """Save the voice rooms whose permissions follow from the change."""
    before = change.aggregate.snapshot
    if before is None or before.guild is None:
        return
    rooms = {room.id: room for room in derive_voice_rooms(before, change.save, change.removed)}
    if rooms:
        save = [each for each in change.save if not (type(each) is Channel and each.id in rooms)]
        events = [
            e for e in change.events if not (type(e) is ChannelUpdate and e.channel.id in rooms)
        ]
        changed = [room for id, room in rooms.items() if before.channels.get(id, room) != room]
        change.save = [*save, *rooms.values()]
        change.events = [*events, *map(ChannelUpdate, changed)]
    if any(type(each) is Channel and each.temporary for each in change.save):
        change.on_stored.append(runtime.voice.voice_room_saved.set)


async def _recheck_bots(runtime: Runtime, change: Change) -> None:
    """Publish the bots whose sponsors change or leave, because they may gain or lose channels."""
    before = change.aggregate.snapshot
    if before is None or not before.integrations:
        return
    entities = [*change.save, *change.removed]
    sponsor_ids = {entity.user_id for entity in entities if isinstance(entity, Member)}
    included_ids = {entity.bot_id for entity in entities if isinstance(entity, Integration)}
    change.publish_only = [
        bot
        for bot in before.integrations.values()
        if bot.user_id in sponsor_ids and bot.bot_id not in included_ids
    ]


COMMIT_RULES: Sequence[Callable[[Runtime, Change], Awaitable[None]]] = (
    confine_guests,
    limit_overwrites,
    # An undo reverts only what the caller did. The other rules then apply to that revert.
    _record_for_undo,
    _protect_moderated_room_fields,
    _give_auto_role,
    _pass_on_automations,
    _offboard_members,
    _log_out_guests,
    # The rest needs the final members and channels.
    _greet_members,
    _update_role_menus,
    _recheck_linked_answers,
    notify_affected_users,
    _add_audit_entries,
    _update_voice_rooms,
    _recheck_bots,
)


@asynccontextmanager
async def apply_rules(
    runtime: Runtime, change: Change, then: Sequence[Step]
) -> AsyncGenerator[None]:
    """Complete a change for the block that stores it, and run its steps afterward."""
    aggregate_id = change.aggregate.id
    async with run_after(runtime, aggregate_id, then) as entries:
        for rule in COMMIT_RULES:
            await rule(runtime, change)
        with runtime.outbox.delegating(aggregate_id, change.job_steps) as job_entries:
            change.store_only = [*change.store_only, *entries, *job_entries]
            yield
