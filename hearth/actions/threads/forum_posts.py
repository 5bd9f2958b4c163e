"""Creates posts in forums and media channels, and reads their first messages."""

from copy import copy, deepcopy

from msgspec import Struct
from msgspec.structs import asdict, replace

from hearth.actions.messages.automod import screen_title
from hearth.actions.messages.create import compose_first_message, send_message
from hearth.actions.messages.files.attachments import attachment_rows
from hearth.actions.messages.render import decode_messages, render_messages
from hearth.actions.messages.thread_activity import users_added_by
from hearth.actions.threads.forum_tags import validate_tags
from hearth.actions.threads.start import (
    check_thread_slow_mode,
    discard_if_interrupted,
    new_thread,
    render_new_thread,
    start_thread,
)
from hearth.core.errors import invalid_form
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.messages.events import MessageAck
from hearth.core.messages.models import Message, MessageObject, WebhookOrigin
from hearth.core.permissions import P
from hearth.core.threads.forum_posts import PostObject, ThreadOrPostBody
from hearth.runtime.scopes import ChannelScope


class NewPost(Struct):
    """A post that has passed all checks. Its files are stored, the rest is not."""

    thread: Channel
    message: Message


async def compose_post(
    scope: ChannelScope,
    body: ThreadOrPostBody,
    via: WebhookOrigin | None = None,
    *,
    may_lack_tag: bool = False,
) -> NewPost:
    """Return a new post of this forum. The permissions of the forum apply to its first message."""
    scope.require(P.SEND_MESSAGES)
    if body.message is None:
        raise invalid_form((("message",), "BASE_TYPE_REQUIRED", "This field is required"))
    scope.runtime.settings.limits.check_message(
        scope.caller, body.message.content, path=("message",)
    )
    tags = ()
    if body.applied_tags or not may_lack_tag:
        tags = validate_tags(scope, scope.channel, body.applied_tags or [])
    thread = new_thread(
        scope, scope.runtime.make_id(), ChannelType.PUBLIC_THREAD, body, applied_tags=tags
    )
    check_thread_slow_mode(scope)
    scope.runtime.require_log_space()
    await screen_title(scope, thread)
    # Composing changes the form, and a slow AutoMod match makes this call start over.
    message = await compose_first_message(scope, deepcopy(body.message), via)
    return NewPost(thread, replace(message, id=thread.id, channel_id=thread.id))


async def publish_post(
    scope: ChannelScope, post: NewPost, nonce_key: bytes | None = None
) -> PostObject:
    """Commit a post, then send its first message. The caller holds the guild's lock."""
    thread, message, runtime = post.thread, post.message, scope.runtime
    # The files were stored under the forum, because the thread did not exist yet.
    files = attachment_rows(None, thread.id, message.author_id, message.attachments)
    user_ids = await users_added_by(scope, thread, message)
    with discard_if_interrupted(scope, thread) as entries:
        await start_thread(
            scope, thread, starter_id=thread.id, user_ids=user_ids, store_only=[*files, *entries]
        )
        first = await send_message(post_scope(scope, thread), message, nonce_key=nonce_key)
    if scope.caller.kind == "user":
        runtime.acknowledge(
            MessageAck(scope.caller.user_id, scope.channel.id, thread.id, runtime.wall_ms())
        )
    return PostObject(**asdict(render_new_thread(scope, thread)), message=first)


async def first_messages(scope: ChannelScope, post_ids: list[int]) -> list[MessageObject]:
    """Return the first messages of posts of this forum."""
    rendered: list[MessageObject] = []
    snapshot = await scope.runtime.archived_threads.extend_snapshot(scope.snapshot, post_ids)
    for first in decode_messages(await scope.runtime.log.fetch([(id, id) for id in post_ids])):
        if (post := snapshot.channel(first.id)) is not None:
            rendered += await render_messages(post_scope(scope, post), [first])
    return rendered


def post_scope(scope: ChannelScope, thread: Channel) -> ChannelScope:
    """Return a post's scope, with the permissions that the caller has in its forum."""
    inside = copy(scope)
    inside.channel, inside.snapshot = thread, scope.aggregate.snapshot or scope.snapshot
    return inside
