"""Messages that the server sends at a later time."""

from collections.abc import Iterable

from msgspec import UNSET, Struct, UnsetType

from hearth.core.e2ee.ciphertext import PLACEHOLDER, Ciphertext, RosterHash, ciphertext_problems
from hearth.core.messages.characters import (
    PostedCharacter,
    PostedCharacterObject,
    posted_character_object,
)
from hearth.core.messages.expressions.stickers import StickerItem, StickerItemObject, sticker_item
from hearth.core.messages.files.attachments import Attachment, AttachmentObject
from hearth.core.messages.models import (
    MessageCreateForm,
    StickerIds,
    UserAttachments,
    UserContent,
)
from hearth.core.serialization import Form, Nonce, Snowflake, parse_timestamp, timestamp
from hearth.core.validation import FormProblem

MAX_SCHEDULED_MESSAGES = 100
"""Maximum waiting messages per user."""

NONCES_SETTING = 17
"""The kind of `UserSetting` in which earlier versions stored the nonces of scheduled messages."""


class ScheduledMessage(Struct, frozen=True, gc=False, kw_only=True):
    """A scheduled message. If it has an error, it is on hold until its author edits it.

    `ping` mentions the author of `reply_to`. `tried_at_ms` is when sending began. `files` are
    already stored. `pushed` is False while a failure notification is pending.
    """

    id: int
    user_id: int
    channel_id: int
    due_at_ms: int
    content: str
    reply_to: int | None = None
    ping: bool = True
    tried_at_ms: int | None = None
    error_code: int | None = None
    error: str | None = None
    files: tuple[Attachment, ...] = ()
    stickers: tuple[StickerItem, ...] = ()
    pushed: bool = True
    public: bool = False
    """Whether the channel was on the web when the text was written."""
    restricted: bool = False
    """Whether the channel had fewer readers than its side on Discord when the text was written."""
    character: PostedCharacter | None = None
    ciphertext: bytes | None = None
    roster: str | None = None
    """The hash of the roster that `ciphertext` is for. Any other one holds the message."""


class ScheduledForm(MessageCreateForm, kw_only=True):
    """The request in which the server posts a scheduled message."""

    is_withheld: bool = False
    """Whether it was written for fewer people than a bridge to Discord would reach."""
    character: PostedCharacter | None = None
    """The character as it was when the message was scheduled."""


class ScheduledLogin(Struct, frozen=True, gc=False, kw_only=True):
    """The login session that last wrote a scheduled message. `login` is the hash of its token."""

    scheduled_id: int
    login: bytes


class SendError(Struct, gc=False):
    """The reason why a message could not be sent."""

    code: int
    message: str


class ScheduledMessageObject(Struct, gc=False, kw_only=True):
    """A scheduled message. `error` is null unless its author must act."""

    id: str
    channel_id: str
    scheduled_at: str
    content: str
    reply_to: str | None
    ping: bool
    error: SendError | None
    attachments: tuple[AttachmentObject, ...]
    sticker_items: list[StickerItemObject]
    character: PostedCharacterObject | UnsetType = UNSET
    ciphertext: bytes | UnsetType = UNSET


class ScheduleCreate(Form, kw_only=True):
    """Request body for schedule_message. A time in the past sends the message at once.

    `attachments` name files that were uploaded before, with `uploaded_filename`. With
    `enforce_nonce`, a repeated request within ten minutes schedules nothing more.
    """

    channel_id: Snowflake
    scheduled_at: str
    content: UserContent = ""
    reply_to: Snowflake | None = None
    ping: bool = True
    attachments: UserAttachments | None = None
    sticker_ids: StickerIds | None = None
    character_id: Snowflake | None = None
    nonce: Nonce | None = None
    enforce_nonce: bool | None = None
    archive_consent: bool = True
    ciphertext: Ciphertext | None = None
    roster: RosterHash | None = None

    def problems(self) -> Iterable[FormProblem]:
        """Check the time, and that the message is not empty."""
        yield from _time_problems(self.scheduled_at)
        yield from ciphertext_problems(self.ciphertext)
        if not (self.content.strip() or self.attachments or self.sticker_ids or self.ciphertext):
            yield EMPTY_CONTENT_PROBLEM


class ScheduleEdit(Form, kw_only=True):
    """Request body for update_scheduled_message. Omitted fields are unchanged."""

    scheduled_at: str | UnsetType = UNSET
    content: UserContent | UnsetType = UNSET
    archive_consent: bool = True
    ciphertext: Ciphertext | None = None
    roster: RosterHash | None = None

    def problems(self) -> Iterable[FormProblem]:
        """Check the time and the ciphertext."""
        yield from _time_problems(self.scheduled_at)
        yield from ciphertext_problems(self.ciphertext)


EMPTY_CONTENT_PROBLEM: FormProblem = (("content",), "BASE_TYPE_REQUIRED", "This field is required")
"""The error for a message without text, files and stickers."""


def _time_problems(time: str | UnsetType) -> Iterable[FormProblem]:
    if isinstance(time, str) and parse_timestamp(time) is None:
        yield ("scheduled_at",), "DATE_TIME_TYPE_PARSE", "Could not parse as a timestamp"


def scheduled_message_object(
    message: ScheduledMessage, files: tuple[AttachmentObject, ...]
) -> ScheduledMessageObject:
    """Serialize a scheduled message with its already serialized attachments."""
    code = message.error_code
    return ScheduledMessageObject(
        id=str(message.id),
        channel_id=str(message.channel_id),
        scheduled_at=timestamp(message.due_at_ms),
        content=message.content if message.ciphertext is None else PLACEHOLDER,
        reply_to=None if message.reply_to is None else str(message.reply_to),
        ping=message.ping,
        error=None if code is None else SendError(code, message.error or ""),
        attachments=files,
        sticker_items=[sticker_item(sticker) for sticker in message.stickers],
        character=posted_character_object(message.character) if message.character else UNSET,
        ciphertext=message.ciphertext or UNSET,
    )
