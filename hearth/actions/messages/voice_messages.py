"""Voice messages: one sound with its length and waveform (reference, "Voice messages")."""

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
    Refused,
)
from hearth.core.models.attachments import Attachment, AttachmentRequest
from hearth.core.models.messages import Message, MessageCreate, MessageFlag
from hearth.core.permissions import P
from hearth.world.scopes import InChannel

_FLAG = MessageFlag.IS_VOICE_MESSAGE


def voice_message(here: InChannel, body: MessageCreate) -> AttachmentRequest | None:
    """Return the description of a voice message's sound, or None for other messages.

    Refuses voice messages with other content, or without length and waveform.
    """
    if not (body.flags or 0) & _FLAG:
        return None
    if not here.may(P.SEND_VOICE_MESSAGES):
        raise Refused(NO_VOICE_MESSAGES)
    if body.content or body.embeds or body.sticker_ids or body.components or body.poll:
        raise Refused(VOICE_MESSAGE_WITH_MORE)
    wanted = body.attachments or ()
    sent = len(here.uploads) + sum(bool(each.uploaded_filename) for each in wanted)
    if sent != 1:
        raise Refused(VOICE_MESSAGE_WITHOUT_SOUND)
    if len(wanted) != 1 or not wanted[0].duration_secs or not is_waveform(wanted[0].waveform):
        raise Refused(VOICE_MESSAGE_WITHOUT_DATA)
    return wanted[0]


def with_waveform(
    wish: AttachmentRequest, attachments: Sequence[Attachment]
) -> tuple[Attachment, ...]:
    """Return the attachment of a voice message with its length and waveform; refuse other files."""
    (sound,) = attachments
    if not (sound.content_type or "").startswith("audio/"):
        raise Refused(VOICE_MESSAGE_WITHOUT_SOUND)
    duration_ms = round((wish.duration_secs or 0.0) * 1000)
    return (replace(sound, duration_ms=duration_ms, waveform=wish.waveform or None),)


def refuse_edit(message: Message) -> None:
    """Refuse an edit if the message is a voice message."""
    if message.flags & _FLAG:
        raise Refused(VOICE_MESSAGE_STAYS)


def is_waveform(text: object) -> bool:
    """Return whether a text is the waveform of a voice message, in base64."""
    try:
        return isinstance(text, str) and 0 < len(b64decode(text, validate=True)) <= 256
    except (binascii.Error, ValueError):
        return False
