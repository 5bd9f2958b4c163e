"""Creates posts in forums and media channels, and reads their first messages."""

from copy import copy

from msgspec import Struct
from msgspec.structs import asdict, replace

from hearth.actions.messages.attachments import rows_of_message
from hearth.actions.messages.automod import screen_title
from hearth.actions.messages.in_threads import joining_by
from hearth.actions.messages.messages import compose_first_message, send_message
from hearth.actions.messages.reading import page, readable
from hearth.actions.threads.starting import new_thread, require_turn, shown_started, start_thread
from hearth.actions.threads.tags import checked_tags
from hearth.core.errors import invalid_form
from hearth.core.events.messages import MessageAck
from hearth.core.models.channels import Channel, ChannelType
from hearth.core.models.messages import Message, MessageObject, Via
from hearth.core.models.posts import PostObject, ThreadOrPostBody
from hearth.core.permissions import P
from hearth.world.scopes import InChannel


class NewPost(Struct):
    """A post that has passed all checks. Its files are stored, the rest is not."""

    thread: Channel
    message: Message


async def compose_post(here: InChannel, body: ThreadOrPostBody, via: Via | None = None) -> NewPost:
    """Return a new post of this forum. The permissions of the forum apply to its first message."""
    here.require(P.SEND_MESSAGES)
    if body.message is None:
        raise invalid_form((("message",), "BASE_TYPE_REQUIRED", "This field is required"))
    tags = checked_tags(here, here.channel, body.applied_tags or [])
    thread = new_thread(
        here, here.world.make_id(), ChannelType.PUBLIC_THREAD, body, applied_tags=tags
    )
    require_turn(here)
    here.world.require_log_room()
    await screen_title(here, thread)
    message = await compose_first_message(here, body.message, via)
    return NewPost(thread, replace(message, id=thread.id, channel_id=thread.id))


async def open_post(here: InChannel, post: NewPost) -> PostObject:
    """Commit a post, then send its first message. The caller holds the guild's lock."""
    thread, message, world = post.thread, post.message, here.world
    await start_thread(
        here,
        thread,
        starter_id=thread.id,
        user_ids=await joining_by(here, thread, message),
        # The files were stored as those of the forum, because the thread did not exist.
        beside=rows_of_message(None, thread.id, message.author_id, message.attachments),
    )
    first = await send_message(_inside(here, thread), message)
    if here.who.kind == "user":
        world.acknowledge(MessageAck(here.who.user_id, here.channel.id, thread.id, world.wall_ms()))
    return PostObject(**asdict(shown_started(here, thread)), message=first)


async def first_messages(here: InChannel, post_ids: list[int]) -> list[MessageObject]:
    """Return the first messages of posts of this forum."""
    shown: list[MessageObject] = []
    snapshot = await here.world.threads.including(here.snapshot, post_ids)
    for post_id in post_ids:
        post, first = snapshot.channel(post_id), readable(here.world.log.get(post_id, post_id))
        if post is not None and first is not None:
            shown += await page(_inside(here, post), [first])
    return shown


def _inside(here: InChannel, thread: Channel) -> InChannel:
    """Return the scope of a post, with the permissions that the caller has in its forum."""
    inside = copy(here)
    inside.channel, inside.snapshot = thread, here.home.snapshot or here.snapshot
    return inside
