"""Erases expired undo data, and finishes interrupted restores."""

from collections import defaultdict
from collections.abc import Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.community.former_guilds import expire_owner_actions, require_settled_ownership
from hearth.actions.messages.settings_cleanup import start_settings_cleanup
from hearth.actions.messages.undo import restore_messages, undo_lock
from hearth.actions.threads.purge import restore_threads
from hearth.core.errors import MISSING_PERMISSIONS, UNAUTHORIZED, UNKNOWN_ACTION, ApiError
from hearth.core.ids import first_id
from hearth.core.moderation.undo.models import ModeratorAction
from hearth.core.operations import SYSTEM, Handler, operation
from hearth.core.permissions import P
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import batch_step, follow_up_in_batches
from hearth.runtime.maintenance import purge_channels, redact
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope

EXPIRY_INTERVAL_S = 600.0

PERIOD_CURSOR = "undo-period"
"""The seconds for which actions are kept until a lower setting has had its grace period."""

BATCH_SIZE = 200
"""Actions that are erased at a time."""


class ActionIds(Struct):
    """A batch of action IDs in one guild."""

    ids: list[int]


async def maintain_actions(runtime: Runtime) -> None:
    """Finish restores, then erase expired actions."""
    await finish_restores(runtime)
    await erase_expired(runtime)


async def finish_restores(runtime: Runtime) -> None:
    """Finish message restores that a crash or a full disk interrupted."""
    actions = await runtime.metadata.list_unfinished_restores(runtime.jobs.partitions)
    for handler in (finish_restoring_threads, finish_restoring):
        await _call_per_guild(runtime, handler, actions)


async def load_undo_period_s(runtime: Runtime) -> int:
    """Return the undo period that is in force. A shorter setting first waits for a day."""
    return max(runtime.settings.keep_deleted_s, await runtime.metadata.cursor(PERIOD_CURSOR))


async def erase_expired(runtime: Runtime) -> None:
    """Erase all expired actions with their guilds, channels, messages and files."""
    keep_s = await load_undo_period_s(runtime)
    before_ms = runtime.expiry_clock.now_ms() - keep_s * 1000
    await expire_owner_actions(runtime, before_ms)
    before = first_id(before_ms)
    while actions := await runtime.metadata.list_expired_actions(
        before, BATCH_SIZE, runtime.jobs.partitions
    ):
        if not await runtime.stamps.may_destroy_messages():
            return
        await _call_per_guild(runtime, erase_actions, actions)


# On a crash: a job repeats the step.
async def _call_per_guild(
    runtime: Runtime, handler: Handler[object], actions: Sequence[ModeratorAction]
) -> None:
    ids: defaultdict[int, list[int]] = defaultdict(list)
    for action in actions:
        ids[action.guild_id].append(action.id)
    for guild_id, action_ids in ids.items():
        await dispatch(runtime, handler, SYSTEM, {"guild_id": guild_id}, ActionIds(action_ids))


@operation()
async def finish_restoring(scope: GuildScope, body: ActionIds) -> None:
    """Restore the remaining messages of undone actions."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    await restore_messages(scope, body.ids)


@operation(lock="call")
async def finish_restoring_threads(scope: GuildScope, body: ActionIds) -> None:
    """Restore the remaining threads and titles of undone actions."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    await restore_threads(scope, body.ids)


@operation(lock="call")
async def erase_actions(scope: GuildScope, body: ActionIds) -> None:
    """Erase one batch of expired actions and their retained data."""
    await erase_action_batch(scope, body)


@operation(lock="call")
async def erase_action_batch(scope: GuildScope, body: ActionIds) -> bool:
    """Erase one batch of some actions' rows, and return whether any may be left."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    runtime, metadata = scope.runtime, scope.runtime.metadata
    untitled = [title.thread_id for title in await metadata.retained_titles(body.ids)]
    await redact(metadata.redact_titles(untitled))
    async with undo_lock(scope):
        channel_ids = await redact(metadata.erase_action_batch(body.ids))
    if channel_ids:
        purge_channels(runtime, channel_ids)
        start_settings_cleanup(runtime, channel_ids[0] if len(channel_ids) == 1 else None)
    return channel_ids is not None


@operation(lock="batches")
async def erase_deletions(scope: GuildScope) -> None:
    """Erase everything that moderators have deleted in a guild."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    metadata, guild_id = scope.runtime.metadata, scope.guild.id
    before = None
    while actions := await metadata.list_undoable_actions(
        guild_id, BATCH_SIZE, after=0, before=before, deleted=True
    ):
        await _erase_early(scope, actions)
        before = actions[-1].id


@operation("DELETE", "/guilds/{guild_id}/actions/{action_id}", lock="batches", extension=True)
async def erase_moderator_action(scope: GuildScope, action_id: int) -> None:
    """Permanently erase what an action deleted, ahead of its expiry. Guild owner only."""
    if scope.member is not None and scope.member.user_id != scope.guild.owner_id:
        raise ApiError(MISSING_PERMISSIONS)
    scope.require(P.ADMINISTRATOR)
    actions = await scope.runtime.metadata.get_moderator_actions(scope.guild.id, [action_id])
    if not actions or actions[0].undone:
        raise ApiError(UNKNOWN_ACTION)
    if scope.member is not None:
        await require_settled_ownership(scope.runtime, scope.guild.id)
    await _erase_early(scope, actions)


async def _erase_early(scope: GuildScope, actions: Sequence[ModeratorAction]) -> None:
    """Drop the actions' effects first, so that no undo restores a channel that is half erased."""
    step = batch_step("erase_action_batch", scope.guild.id, ActionIds([a.id for a in actions]))
    async with follow_up_in_batches(scope, [step]) as entries:
        await scope.runtime.write([*(replace(action, effects=()) for action in actions), *entries])
