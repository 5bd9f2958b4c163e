"""Reverts a move by moving its messages back as they are now."""

from collections.abc import Sequence

from msgspec.structs import replace

from hearth.actions.messages.render import decode_messages
from hearth.actions.moderation.moves.audience import widens_audience
from hearth.actions.moderation.moves.finish import PendingMove, move_steps
from hearth.actions.moderation.moves.plan import MovePlan, plan_move
from hearth.actions.moderation.moves.posts import plan_post_move, with_forum
from hearth.actions.moderation.undo.step import UndoStep
from hearth.core.guilds.channels import Channel
from hearth.core.ids import first_id
from hearth.core.messages.models import USER_MESSAGE_TYPES, Message
from hearth.core.messages.moves import MAX_MOVED_MESSAGES
from hearth.core.moderation.undo.forms import EffectStatus
from hearth.core.moderation.undo.models import MessagesMoved, PostMoved
from hearth.core.permissions import P
from hearth.runtime.outbox import Step


async def revert_move(step: UndoStep, effect: MessagesMoved) -> None:
    """Report whether a move can be undone. Messages that have moved on stay where they are."""
    draft, channel_ids = step.draft, (effect.source_id, effect.target_id)
    source = draft.channel(effect.source_id)
    ids = await _list_in_target(step, effect)
    status: EffectStatus
    if not all(_exists(step, id) for id in channel_ids):
        status = "gone"
    elif not ids:
        status = "changed"
    else:
        allowed = all(step.has_permission(P.MANAGE_MESSAGES, id) for id in channel_ids)
        if effect.locked_source or effect.solved_source:
            allowed &= step.has_permission(P.MANAGE_THREADS, effect.source_id)
        status = step.get_status(allowed=allowed)
    if status == "ready":
        step.moves.append(effect)
    fields = step.describe_channel(source)
    step.report("messages_moved", status, effect.source_id, count=len(effect.message_ids), **fields)


async def revert_post_move(step: UndoStep, effect: PostMoved) -> None:
    """Report whether a post can return to its forum. Later text never reaches more readers."""
    post, source = step.draft.channel(effect.id), step.draft.channel(effect.source_id)
    messages = await _load_post(step, effect)
    status: EffectStatus
    if not (post and source and _exists(step, post.id) and _exists(step, source.id)):
        status = "gone"
    elif post.parent_id != effect.target_id or (
        _has_later_text(step, effect, post, messages)
        and await _widens(step, source=post, target=source)
    ):
        status = "changed"
    else:
        allowed = step.has_permission(P.MANAGE_MESSAGES | P.MANAGE_THREADS, effect.target_id)
        allowed &= step.has_permission(P.MANAGE_MESSAGES, effect.source_id)
        status = step.get_status(allowed=allowed)
    if status == "ready":
        step.moves.append(effect)
    fields = step.describe_channel(source)
    step.report("messages_moved", status, effect.source_id, count=len(messages), **fields)


async def _load_post(step: UndoStep, effect: PostMoved) -> list[Message]:
    page = decode_messages(await step.scope.runtime.log.page(effect.id, MAX_MOVED_MESSAGES))
    return [message for message in page if message.type in USER_MESSAGE_TYPES]


def _has_later_text(
    step: UndoStep, effect: PostMoved, post: Channel, messages: Sequence[Message]
) -> bool:
    """Return whether a post has gained text. A message that was moved into it can have any age."""
    if post.name != effect.name:
        return True
    if not {message.id for message in messages} <= {*effect.message_ids}:
        return True
    return any(first_id(message.edited_at_ms or 0) > step.action.id for message in messages)


def _exists(step: UndoStep, channel_id: int) -> bool:
    channel = step.draft.channel(channel_id)
    if channel is None or step.draft.deleted.get(channel_id):
        return False
    return not channel.is_thread or step.draft.channels.get(channel.parent_id or 0) is not None


async def _widens(step: UndoStep, *, source: Channel, target: Channel) -> bool:
    snapshot = step.scope.snapshot
    root_ids = {each.parent_id if each.is_thread else each.id for each in (source, target)}
    if not root_ids <= snapshot.channels.keys():
        return True  # The same undo restores a channel.
    return await widens_audience(snapshot, source=source, target=target)


async def _list_in_target(step: UndoStep, effect: MessagesMoved) -> list[int]:
    """Return the messages that are in the target once the draft's later moves are undone."""
    stored = await step.scope.runtime.metadata.get_message_locations(effect.message_ids)
    locations = {id: row.channel_id for id, row in stored.items()} | step.draft.message_channels
    return [id for id in effect.message_ids if locations.get(id) == effect.target_id]


async def plan_move_back(
    step: UndoStep, effect: MessagesMoved | PostMoved
) -> tuple[MovePlan, list[Step]]:
    """Return the changes and the outbox steps that undo an accepted move."""
    if isinstance(effect, PostMoved):
        return await _plan_post_back(step, effect), []
    scope, runtime = step.scope, step.scope.runtime
    ids = await _list_in_target(step, effect)
    step.draft.message_channels |= dict.fromkeys(ids, effect.source_id)
    stored = await runtime.metadata.get_message_locations(ids)
    # After a crash, some may not have left yet. They need their old location back, too.
    places = [(channel_id, id) for id, row in stored.items() for channel_id in row.channel_ids]
    messages = decode_messages(await runtime.log.fetch(places))
    target, source = step.draft.channel(effect.target_id), step.draft.channel(effect.source_id)
    assert target is not None
    assert source is not None
    plan = await plan_move(
        scope, messages, source=target, target_id=source.id, action_id=runtime.make_id()
    )
    reverted = replace(source, locked=False) if effect.locked_source else source
    if effect.solved_source and source.answer_post_id == target.id:
        reverted = replace(reverted, answer_post_id=None)
    if reverted != source:
        await runtime.archived_threads.load(scope.aggregate, source.id)
        plan.reopen(scope, reverted)
    pending = PendingMove(
        move=effect,
        action_id=step.action.id,
        user_id=scope.caller.user_id,
        is_widening=await _widens(step, source=target, target=source),
        is_undo=True,
    )
    return plan, move_steps(scope, pending)


async def _plan_post_back(step: UndoStep, effect: PostMoved) -> MovePlan:
    scope, post = step.scope, step.draft.channel(effect.id)
    assert post is not None
    await scope.runtime.archived_threads.load(scope.aggregate, post.id)
    return await plan_post_move(
        scope,
        await _load_post(step, effect),
        before=post,
        after=with_forum(post, effect.source_id, effect.tag_ids),
        action_id=scope.runtime.make_id(),
    )
