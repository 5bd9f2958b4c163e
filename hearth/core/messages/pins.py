"""Pinned messages (Discord reference, "Message resource", "Get Channel Pins")."""

from collections.abc import Iterable
from typing import Annotated

from msgspec import Meta, Struct

from hearth.core.messages.models import MessageObject
from hearth.core.serialization import Form, parse_timestamp
from hearth.core.validation import FormProblem

MAX_CHANNEL_PINS = 250
"""Maximum pinned messages per channel."""


class PinnedMessageObject(Struct, gc=False, kw_only=True):
    """A pinned message with the time of the pin."""

    pinned_at: str
    message: MessageObject


class PinnedMessagesObject(Struct, gc=False, kw_only=True):
    """A page of pinned messages, the newest pin first."""

    items: list[PinnedMessageObject]
    has_more: bool


class PinsQuery(Form, kw_only=True):
    """Query parameters for list_pins. `before` is the time of the last pin of the previous page."""

    before: str | None = None
    limit: Annotated[int, Meta(ge=1, le=50)] = 50

    @property
    def before_ms(self) -> int | None:
        """Return `before` in epoch milliseconds."""
        return None if self.before is None else parse_timestamp(self.before)

    def problems(self) -> Iterable[FormProblem]:
        """Check that `before` is a valid time."""
        if self.before is not None and self.before_ms is None:
            message = f'Could not parse "{self.before[:100]}". Should be ISO8601.'
            yield ("before",), "DATE_TIME_TYPE_PARSE", message
