"""Forwarded messages: copies of a message that the caller can read, from any channel."""

from functools import partial

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.attachments import delete_files, require_allowed
from hearth.actions.messages.automod import screen_message
from hearth.actions.messages.copies import copy_files, with_content_of
from hearth.actions.messages.reading import load_named, readable, reads_content
from hearth.core.embed_images import with_image_copies
from hearth.core.errors import (
    FORWARD_OF_UNREADABLE,
    FORWARD_WITH_MORE,
    Refused,
    invalid_form,
)
from hearth.core.events.messages import concerns
from hearth.core.ids import created_ms
from hearth.core.models.forwards import Forward
from hearth.core.models.messages import (
    FORWARD,
    UNKNOWN_REFERENCE,
    WRITTEN,
    Message,
    MessageCreate,
    MessageFlag,
    MessageReference,
    MessageType,
    ReferenceRequest,
)
from hearth.core.operations import OPERATIONS, operation
from hearth.core.permissions import P
from hearth.core.previews import keep_previews
from hearth.world.gate import call
from hearth.world.scopes import InChannel, InMessages


class Source(Struct):
    """A message that is about to be forwarded, and its guild."""

    message: Message
    guild_id: int | None


@operation(name="read_to_forward", needs=P.READ_MESSAGE_HISTORY)
async def read_to_forward(here: InMessages, message_id: int) -> Source:
    """Return a message of this channel if the caller can read and forward it."""
    message = readable(here.world.log.get(here.channel.id, message_id))
    if message is None:
        raise invalid_form(UNKNOWN_REFERENCE)
    if not reads_content(here) and not concerns(message, here.who.user_id):
        raise Refused(FORWARD_OF_UNREADABLE)
    if message.type not in WRITTEN or message.poll or message.flags & MessageFlag.LOADING:
        text = "Polls and system messages cannot be forwarded."
        raise invalid_form((("message_reference",), "FORWARD_INVALID_MESSAGE_TYPE", text))
    guild = here.snapshot.guild
    return Source(message, guild and guild.id)


async def compose_forward(
    here: InChannel, body: MessageCreate, wanted: ReferenceRequest
) -> Message:
    """Return a message that forwards another one. Its files are stored.

    The caller needs the permissions here that writing the same content would need.
    """
    world = here.world
    more = (body.embeds, body.attachments, body.sticker_ids, body.components, body.poll)
    if (body.content or "").strip() or any(more) or here.uploads:
        raise Refused(FORWARD_WITH_MORE)
    channel_id = wanted.channel_id or here.channel.id
    params = {"channel_id": channel_id, "message_id": wanted.message_id}
    found: Source = (await call(world, OPERATIONS["read_to_forward"], here.who, params)).value
    source = await _permitted(here, found.message)
    if here.snapshot.automod_rules:
        await screen_message(here, source)
    await load_named(world, [source])
    files = await copy_files(world, source, here.channel.id, here.who.user_id)
    here.rollback.append(partial(delete_files, world, files))
    quiet = (body.flags or 0) & MessageFlag.SUPPRESS_NOTIFICATIONS
    message = Message(
        id=world.make_id(),
        channel_id=here.channel.id,
        author_id=here.who.user_id,
        type=MessageType.DEFAULT,
        content="",
        flags=MessageFlag.HAS_SNAPSHOT | quiet,
        reference=MessageReference(channel_id, source.id, found.guild_id, FORWARD),
        forward=source.forward
        or Forward(
            type=source.type,
            created_at_ms=created_ms(source.id),
            edited_at_ms=source.edited_at_ms,
            mentions=source.mentions,
            mention_roles=source.mention_roles,
        ),
    )
    return with_content_of(message, source, files)


async def _permitted(here: InChannel, source: Message) -> Message:
    """Refuse content that the caller may not send here. Link previews are left out instead."""
    hidden = source.flags & MessageFlag.SUPPRESS_EMBEDS
    if not here.may(P.EMBED_LINKS):
        bare = keep_previews(source, replace(source, content=""))
        source = replace(bare, content=source.content)
    if not here.may(P.ATTACH_FILES):
        source = with_image_copies(source, {})
    if source.embeds and not hidden:
        here.require(P.EMBED_LINKS)
    if source.attachments:
        await require_allowed(here, source.attachments)
    if source.flags & MessageFlag.IS_VOICE_MESSAGE:
        here.require(P.SEND_VOICE_MESSAGES)
    if here.snapshot.guild and any(s.id not in here.snapshot.stickers for s in source.stickers):
        here.require(P.USE_EXTERNAL_STICKERS)
    return source
