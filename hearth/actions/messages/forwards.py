"""Forwarded messages: copies of a message that the caller can read, from any channel."""

from functools import partial

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.automod import screen_message
from hearth.actions.messages.copies import copy_files, with_content_of
from hearth.actions.messages.files.attachments import delete_files, require_files_allowed
from hearth.actions.messages.render import (
    can_read_content,
    load_message_users,
    try_load_message,
)
from hearth.core.errors import FORWARD_OF_UNREADABLE, FORWARD_WITH_MORE, ApiError, invalid_form
from hearth.core.messages.events import is_author_or_mentioned
from hearth.core.messages.forwards import Forward
from hearth.core.messages.models import (
    FORWARD_REFERENCE,
    UNKNOWN_REFERENCE,
    USER_MESSAGE_TYPES,
    Message,
    MessageCreateForm,
    MessageFlag,
    MessageReference,
    MessageType,
    ReferenceRequest,
)
from hearth.core.messages.previews.embed_images import with_image_copies
from hearth.core.messages.previews.embeds import keep_previews
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.runtime.dispatch import dispatch
from hearth.runtime.moderation.age_gate import require_copy_allowed
from hearth.runtime.scopes import ChannelScope, MessageScope


class ForwardSource(Struct):
    """A message that is about to be forwarded, and its guild."""

    message: Message
    guild_id: int | None


@operation(needs=P.READ_MESSAGE_HISTORY)
async def read_to_forward(scope: MessageScope, message_id: int) -> ForwardSource:
    """Return a message of this channel if the caller can read and forward it."""
    message = await try_load_message(scope, message_id)
    if message is None:
        raise invalid_form(UNKNOWN_REFERENCE)
    if not can_read_content(scope) and not is_author_or_mentioned(message, scope.caller.user_id):
        raise ApiError(FORWARD_OF_UNREADABLE)
    if (
        message.type not in USER_MESSAGE_TYPES
        or message.poll
        or message.flags & MessageFlag.LOADING
    ):
        text = "Polls and system messages cannot be forwarded."
        raise invalid_form((("message_reference",), "FORWARD_INVALID_MESSAGE_TYPE", text))
    guild = scope.snapshot.guild
    return ForwardSource(message, guild and guild.id)


async def compose_forward(
    scope: ChannelScope, body: MessageCreateForm, reference: ReferenceRequest
) -> Message:
    """Return a message that forwards another one. Its files are stored.

    The caller needs the permissions here that writing the same content would need.
    """
    runtime = scope.runtime
    extras = (body.embeds, body.attachments, body.sticker_ids, body.components, body.poll)
    if (body.content or "").strip() or any(extras) or scope.uploads:
        raise ApiError(FORWARD_WITH_MORE)
    channel_id = reference.channel_id or scope.channel.id
    params = {"channel_id": channel_id, "message_id": reference.message_id}
    found = await dispatch(runtime, read_to_forward, scope.caller, params)
    await require_copy_allowed(scope, channel_id, "message_reference")
    source = await _apply_permissions(scope, found.message)
    if scope.snapshot.automod_rules:
        await screen_message(scope, source)
    await load_message_users(runtime, [source])
    files = await copy_files(runtime, source, scope.channel.id, scope.caller.user_id)
    scope.rollback.append(partial(delete_files, runtime, files))
    silent_flag = (body.flags or 0) & MessageFlag.SUPPRESS_NOTIFICATIONS
    message = Message(
        id=runtime.make_id(),
        channel_id=scope.channel.id,
        author_id=scope.caller.user_id,
        type=MessageType.DEFAULT,
        content="",
        flags=MessageFlag.HAS_SNAPSHOT | silent_flag,
        reference=MessageReference(channel_id, source.id, found.guild_id, FORWARD_REFERENCE),
        forward=source.forward
        or Forward(
            type=source.type,
            created_at_ms=source.sent_at_ms,
            edited_at_ms=source.edited_at_ms,
            mentions=source.mentions,
            mention_roles=source.mention_roles,
        ),
    )
    return with_content_of(message, source, files)


async def _apply_permissions(scope: ChannelScope, source: Message) -> Message:
    """Reject content that the caller may not send here. Link previews are omitted instead."""
    hidden = source.flags & MessageFlag.SUPPRESS_EMBEDS
    if not scope.has_permission(P.EMBED_LINKS):
        bare = keep_previews(source, replace(source, content=""))
        source = replace(bare, content=source.content)
    if not scope.has_permission(P.ATTACH_FILES):
        source = with_image_copies(source, {})
    if source.embeds and not hidden:
        scope.require(P.EMBED_LINKS)
    if source.attachments:
        await require_files_allowed(scope, source.attachments)
    if source.flags & MessageFlag.IS_VOICE_MESSAGE:
        scope.require(P.SEND_VOICE_MESSAGES)
    if scope.snapshot.guild and any(s.id not in scope.snapshot.stickers for s in source.stickers):
        scope.require(P.USE_EXTERNAL_STICKERS)
    return source
