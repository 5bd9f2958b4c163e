"""Stored interactions and ephemeral messages, and callback responses."""

from enum import IntEnum

import msgspec
from msgspec import UNSET, Struct, UnsetType

from hearth.core.bots.interactions.message_metadata import InteractionRecord
from hearth.core.messages.models import MessageObject

TOKEN_TTL_MS = 15 * 60_000
"""Time from the start of an interaction until its token expires."""

MODAL_TTL_MS = 3_600_000
"""How long a user has to submit a modal, and how long interactions are stored."""

EPHEMERAL_TTL_MS = 86_400_000
"""How long an ephemeral message's components work and its files are kept."""

_decode_record = msgspec.json.Decoder(InteractionRecord).decode


class CallbackType(IntEnum):
    """Interaction response types."""

    MESSAGE = 4
    DEFERRED_MESSAGE = 5
    DEFERRED_UPDATE = 6
    UPDATE = 7
    CHOICES = 8
    MODAL = 9


class Interaction(Struct, frozen=True, gc=False, kw_only=True):
    """An interaction, stored once it is acknowledged.

    `record` is a JSON-encoded `InteractionRecord`. `message_id` is the @original message, which the
    next follow-up replaces if `loading` is set. `modal` is the JSON of the modal that the bot
    opened, kept until the bot responds to its submission.
    """

    id: int
    token_hash: bytes
    application_id: int
    channel_id: int
    user_id: int
    record: bytes
    message_id: int | None = None
    loading: bool = False
    modal: bytes | None = None

    @property
    def info(self) -> InteractionRecord:
        """The decoded `record`."""
        return _decode_record(self.record)


class EphemeralMessage(Struct, frozen=True, gc=False, kw_only=True):
    """A message visible only to `user_id`. `record` uses the message log's encoding."""

    id: int
    application_id: int
    channel_id: int
    user_id: int
    record: bytes


class CallbackInteractionObject(Struct, gc=False, kw_only=True):
    """The interaction in the response to a callback."""

    id: str
    type: int
    channel_id: str
    guild_id: str | UnsetType = UNSET
    response_message_id: str | UnsetType = UNSET
    response_message_loading: bool | UnsetType = UNSET
    response_message_ephemeral: bool | UnsetType = UNSET


class ResourceObject(Struct, gc=False, kw_only=True):
    """The message that a callback created (type 4) or that it is about (type 7)."""

    type: int
    message: MessageObject


class CallbackObject(Struct, gc=False, kw_only=True):
    """The response to a callback with `with_response`."""

    interaction: CallbackInteractionObject
    resource: ResourceObject | UnsetType = UNSET
