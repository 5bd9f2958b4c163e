"""Messages that users saved for later, and the reminders for them."""

from collections.abc import Iterable

from msgspec import UNSET, Struct, UnsetType

from hearth.core.messages.models import MessageObject
from hearth.core.serialization import Form, parse_timestamp, timestamp
from hearth.core.validation import FormProblem

MAX_SAVED_MESSAGES = 200
"""Maximum saved messages per user."""

MAX_SUMMARY_LENGTH = 100


class SavedMessage(Struct, frozen=True, gc=False, kw_only=True):
    """A message that a user saved. `due_at_ms` is the time of the reminder, if there is one.

    `told` says that the user was reminded, and `pushed` that no device waits for the reminder.
    """

    user_id: int
    message_id: int
    channel_id: int
    saved_at_ms: int
    due_at_ms: int | None = None
    told: bool = False
    pushed: bool = True


class SaveData(Struct, gc=False, kw_only=True):
    """Metadata of a saved message. The summaries are empty if the user cannot read it."""

    channel_id: str
    message_id: str
    guild_id: str | None
    saved_at: str
    due_at: str | None
    author_summary: str = ""
    channel_summary: str = ""
    message_summary: str = ""
    notes: str = ""


class SavedMessageObject(Struct, gc=False, kw_only=True):
    """A saved message. `message` is null if it was deleted, or if the user lost access."""

    message: MessageObject | None
    save_data: SaveData


class SavePut(Form, kw_only=True):
    """Request body for save_message: `due_at` sets a reminder, and null removes it."""

    due_at: str | UnsetType | None = UNSET

    @property
    def due_at_ms(self) -> int | None:
        """Return the time of the reminder in epoch milliseconds."""
        return parse_timestamp(self.due_at) if isinstance(self.due_at, str) else None

    def problems(self) -> Iterable[FormProblem]:
        """Check the time of the reminder."""
        if isinstance(self.due_at, str) and self.due_at_ms is None:
            yield ("due_at",), "DATE_TIME_TYPE_PARSE", "Could not parse as a timestamp"


class SavedMessageSummary(Struct):
    """A saved message that its reader can read now, and what a notification says about it."""

    id: int
    message: MessageObject
    author: str
    channel: str
    text: str


def saved_message_object(
    saved: SavedMessage, guild_id: int | None, summary: SavedMessageSummary | None
) -> SavedMessageObject:
    """Serialize a saved message. `guild_id` is None for a DM or an erased channel."""
    due = saved.due_at_ms
    data = SaveData(
        channel_id=str(saved.channel_id),
        message_id=str(saved.message_id),
        guild_id=None if guild_id is None else str(guild_id),
        saved_at=timestamp(saved.saved_at_ms),
        due_at=None if due is None else timestamp(due),
    )
    if summary is None:
        return SavedMessageObject(message=None, save_data=data)
    data.author_summary, data.channel_summary = summary.author, summary.channel
    data.message_summary = summary.text
    return SavedMessageObject(message=summary.message, save_data=data)
