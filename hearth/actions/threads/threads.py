"""Starts threads, from a message or without one (Discord reference, "Channel resource")."""

from hearth.actions.messages.automod import screen_title
from hearth.actions.messages.in_threads import can_join
from hearth.actions.messages.reading import load_named, message_of, referenced_by
from hearth.actions.threads.changes import mark_message
from hearth.actions.threads.posts import compose_post, open_post
from hearth.actions.threads.starting import new_thread, require_turn, shown_started, start_thread
from hearth.core.errors import (
    SYSTEM_MESSAGE,
    THREAD_EXISTS,
    WRONG_CHANNEL_TYPE,
    Refused,
    invalid_form,
)
from hearth.core.events.messages import MessageCreate
from hearth.core.limits import Rate
from hearth.core.models.channels import FORUMS, Channel, ChannelType
from hearth.core.models.messages import WRITTEN, Message, MessageFlag, MessageReference, MessageType
from hearth.core.models.posts import PostObject, ThreadOrPostBody
from hearth.core.models.threads import (
    ThreadFromMessage,
    ThreadObject,
)
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.ports.message_log import Entry, Kind
from hearth.core.record import encode
from hearth.world.rollback import best_effort
from hearth.world.scopes import InChannel, InMessages

RATE = Rate(50, per=299)
"""Maximum threads that one caller starts in a channel."""

IN_SIGHT = 5
"""Messages at the end of a channel whose threads need no system message to be noticed."""

_PUBLIC: dict[int, ChannelType] = {
    ChannelType.GUILD_TEXT: ChannelType.PUBLIC_THREAD,
    ChannelType.GUILD_ANNOUNCEMENT: ChannelType.ANNOUNCEMENT_THREAD,
}
"""The type of a public thread, by the type of its channel."""


@operation(
    "POST",
    "/channels/{channel_id}/threads",
    rate=RATE,
    commits=True,
    status=201,
    files=P.ATTACH_FILES,
)
async def create_thread(here: InMessages, body: ThreadOrPostBody) -> ThreadObject | PostObject:
    """Start a thread, private unless `type` says otherwise. In a forum, create a post."""
    if here.channel.type in FORUMS:
        return await open_post(here, await compose_post(here, body))
    if body.message is not None or here.uploads:
        text = "Only a post in a forum begins with a message. Send it into the new thread."
        raise invalid_form((("message",), "THREAD_MESSAGE_NOT_ALLOWED", text))
    kind = _type_for(here, body.type)
    private = kind == ChannelType.PRIVATE_THREAD
    here.require(P.CREATE_PRIVATE_THREADS if private else P.CREATE_PUBLIC_THREADS)
    invitable = not private or body.invitable is not False
    thread = new_thread(here, here.world.make_id(), kind, body, invitable=invitable)
    require_turn(here)
    if not private:
        here.world.require_log_room()
    await screen_title(here, thread)
    await start_thread(here, thread)
    if not private:
        await _announce(here, thread, thread.id)
    return shown_started(here, thread)


@operation(
    "POST",
    "/channels/{channel_id}/messages/{message_id}/threads",
    needs=P.CREATE_PUBLIC_THREADS | P.READ_MESSAGE_HISTORY,
    rate=RATE,
    commits=True,
    status=201,
)
async def create_thread_from_message(
    here: InMessages, message_id: int, body: ThreadFromMessage
) -> ThreadObject:
    """Start a public thread from a message. The thread gets its ID, and its author joins."""
    world, parent = here.world, here.channel
    kind = _type_for(here, ChannelType.PUBLIC_THREAD)
    source = message_of(here, message_id)
    if source.type not in WRITTEN:
        raise Refused(SYSTEM_MESSAGE)
    # The messages of an earlier thread with this ID may still be waiting for their deletion.
    if await world.directory.home_of(message_id) or world.log.last_id(message_id):
        raise Refused(THREAD_EXISTS)
    await load_named(world, [source])
    thread = new_thread(here, message_id, kind, body)
    authors = await world.ties.not_blocking(
        here.who.user_id, can_join(here.snapshot, thread, [source.author_id])
    )
    starter = Message(
        id=world.make_id(),
        channel_id=thread.id,
        author_id=here.who.user_id,
        type=MessageType.THREAD_STARTER_MESSAGE,
        content="",
        reference=MessageReference(parent.id, message_id, parent.guild_id),
    )
    require_turn(here)
    world.require_log_room()
    await screen_title(here, thread)
    await start_thread(here, thread, starter_id=starter.id, user_ids=authors)
    await _post(here, starter)
    with best_effort("thread flag"):
        await mark_message(here, parent.id, message_id, has_thread=True)
    if await world.log.count_after(parent.id, message_id, IN_SIGHT) >= IN_SIGHT:
        await _announce(here, thread, world.make_id())
    return shown_started(here, thread)


def _type_for(here: InChannel, wanted: int | None) -> ChannelType:
    """Return the type of a new thread in this channel. Libraries ask for 11 in both kinds."""
    public = _PUBLIC.get(here.channel.type)
    if public is None:
        raise Refused(WRONG_CHANNEL_TYPE)
    in_text = public == ChannelType.PUBLIC_THREAD
    if wanted in (public, ChannelType.PUBLIC_THREAD) or (wanted is None and not in_text):
        return public
    if in_text and wanted in (None, ChannelType.PRIVATE_THREAD):
        return ChannelType.PRIVATE_THREAD
    text = f"Value must be one of {'{11, 12}' if in_text else '{10}'} in this channel."
    raise invalid_form((("type",), "BASE_TYPE_CHOICES", text))


async def _announce(here: InChannel, thread: Channel, message_id: int) -> None:
    """Write "started a thread" into the channel. With the thread's ID, it carries the thread."""
    notice = Message(
        id=message_id,
        channel_id=here.channel.id,
        author_id=here.who.user_id,
        type=MessageType.THREAD_CREATED,
        content=thread.name,
        flags=MessageFlag.HAS_THREAD if message_id == thread.id else 0,
        reference=MessageReference(thread.id, 0, thread.guild_id),
    )
    with best_effort("system message"):
        await _post(here, notice)


async def _post(here: InChannel, message: Message) -> None:
    entry = Entry(Kind.CREATE, message.channel_id, message.id, encode(message))
    await here.world.post(here.home, entry, MessageCreate(message, referenced_by(here, message)))
