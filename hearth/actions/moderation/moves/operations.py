"""Moves messages to a channel, a thread or a new post."""

from collections.abc import Sequence

from msgspec.structs import replace

from hearth.actions.messages.automod import screen_title
from hearth.actions.messages.moves.lookup import enter_channel
from hearth.actions.messages.render import decode_messages, fetch_messages
from hearth.actions.messages.thread_activity import (
    MAX_MEMBERS_PER_THREAD,
    as_archived,
    eligible_thread_members,
    require_unlocked,
)
from hearth.actions.moderation.moves.checks import (
    SOURCE_PERMISSIONS,
    TARGET_PERMISSIONS,
    list_warnings,
    refusal,
    require_accepted,
    require_movable,
)
from hearth.actions.moderation.moves.finish import PendingMove, move_steps
from hearth.actions.moderation.moves.plan import new_move_action, plan_move
from hearth.actions.moderation.moves.posts import move_post
from hearth.actions.threads.forum_tags import validate_tags
from hearth.actions.threads.start import new_thread, plan_thread
from hearth.core.errors import (
    NOT_A_TEXT_CHANNEL,
    UNKNOWN_MESSAGE,
    WRONG_CHANNEL_TYPE,
    ApiError,
    invalid_form,
)
from hearth.core.guilds.channels import FORUM_TYPES, TEXT_CHANNELS, Channel, ChannelType
from hearth.core.idempotency import Action
from hearth.core.messages.models import USER_MESSAGE_TYPES, Message
from hearth.core.messages.moves import MAX_MOVED_MESSAGES, MoveForm, MoveObject, get_root
from hearth.core.moderation.undo.models import MessagesMoved
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.threads.events import ThreadUpdate
from hearth.core.threads.models import ThreadFromMessage
from hearth.runtime.follow_ups import follow_up_in_batches
from hearth.runtime.scopes import MessageScope

_THREAD_TYPES: dict[int, ChannelType] = {
    ChannelType.GUILD_TEXT: ChannelType.PUBLIC_THREAD,
    ChannelType.GUILD_ANNOUNCEMENT: ChannelType.ANNOUNCEMENT_THREAD,
    **dict.fromkeys(FORUM_TYPES, ChannelType.PUBLIC_THREAD),
}
"""The type of a new thread, by the type of its parent."""


@operation(
    "POST",
    "/channels/{channel_id}/messages/move",
    needs=SOURCE_PERMISSIONS,
    lock="batches",
    rate=Rate(10, per=10),
    extension=True,
    retry=Action(stores_response=True),
)
async def move_messages(scope: MessageScope, body: MoveForm) -> MoveObject:
    """Move messages within their guild, under the same IDs. You must manage messages at both ends.

    A 409 lists the `warnings` that `accepted_warnings` lacks.
    """
    runtime, source = scope.runtime, scope.channel
    target_scope = await _enter_target(scope, body)
    scope.authorize()  # The snapshot may have gained an archived thread.
    messages = await _load_messages(scope, body)
    if _moves_post(scope, target_scope, body):
        return await move_post(scope, target_scope, body, messages)
    ids = tuple(message.id for message in messages)
    await require_movable(scope, target_scope, messages, is_new=body.name is not None)
    target = target_scope.channel
    if body.name is not None:
        tag_ids = body.applied_tags or []
        target = await _draft_thread(target_scope, body.name, tag_ids, messages[0])
    warnings = await list_warnings(scope, target)
    await require_accepted(scope, body, warnings, messages, target)
    runtime.stamps.require_changeable(ids)
    runtime.require_log_space()

    move = MessagesMoved(
        source_id=source.id,
        target_id=target.id,
        message_ids=ids,
        created_target=body.name is not None,
        locked_source=body.messages is None and not source.locked,
        solved_source=body.messages is None and _can_answer(scope, target),
    )
    action = new_move_action(scope, move)
    plan = await plan_move(scope, messages, source=source, target_id=target.id, action_id=action.id)
    if move.created_target:
        starter_id = target.id if target.id in ids else 0
        joining = _list_founders(target_scope, target, messages)
        rows, events = plan_thread(target_scope, target, starter_id=starter_id, user_ids=joining)
        plan.save += rows
        plan.events += events
    elif target.archived:
        plan.reopen(scope, target)
    if body.messages is None:
        closed = replace(as_archived(scope.thread, runtime.wall_ms()), locked=True)
        plan.save.append(
            replace(closed, answer_post_id=target.id) if move.solved_source else closed
        )
        plan.events.append(ThreadUpdate(source.id))

    pending = PendingMove(
        move=move,
        action_id=action.id,
        user_id=scope.caller.user_id,
        is_widening="readers" in warnings or "age_restriction" in warnings,
    )
    async with follow_up_in_batches(scope, move_steps(scope, pending)) as entries:
        await scope.commit(
            save=plan.save,
            store_only=[action, *plan.store_only, *entries],
            audit=plan.audit,
            events=plan.events,
            recorded=True,
        )
    return MoveObject(
        action_id=str(action.id), channel_id=str(target.id), message_id=str(ids[0]), count=len(ids)
    )


async def _enter_target(scope: MessageScope, body: MoveForm) -> MessageScope:
    """Return the caller's scope in the destination, or in the parent of a new thread."""
    target = await enter_channel(scope, body.channel_id)
    target.require(TARGET_PERMISSIONS)
    if body.name is not None:
        if target.channel.type not in _THREAD_TYPES:
            raise ApiError(WRONG_CHANNEL_TYPE)
    elif _moves_post(scope, target, body):
        if target.channel.id == scope.channel.parent_id:
            text = "The post is already in this forum."
            raise invalid_form((("channel_id",), "MOVE_SAME_CHANNEL", text))
    elif target.channel.type not in TEXT_CHANNELS:
        raise ApiError(NOT_A_TEXT_CHANNEL)
    elif target.channel.id == scope.channel.id:
        text = "The messages are already in this channel."
        raise invalid_form((("channel_id",), "MOVE_SAME_CHANNEL", text))
    elif body.applied_tags:
        raise invalid_form((("name",), "BASE_TYPE_REQUIRED", "This field is required"))
    require_unlocked(target)
    return target


def _moves_post(scope: MessageScope, target: MessageScope, body: MoveForm) -> bool:
    """Return whether a request moves a post itself to a forum."""
    is_post = get_root(scope.snapshot, scope.channel).type in FORUM_TYPES
    is_whole = body.messages is None and body.name is None
    return is_post and is_whole and target.channel.type in FORUM_TYPES


async def _load_messages(scope: MessageScope, body: MoveForm) -> list[Message]:
    """Return the chosen messages that still exist, or all that a thread has. Oldest first."""
    require_unlocked(scope)
    if body.messages is not None:
        messages = await fetch_messages(scope, sorted({*body.messages}))
    else:
        thread_id = scope.thread.channel.id
        scope.require(P.MANAGE_THREADS)
        records = await scope.runtime.log.page(thread_id, MAX_MOVED_MESSAGES + 1)
        if len(records) > MAX_MOVED_MESSAGES:
            raise refusal("too_many_messages")
        page = decode_messages(records[::-1])
        messages = [message for message in page if message.type in USER_MESSAGE_TYPES]
    if not messages:
        raise ApiError(UNKNOWN_MESSAGE)
    return messages


async def _draft_thread(
    parent: MessageScope, name: str, tag_ids: list[int], first: Message
) -> Channel:
    """Return a new thread. A post has the ID and the author of its first message, as always."""
    kind, body = _THREAD_TYPES[parent.channel.type], ThreadFromMessage(name=name)
    if parent.channel.type in FORUM_TYPES:
        if await parent.runtime.metadata.existing_channels([first.id]):
            raise refusal("opens_post", first)
        tags = validate_tags(parent, parent.channel, tag_ids)
        thread = new_thread(parent, first.id, kind, body, applied_tags=tags)
        thread = replace(thread, owner_id=first.author_id)
    else:
        parent.require(P.CREATE_PUBLIC_THREADS)
        thread = new_thread(parent, parent.runtime.make_id(), kind, body)
    await screen_title(parent, thread)
    return thread


def _can_answer(scope: MessageScope, target: Channel) -> bool:
    """Return whether a merged post is an open question, which the target post then answers."""
    post, snapshot = scope.channel, scope.snapshot
    is_open = get_root(snapshot, post).questions and not (post.answer_id or post.answer_post_id)
    is_post = get_root(snapshot, target).type in FORUM_TYPES
    return is_open and is_post and target.answer_post_id is None


def _list_founders(parent: MessageScope, thread: Channel, messages: Sequence[Message]) -> list[int]:
    """Return the moderator and the authors, who follow their conversation into a new thread."""
    user_ids = [parent.caller.user_id, *(message.author_id for message in messages)]
    return eligible_thread_members(parent.snapshot, thread, user_ids)[:MAX_MEMBERS_PER_THREAD]
