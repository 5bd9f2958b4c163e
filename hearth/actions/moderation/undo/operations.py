"""Lists moderator actions with their effects, and undoes them."""

from collections import Counter
from collections.abc import Sequence, Set
from contextlib import suppress
from functools import partial

from msgspec import Struct

from hearth.actions.messages.bulk_delete import run_shielded
from hearth.actions.messages.undo import restore_messages
from hearth.actions.moderation.scopes import resume_as_moderator
from hearth.actions.moderation.undo.commit import UndoCommit
from hearth.actions.moderation.undo.groups import (
    group_ids_of,
    merge_parts,
    newest_first,
    with_all_parts,
)
from hearth.actions.moderation.undo.manual import list_manual_changes
from hearth.actions.moderation.undo.plan import create_draft, find_independent_removals, plan_steps
from hearth.actions.moderation.undo.step import UndoStep
from hearth.actions.threads.purge import restore_threads
from hearth.core.errors import UNKNOWN_ACTION, ApiError, invalid_form
from hearth.core.guilds.audit_log import AuditEntry, audit_entry_object
from hearth.core.idempotency import Action
from hearth.core.ids import created_ms, first_id
from hearth.core.moderation.undo.forms import (
    ActionsObject,
    ActionsQuery,
    ModeratorActionObject,
    UndoEffectObject,
    UndoForm,
    UndoneObject,
    UndoOwnForm,
)
from hearth.core.moderation.undo.models import ModeratorAction
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.serialization import timestamp
from hearth.core.users.models import user_object
from hearth.runtime.follow_ups import BATCH_SIZE, batch_steps
from hearth.runtime.scopes import GuildScope

MAX_ACTIONS = 10_000
"""Maximum number of actions per undo. Repeating the request undoes the next ones."""

MAX_INLINE_RESTORES = 1000
"""Maximum number of messages restored before responding, while the guild lock is held."""

QUICK_UNDO_WINDOW_S = 300
"""How far back `undo_my_actions` looks."""


@operation("GET", "/guilds/{guild_id}/actions", rate=Rate(20, per=10), extension=True)
async def list_moderator_actions(scope: GuildScope, query: ActionsQuery) -> ActionsObject:
    """List the actions that can be undone, with a preview of each undo.

    Viewing other users' actions requires VIEW_AUDIT_LOG. A request that affected many users is one
    action, except with `deleted`, which lists each user's messages separately.
    """
    runtime = scope.runtime
    if query.user_id != scope.caller.user_id:
        scope.require(P.VIEW_AUDIT_LOG)
    after = retention_cutoff_id(scope, query.seconds)
    page = await runtime.metadata.list_undoable_actions(
        scope.guild.id,
        query.limit,
        after=after,
        before=query.before,
        user_id=query.user_id,
        deleted=query.deleted,
        one_per_group=not query.deleted,
    )
    actions = page
    if not query.deleted:
        actions = await with_all_parts(scope, page, after)
        actions = await _without_corrections(scope, actions, after)
    draft = await create_draft(scope, actions)
    result = [
        _serialize_step(step) async for step, _ in plan_steps(scope, draft, actions) if step.effects
    ]
    if query.deleted:
        result = [item for item in result if any(map(_is_restorable, item.effects))]
    else:
        sizes = Counter(action.group_id for action in actions if action.group_id)
        parts = [action for action in actions if sizes[action.group_id or 0] > 1]
        result = merge_parts(result, group_ids_of(parts))
    user_ids = {
        int(item.user_id) for action in result for item in (action, *action.effects) if item.user_id
    }
    is_overview = not (query.deleted or query.before)
    manual = await list_manual_changes(scope, query.user_id, after) if is_overview else []
    user_ids |= {entry.user_id for entry in manual if entry.user_id}
    await runtime.load_users(user_ids)
    return ActionsObject(
        actions=result,
        users=[user_object(user) for id in sorted(user_ids) if (user := runtime.cached_user(id))],
        before=str(page[-1].id) if len(page) == query.limit else None,
        keep_seconds=runtime.settings.keep_deleted_s,
        manual=[audit_entry_object(entry) for entry in manual],
    )


@operation(
    "POST",
    "/guilds/{guild_id}/actions/undo",
    lock="batches",
    rate=Rate(10, per=10),
    extension=True,
    retry=Action(),
)
async def undo_moderator_actions(scope: GuildScope, body: UndoForm) -> UndoneObject:
    """Atomically undo the given actions, or all recent actions by one account.

    The caller needs the permissions to make each change manually, and VIEW_AUDIT_LOG for other
    users' actions.
    """
    metadata, caller_id = scope.runtime.metadata, scope.caller.user_id
    if (body.action_ids is None) == (body.user_id is None):
        text = "Send either action_ids or user_id."
        raise invalid_form((("action_ids",), "BASE_TYPE_REQUIRED", text))
    manual: list[AuditEntry] = []
    parts: list[ModeratorAction] = []
    if body.action_ids is None:
        if body.user_id != caller_id:
            scope.require(P.VIEW_AUDIT_LOG)
        after = retention_cutoff_id(scope, body.seconds)
        actions = await metadata.list_undoable_actions(
            scope.guild.id, MAX_ACTIONS, after=after, user_id=body.user_id
        )
        actions = await _without_corrections(scope, actions, after)
        manual = await list_manual_changes(scope, body.user_id, after)
        # Otherwise, repeating the request would undo the first undo.
        actions = [
            action for action in actions if action.user_id != caller_id or action.undoes is None
        ]
    else:
        oldest = retention_cutoff_id(scope)
        parts = await metadata.list_grouped_actions(scope.guild.id, body.action_ids)
        parts = [part for part in parts if part.id > oldest]
        actions = await metadata.get_moderator_actions(scope.guild.id, body.action_ids)
        kept = {action.id for action in actions if action.id > oldest or action.is_group_removal}
        actions = newest_first([*actions, *parts])
        if any(action.user_id != caller_id for action in actions):
            scope.require(P.VIEW_AUDIT_LOG)
        if kept.union(part.group_id for part in parts) != {*body.action_ids}:
            raise ApiError(UNKNOWN_ACTION)
    response = await _undo(scope, actions, overwrite=body.overwrite)
    group_ids = group_ids_of(parts)
    response.undone = [*dict.fromkeys(group_ids.get(id, id) for id in response.undone)]
    response.left = merge_parts(response.left, group_ids)
    for entry in manual:
        effect = UndoEffectObject(kind="audit_entry", outlook="manual", id=str(entry.id))
        response.left.append(_serialize_action(scope, entry, [effect]))
    return response


@operation(
    "POST",
    "/guilds/{guild_id}/actions/@me/undo",
    lock="batches",
    rate=Rate(10, per=10),
    extension=True,
    retry=Action(),
)
async def undo_my_actions(scope: GuildScope, body: UndoOwnForm) -> UndoneObject:
    """Undo the caller's latest timeout, kick, ban or message deletion for each user.

    Only actions from the last five minutes are considered.
    """
    after = retention_cutoff_id(scope, QUICK_UNDO_WINDOW_S)
    latest: dict[int | None, ModeratorAction] = {}
    for action in await scope.runtime.metadata.list_actions_by_target(
        scope.guild.id, body.user_ids, after
    ):
        is_own = action.user_id == scope.caller.user_id and action.undoes is None
        if is_own and action.action_type == body.action_type:
            latest.setdefault(action.target_id, action)
    if not latest:
        raise ApiError(UNKNOWN_ACTION)
    return await _undo(scope, [*latest.values()], overwrite=False)


def retention_cutoff_id(scope: GuildScope, seconds: int | None = None) -> int:
    """Return the ID at the start of the retention period, or of the last `seconds` if shorter."""
    runtime = scope.runtime
    oldest_ms = runtime.expiry_clock.now_ms() - runtime.settings.keep_deleted_s * 1000
    return first_id(max(oldest_ms, runtime.wall_ms() - seconds * 1000 if seconds else 0))


async def _without_corrections(
    scope: GuildScope, actions: Sequence[ModeratorAction], after: int
) -> Sequence[ModeratorAction]:
    """Drop actions that undid the same account's own action with an ID above `after`.

    Undoing such a correction would repeat the mistake.
    """
    ids = [action.undoes for action in actions if action.undoes and action.undoes > after]
    if not ids:
        return actions
    earlier = await scope.runtime.metadata.get_moderator_actions(scope.guild.id, ids)
    undone_actions = {(other.id, other.user_id) for other in earlier if other.undoes is None}
    return [action for action in actions if (action.undoes, action.user_id) not in undone_actions]


# On a crash: a job repeats the step.
async def _undo(
    scope: GuildScope, actions: Sequence[ModeratorAction], *, overwrite: bool
) -> UndoneObject:
    """Undo the actions still in effect, then restore their messages."""
    active = [action for action in actions if not action.undone]
    deferred = {*(await find_independent_removals(active))[BATCH_SIZE:]}
    active = [action for action in active if action.id not in deferred]
    draft = await create_draft(scope, active)
    commit = UndoCommit(scope, draft)
    response = UndoneObject(undone=[], left=[])
    used = 0
    async for step, accepted in plan_steps(scope, draft, active, overwrite=overwrite):
        if accepted:
            await commit.add(step)
            used |= step.used_permissions
            response.undone.append(str(step.action.id))
        if step.is_blocked or step.has_conflict:
            response.left.append(_serialize_step(step))
    if response.undone or deferred:
        scope.require_mfa(used | (P.KICK_MEMBERS if deferred else 0))
        build_body = partial(
            PendingUndo,
            scope.caller.user_id,
            scope.reason,
            overwrite,
            action_group_id=scope.action_group(),
        )
        later_ids = sorted(deferred, reverse=True)
        await commit.run(batch_steps("resume_undo", scope.guild.id, later_ids, build_body))
    # After a full disk, previously undone actions may still have messages to restore.
    ids = [*map(int, response.undone), *(action.id for action in actions if action.undone)]
    with suppress(ApiError):  # The disk is full. `finish_restores` retries.
        await restore_threads(scope, ids)
    if (
        sum(count for id in ids for count in draft.message_counts.get(id, {}).values())
        > MAX_INLINE_RESTORES
    ):
        scope.runtime.tasks.start(_restore_later(scope, ids), name="restore-messages")
    else:
        await run_shielded(scope.runtime, restore_messages(scope, ids))
    if deferred:
        await _report_deferred(scope, deferred, response, overwrite=overwrite)
    return response


class PendingUndo(Struct):
    """A moderator's undo, and one batch of the bans and kicks that its first commit leaves."""

    user_id: int
    reason: str | None
    overwrite: bool
    action_ids: list[int]
    action_group_id: int = 0


@operation(lock="call")
async def resume_undo(scope: GuildScope, body: PendingUndo) -> None:
    """Undo those of some actions that are still in effect, as far as the moderator still may."""
    resume_as_moderator(scope, body)
    scope.action_group_id = body.action_group_id
    actions = await scope.runtime.metadata.get_moderator_actions(scope.guild.id, body.action_ids)
    await _undo(scope, actions, overwrite=body.overwrite)


async def _report_deferred(
    scope: GuildScope, action_ids: Set[int], response: UndoneObject, *, overwrite: bool
) -> None:
    """Add the results of the batches to a response."""
    scope.authorize()
    actions = await scope.runtime.metadata.get_moderator_actions(scope.guild.id, action_ids)
    response.undone += [str(action.id) for action in actions if action.undone]
    active = [action for action in actions if not action.undone]
    draft = await create_draft(scope, active)
    async for step, _ in plan_steps(scope, draft, active, overwrite=overwrite):
        if step.is_blocked or step.has_conflict:
            response.left.append(_serialize_step(step))


async def _restore_later(scope: GuildScope, action_ids: Sequence[int]) -> None:
    with suppress(ApiError):  # The disk is full. `finish_restores` retries.
        await restore_messages(scope, action_ids)


def _is_restorable(effect: UndoEffectObject) -> bool:
    """Return whether an effect deleted something that is still kept."""
    deleted = effect.kind.endswith("_deleted") or effect.kind == "messages"
    return deleted and effect.outlook not in ("done", "gone")


def _serialize_step(step: UndoStep) -> ModeratorActionObject:
    return _serialize_action(step.scope, step.action, step.effects)


def _serialize_action(
    scope: GuildScope, action: ModeratorAction | AuditEntry, effects: list[UndoEffectObject]
) -> ModeratorActionObject:
    return ModeratorActionObject(
        id=str(action.id),
        user_id=None if action.user_id is None else str(action.user_id),
        action_type=action.action_type,
        target_id=None if action.target_id is None else str(action.target_id),
        reason=action.reason,
        expires_at=timestamp(created_ms(action.id) + scope.runtime.settings.keep_deleted_s * 1000),
        effects=effects,
    )
