"""Voice messages: one audio file with a duration and a waveform."""

import binascii
from base64 import b64decode
from collections.abc import Sequence

from msgspec.structs import replace

from hearth.core.errors import (
    NO_VOICE_MESSAGES,
    VOICE_MESSAGE_STAYS,
    VOICE_MESSAGE_WITH_MORE,
    VOICE_MESSAGE_WITHOUT_DATA,
    VOICE_MESSAGE_WITHOUT_SOUND,
    ApiError,
)
from hearth.core.messages.files.attachments import Attachment, AttachmentRequest
from hearth.core.messages.models import Message, MessageCreateForm, MessageFlag
from hearth.core.permissions import P
from hearth.runtime.scopes import ChannelScope

_FLAG = MessageFlag.IS_VOICE_MESSAGE


def validate_voice_message(
    scope: ChannelScope, body: MessageCreateForm
) -> AttachmentRequest | None:
    """Return a voice message's attachment request, or None for other messages.

    Rejects additional content, and a missing duration or waveform.
    """
    if not (body.flags or 0) & _FLAG:
        return None
    if not scope.has_permission(P.SEND_VOICE_MESSAGES):
        raise ApiError(NO_VOICE_MESSAGES)
    if body.content or body.embeds or body.sticker_ids or body.components or body.poll:
        raise ApiError(VOICE_MESSAGE_WITH_MORE)
    requested = body.attachments or ()
    sent = len(scope.uploads) + sum(bool(file.uploaded_filename) for file in requested)
    if sent != 1:
        raise ApiError(VOICE_MESSAGE_WITHOUT_SOUND)
    if (
        len(requested) != 1
        or not requested[0].duration_secs
        or not is_waveform(requested[0].waveform)
    ):
        raise ApiError(VOICE_MESSAGE_WITHOUT_DATA)
    return requested[0]


def with_waveform(
    request: AttachmentRequest, attachments: Sequence[Attachment]
) -> tuple[Attachment, ...]:
    """Return the attachment of a voice message with its length and waveform; reject other files."""
    (sound,) = attachments
    if not (sound.content_type or "").startswith("audio/"):
        raise ApiError(VOICE_MESSAGE_WITHOUT_SOUND)
    duration_ms = round((request.duration_secs or 0.0) * 1000)
    return (replace(sound, duration_ms=duration_ms, waveform=request.waveform or None),)


def reject_voice_message_edit(message: Message) -> None:
    """Reject an edit if the message is a voice message."""
    if message.flags & _FLAG:
        raise ApiError(VOICE_MESSAGE_STAYS)


def is_waveform(text: object) -> bool:
    """Return whether a string is the waveform of a voice message, in base64."""
    try:
        return isinstance(text, str) and 0 < len(b64decode(text, validate=True)) <= 256
    except (binascii.Error, ValueError):
        return False
