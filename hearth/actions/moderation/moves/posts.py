"""Moves a whole post to another forum.

A post has the ID of its first message, so no new post can take its messages. It changes its parent
instead, and keeps its links, members and answer.
"""

from collections.abc import Sequence

from msgspec.structs import replace

from hearth.actions.moderation.moves.audience import widens_audience
from hearth.actions.moderation.moves.checks import (
    list_warnings,
    refusal,
    require_accepted,
    require_author_access,
)
from hearth.actions.moderation.moves.plan import MovePlan, new_move_action, plan_move
from hearth.actions.moderation.retention.exemptions import is_importing
from hearth.actions.threads.forum_tags import validate_tags
from hearth.core.guilds.channels import Channel
from hearth.core.imports.bridge.audience import bridged_root
from hearth.core.messages.models import Message
from hearth.core.messages.moves import MoveForm, MoveObject
from hearth.core.moderation.undo.models import PostMoved
from hearth.core.threads.events import ThreadCreate, ThreadDelete
from hearth.core.threads.models import PINNED
from hearth.runtime.scopes import GuildScope, MessageScope


async def move_post(
    scope: MessageScope, forum_scope: MessageScope, body: MoveForm, messages: Sequence[Message]
) -> MoveObject:
    """Move the scope's post, which has these messages. One commit does it all."""
    post, forum = scope.channel, forum_scope.channel
    is_synced = await is_importing(scope.runtime, scope.guild.id) and (
        await scope.runtime.metadata.list_imported_pages(post.id, 0, messages[-1].id)
    )
    if is_synced or bridged_root(scope.snapshot, post):
        raise refusal("synced", messages[0])
    # Its messages aren't rewritten, so nothing would keep them out of the public archive.
    if await widens_audience(scope.snapshot, source=post, target=forum):
        raise refusal("wider_forum")
    require_author_access(forum_scope, messages)
    tag_ids = validate_tags(forum_scope, forum, body.applied_tags or [])
    moved = with_forum(post, forum.id, tag_ids)
    await require_accepted(scope, body, await list_warnings(scope, moved), messages, moved)

    effect = PostMoved(
        id=post.id,
        source_id=post.parent_id or 0,
        target_id=forum.id,
        tag_ids=post.applied_tags,
        message_ids=tuple(message.id for message in messages),
        name=post.name,
    )
    action = new_move_action(scope, effect)
    plan = await plan_post_move(scope, messages, before=post, after=moved, action_id=action.id)
    await scope.commit(
        save=plan.save,
        store_only=[action, *plan.store_only],
        audit=plan.audit,
        events=plan.events,
        recorded=True,
    )
    return MoveObject(
        action_id=str(action.id),
        channel_id=str(post.id),
        message_id=str(messages[0].id),
        count=len(messages),
    )


def with_forum(post: Channel, forum_id: int, tag_ids: tuple[int, ...]) -> Channel:
    """Return a post in another forum, where it isn't pinned."""
    return replace(post, parent_id=forum_id, applied_tags=tag_ids, flags=post.flags & ~PINNED)


async def plan_post_move(
    scope: GuildScope,
    messages: Sequence[Message],
    *,
    before: Channel,
    after: Channel,
    action_id: int,
) -> MovePlan:
    """Return the changes of a post's move. Clients file a thread under its parent only once."""
    plan = await plan_move(scope, messages, source=before, target_id=after.id, action_id=action_id)
    plan.save.append(after)
    plan.events += [ThreadDelete(before.id, before), ThreadCreate(after.id, newly_created=False)]
    return plan
