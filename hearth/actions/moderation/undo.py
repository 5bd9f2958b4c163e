"""Lists the actions of moderators with their effects, and takes them back."""

from collections.abc import Sequence
from contextlib import suppress

from hearth.actions.messages.keeping import restore_messages
from hearth.actions.messages.sweeping import shielded
from hearth.actions.moderation.plan import draft_for, steps
from hearth.actions.moderation.step import Step
from hearth.actions.moderation.undo_commit import UndoCommit
from hearth.actions.threads.titles import restore_threads
from hearth.core.errors import UNKNOWN_ACTION, Refused, invalid_form
from hearth.core.ids import created_ms, first_id
from hearth.core.limits import Rate
from hearth.core.models.undo import ModeratorAction
from hearth.core.models.undo_forms import (
    ActionObject,
    ActionsObject,
    ActionsQuery,
    EffectObject,
    Undo,
    UndoMine,
    UndoneObject,
)
from hearth.core.models.users import user_object
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.wire import timestamp
from hearth.world.scopes import InGuild

MOST_ACTIONS = 10_000
"""Maximum actions of one undo. If an account has more, a repetition takes the next ones."""

MOST_AWAITED = 1000
"""Maximum messages that are restored before the reply. Until then, the guild's lock is held."""

MINE_S = 300
"""Seconds in which undo_my_actions finds an action."""


@operation("GET", "/guilds/{guild_id}/actions", rate=Rate(20, per=10))
async def list_moderator_actions(here: InGuild, query: ActionsQuery) -> ActionsObject:
    """Return the actions that can be undone, each with what an undo would do.

    Actions of others need VIEW_AUDIT_LOG.
    """
    world = here.world
    if query.user_id != here.who.user_id:
        here.require(P.VIEW_AUDIT_LOG)
    after = oldest_id(here, query.seconds)
    page = await world.directory.standing_actions(
        here.guild.id,
        query.limit,
        after=after,
        before=query.before,
        user_id=query.user_id,
        deleted=query.deleted,
    )
    actions = page if query.deleted else await _without_corrections(here, page, after)
    draft = await draft_for(here, actions)
    shown = [_object(step) async for step, _ in steps(here, draft, actions) if step.effects]
    if query.deleted:
        shown = [each for each in shown if any(map(_is_kept, each.effects))]
    named = {int(each.user_id) for one in shown for each in (one, *one.effects) if each.user_id}
    await world.load_users(named)
    return ActionsObject(
        actions=shown,
        users=[user_object(user) for id in sorted(named) if (user := world.known_user(id))],
        before=str(page[-1].id) if len(page) == query.limit else None,
        keep_seconds=world.settings.keep_deleted_s,
    )


@operation("POST", "/guilds/{guild_id}/actions/undo", commits=True, rate=Rate(10, per=10))
async def undo_moderator_actions(here: InGuild, body: Undo) -> UndoneObject:
    """Take back chosen actions, or all recent ones of an account, in one step.

    The caller needs the rights to make each change by hand, and VIEW_AUDIT_LOG for others' actions.
    """
    directory, me = here.world.directory, here.who.user_id
    if (body.action_ids is None) == (body.user_id is None):
        text = "Send either action_ids or user_id."
        raise invalid_form((("action_ids",), "BASE_TYPE_REQUIRED", text))
    if body.action_ids is None:
        if body.user_id != me:
            here.require(P.VIEW_AUDIT_LOG)
        after = oldest_id(here, body.seconds)
        actions = await directory.standing_actions(
            here.guild.id, MOST_ACTIONS, after=after, user_id=body.user_id
        )
        actions = await _without_corrections(here, actions, after)
        # Without this, a repetition would take the first undo back.
        actions = [each for each in actions if each.user_id != me or each.undoes is None]
    else:
        actions = await directory.moderator_actions(here.guild.id, body.action_ids)
        if any(each.user_id != me for each in actions):
            here.require(P.VIEW_AUDIT_LOG)
        oldest = oldest_id(here)
        if {each.id for each in actions if each.id > oldest} != {*body.action_ids}:
            raise Refused(UNKNOWN_ACTION)
    return await _undo(here, actions, overwrite=body.overwrite)


@operation("POST", "/guilds/{guild_id}/actions/@me/undo", commits=True, rate=Rate(10, per=10))
async def undo_my_actions(here: InGuild, body: UndoMine) -> UndoneObject:
    """Take back the caller's latest timeout, kick, ban or deletion of messages of each user.

    Only actions of the last five minutes count.
    """
    after = oldest_id(here, MINE_S)
    latest: dict[int | None, ModeratorAction] = {}
    for each in await here.world.directory.actions_on(here.guild.id, body.user_ids, after):
        mine = each.user_id == here.who.user_id and each.undoes is None
        if mine and each.action_type == body.action_type:
            latest.setdefault(each.target_id, each)
    if not latest:
        raise Refused(UNKNOWN_ACTION)
    return await _undo(here, [*latest.values()], overwrite=False)


def oldest_id(here: InGuild, seconds: int | None = None) -> int:
    """Return the ID above which actions are kept, or are younger than `seconds`."""
    keep_s = here.world.settings.keep_deleted_s
    return first_id(here.world.wall_ms() - min(seconds or keep_s, keep_s) * 1000)


async def _without_corrections(
    here: InGuild, actions: Sequence[ModeratorAction], after: int
) -> Sequence[ModeratorAction]:
    """Return the actions without those that took back the same account's action above `after`.

    Undoing such a correction would repeat the mistake.
    """
    ids = [each.undoes for each in actions if each.undoes and each.undoes > after]
    if not ids:
        return actions
    earlier = await here.world.directory.moderator_actions(here.guild.id, ids)
    mistakes = {(each.id, each.user_id) for each in earlier if each.undoes is None}
    return [each for each in actions if (each.undoes, each.user_id) not in mistakes]


async def _undo(
    here: InGuild, actions: Sequence[ModeratorAction], *, overwrite: bool
) -> UndoneObject:
    """Take back the actions that still stand, in one commit. Their messages follow."""
    standing = [each for each in actions if not each.undone]
    draft = await draft_for(here, standing)
    commit = UndoCommit(here, draft)
    reply = UndoneObject(undone=[], left=[])
    used = 0
    async for step, accepted in steps(here, draft, standing, overwrite=overwrite):
        if accepted:
            await commit.add(step)
            used |= step.used
            reply.undone.append(str(step.action.id))
        if step.blocked or step.collided:
            reply.left.append(_object(step))
    if reply.undone:
        here.require_factor(used)
        await commit.run()
    # Actions that were undone before may have messages left, after a full disk.
    ids = [*map(int, reply.undone), *(each.id for each in actions if each.undone)]
    with suppress(Refused):  # The disk is full. `finish_restores` tries again.
        await restore_threads(here, ids)
    if sum(count for id in ids for count in draft.messages.get(id, {}).values()) > MOST_AWAITED:
        here.world.tasks.start(_restore_later(here, ids), name="restore-messages")
    else:
        await shielded(here.world, restore_messages(here, ids))
    return reply


async def _restore_later(here: InGuild, action_ids: Sequence[int]) -> None:
    with suppress(Refused):  # The disk is full. `finish_restores` tries again.
        await restore_messages(here, action_ids)


def _is_kept(effect: EffectObject) -> bool:
    """Return whether an effect deleted something that is still kept."""
    deleted = effect.kind in ("channel_deleted", "role_deleted", "messages")
    return deleted and effect.outlook not in ("done", "gone")


def _object(step: Step) -> ActionObject:
    action = step.action
    return ActionObject(
        id=str(action.id),
        user_id=None if action.user_id is None else str(action.user_id),
        action_type=action.action_type,
        target_id=None if action.target_id is None else str(action.target_id),
        reason=action.reason,
        expires_at=timestamp(
            created_ms(action.id) + step.here.world.settings.keep_deleted_s * 1000
        ),
        effects=step.effects,
    )
