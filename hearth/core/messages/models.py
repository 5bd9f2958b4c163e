"""Stored, request and response models for messages (Discord reference, "Message resource")."""

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from enum import IntEnum
from functools import lru_cache
from typing import Annotated, Any, Literal

from msgspec import UNSET, Meta, Raw, Struct, UnsetType

from hearth.core.bots.components.forms import Components
from hearth.core.bots.components.serialization import (
    components_with_files,
    extract_component_text,
    find_component_files,
)
from hearth.core.bots.components.validation import component_problems
from hearth.core.bots.interactions.message_metadata import (
    InteractionRecord,
    InteractionType,
    MessageInteractionObject,
    MetadataObject,
    metadata_object,
)
from hearth.core.caches import sized_lru_cache
from hearth.core.e2ee.ciphertext import (
    MAX_OPAQUE_ATTACHMENTS,
    PLACEHOLDER,
    Ciphertext,
    RosterHash,
    ciphertext_problems,
)
from hearth.core.guilds.members import Member, PartialMemberObject, partial_member_json
from hearth.core.ids import CORRECTIONS, correct_edit_ms, created_ms
from hearth.core.imports.bridge.models import OUTBOUND
from hearth.core.imports.claims.models import AuthorReassignment
from hearth.core.messages.characters import (
    PostedCharacter,
    PostedCharacterObject,
    posted_character_object,
)
from hearth.core.messages.dice import Roll, RollObject, roll_object
from hearth.core.messages.embeds import (
    MAX_EMBEDS,
    Embed,
    RawEmbeds,
    embed_problems,
    embedded_files,
    embeds_with_files,
    refers_to_files,
)
from hearth.core.messages.expressions.stickers import StickerItem, StickerItemObject, sticker_item
from hearth.core.messages.files.attachments import (
    MAX_ATTACHMENTS,
    Attachment,
    AttachmentObject,
    AttachmentRequest,
)
from hearth.core.messages.forwards import Forward, ForwardedObject, SnapshotObject
from hearth.core.messages.limits import BOT_MESSAGE_LENGTH, MAX_MESSAGE_LENGTH
from hearth.core.messages.pages import PageObject, SharedPage
from hearth.core.messages.polls.models import Poll, PollCreate, PollObject, poll_object
from hearth.core.messages.reactions import ReactionObject, ReactionRoleObject
from hearth.core.serialization import (
    Bits,
    Form,
    Nonce,
    Snowflake,
    skipping_null,
    timestamp,
    to_raw_json,
)
from hearth.core.threads.models import ThreadObject
from hearth.core.users.models import User, UserObject, user_json, user_object
from hearth.core.validation import FormProblem


class MessageType(IntEnum):
    """The message types of Discord that Hearth uses."""

    DEFAULT = 0
    RECIPIENT_ADD = 1
    RECIPIENT_REMOVE = 2
    CALL = 3
    CHANNEL_NAME_CHANGE = 4
    CHANNEL_ICON_CHANGE = 5
    CHANNEL_PINNED_MESSAGE = 6
    USER_JOIN = 7
    GUILD_BOOST = 8
    CHANNEL_FOLLOW_ADD = 12
    THREAD_CREATED = 18
    REPLY = 19
    CHAT_INPUT_COMMAND = 20
    THREAD_STARTER_MESSAGE = 21
    CONTEXT_MENU_COMMAND = 23
    AUTO_MODERATION_ACTION = 24
    STAGE_START = 27
    STAGE_END = 28
    STAGE_SPEAKER = 29
    STAGE_TOPIC = 31
    GUILD_INCIDENT_ALERT_MODE_ENABLED = 36
    GUILD_INCIDENT_ALERT_MODE_DISABLED = 37
    GUILD_INCIDENT_REPORT_RAID = 38
    GUILD_INCIDENT_REPORT_FALSE_ALARM = 39
    POLL_RESULT = 46
    MESSAGES_MOVED = 1000
    """Hearth's own. It is only stored: the API shows an ordinary message with `moved`."""
    ENCRYPTION_REQUESTED = 1001
    ENCRYPTION_STARTED = 1002
    """The API shows these two as ordinary messages with `encryption`."""


USER_MESSAGE_TYPES = frozenset(
    {
        MessageType.DEFAULT,
        MessageType.REPLY,
        MessageType.CHAT_INPUT_COMMAND,
        MessageType.CONTEXT_MENU_COMMAND,
    }
)
"""Types that users and bots write. All others are system messages, which cannot be edited."""

UNDELETABLE_TYPES = frozenset({*range(1, 6), MessageType.THREAD_STARTER_MESSAGE})
"""System messages that cannot be deleted (reference, "Message types")."""

NOTIFYING_TYPES = USER_MESSAGE_TYPES | {MessageType.ENCRYPTION_REQUESTED}
"""Types that cause pushes and emails, and that count as mentions in a DM."""

_BARE_REFERENCE_TYPES = frozenset(
    {
        MessageType.CHANNEL_PINNED_MESSAGE,
        MessageType.CHANNEL_FOLLOW_ADD,
        MessageType.THREAD_CREATED,
        MessageType.POLL_RESULT,
        MessageType.MESSAGES_MOVED,
    }
)
"""Types whose reference comes without the message that it names."""

EncryptionStep = Literal["requested", "started"]

_ENCRYPTION_NOTICES: dict[int, tuple[EncryptionStep, str]] = {
    MessageType.ENCRYPTION_REQUESTED: ("requested", "Asked to encrypt this conversation."),
    MessageType.ENCRYPTION_STARTED: ("started", "Encrypted this conversation."),
}

FORWARD_REFERENCE = 1
"""The type of a reference to a forwarded message."""


class MessageFlag(IntEnum):
    """Bits of a message's `flags`."""

    CROSSPOSTED = 1 << 0
    IS_CROSSPOST = 1 << 1
    SUPPRESS_EMBEDS = 1 << 2
    SOURCE_MESSAGE_DELETED = 1 << 3
    HAS_THREAD = 1 << 5
    EPHEMERAL = 1 << 6
    LOADING = 1 << 7
    SUPPRESS_NOTIFICATIONS = 1 << 12
    IS_VOICE_MESSAGE = 1 << 13
    HAS_SNAPSHOT = 1 << 14
    IS_COMPONENTS_V2 = 1 << 15


HAS_THREAD = int(MessageFlag.HAS_THREAD)
"""A plain int, because enum access is slower on the hot path."""

CONTENT_FLAGS = (
    MessageFlag.SUPPRESS_EMBEDS | MessageFlag.IS_VOICE_MESSAGE | MessageFlag.IS_COMPONENTS_V2
)
"""The flags that say how the content of a message is shown. Copies of the content have them too."""

_COPY_FLAGS = MessageFlag.IS_CROSSPOST | MessageFlag.HAS_SNAPSHOT
"""Flags of messages whose reference can lead to another channel."""


class MessageReference(Struct, frozen=True, gc=False, array_like=True):
    """The message that another one refers to. With the `message_id` 0, it is a whole channel."""

    channel_id: int
    message_id: int
    guild_id: int | None = None
    type: int = 0


class CallRecord(Struct, frozen=True, gc=False, array_like=True, kw_only=True):
    """The call that a system message records: who took part, and when it ended."""

    participants: tuple[int, ...] = ()
    ended_at_ms: int | None = None


class WebhookOrigin(Struct, frozen=True, gc=False, array_like=True):
    """The webhook that sent a message. Interaction responses use the application's webhook.

    If `name` is set, the webhook itself is the author, with that name and `avatar`. `creator_id`
    is the webhook's creator at the time: 0 if it had none, and None if that wasn't recorded.
    """

    webhook_id: int
    application_id: int | None = None
    name: str | None = None
    avatar: str | None = None
    creator_id: int | None = None
    is_greeting: bool = False


class Message(Struct, frozen=True, gc=False, cache_hash=True, array_like=True, kw_only=True):
    """A message as the log stores it: IDs only, nothing that depends on the reader or the time.

    New fields must be appended and have a default, so that all older records stay readable.
    `embeds` is the JSON that `embeds_json` made, and `components` that of `serialize_components`.
    """

    id: int
    channel_id: int
    author_id: int
    type: int
    content: str
    flags: int = 0
    edited_at_ms: int | None = None
    tts: bool = False
    mention_everyone: bool = False
    mentions: tuple[int, ...] = ()
    mention_roles: tuple[int, ...] = ()
    embeds: bytes | None = None
    reference: MessageReference | None = None
    attachments: tuple[Attachment, ...] = ()
    stickers: tuple[StickerItem, ...] = ()
    call: CallRecord | None = None
    components: bytes | None = None
    via: WebhookOrigin | None = None
    interaction: InteractionRecord | None = None
    poll: Poll | None = None
    forward: Forward | None = None
    moves: tuple[AuthorReassignment, ...] | None = None
    public: bool | None = None
    """True if it was written, and each time edited, while its channel was on the web.

    False if it was moved from a smaller audience, which no consent to the archive covers.
    """
    bridge: str | None = None
    """Its direction across the bridge to Discord, or the reason why it didn't cross."""
    keeps_unread: bool | None = None
    """True if it doesn't mark its channel as read. Only its author may learn this."""
    own_time_ms: int | None = None
    """The time at which it was sent, if its ID says otherwise. See `encode_record`."""
    page: SharedPage | None = None
    character: PostedCharacter | None = None
    """Read it with `shown_character`."""
    roll: Roll | None = None
    """The dice that the server rolled for it. Never copy this to another message."""
    roll_number: int | None = None
    ciphertext: bytes | None = None
    """The age file of a message in an encrypted DM, whose `content` is then empty."""

    @property
    def sent_at_ms(self) -> int:
        """Return the time at which the message was sent."""
        return self.own_time_ms or created_ms(self.id)

    @property
    def writer_id(self) -> int:
        """Return the user who answers for the text: a page's last editor, or else the author."""
        return self.author_id if self.page is None else self.resolve_claim(self.page.editor_id)

    @property
    def editor_ids(self) -> tuple[int, ...]:
        """Return everyone whose words a page may contain, or nobody for an ordinary message."""
        return (
            tuple({self.resolve_claim(id): None for id in self.page.editor_ids})
            if self.page
            else ()
        )

    @property
    def has_coauthors(self) -> bool:
        """Return whether a page may contain the words of someone other than its author."""
        return any(id != self.author_id for id in self.editor_ids)

    def resolve_claim(self, editor_id: int) -> int:
        """Return who has claimed an editor. Pages store imported IDs, so a claim is reversible."""
        claims = (move.user_id for move in self.moves or () if move.author_id == editor_id)
        return next(claims, editor_id)

    @property
    def by_webhook(self) -> bool:
        """Return whether the author is a webhook. No user has its ID then."""
        return self.via is not None and self.via.name is not None

    @property
    def text(self) -> str:
        """Return the content, or the texts of the components that stand in its place."""
        return self.content or extract_component_text(self.components)

    @property
    def is_copy(self) -> bool:
        """Return whether this is a forward, or comes from a followed channel."""
        return bool(self.flags & _COPY_FLAGS)

    @property
    def shows_referenced(self) -> bool:
        """Return whether readers also get the message that this one refers to."""
        return self.reference is not None and not (
            self.type in _BARE_REFERENCE_TYPES or self.is_copy
        )


# Responses


class MessageReferenceObject(Struct, gc=False, kw_only=True):
    """The message that a reply refers to. `guild_id` is present in guilds."""

    type: int
    channel_id: str
    message_id: str | UnsetType = UNSET
    guild_id: str | UnsetType = UNSET


class CallRecordObject(Struct, gc=False, kw_only=True):
    """The call that a message records. Without an end, it is still running."""

    participants: list[str]
    ended_timestamp: str | None


class MentionedUserObject(UserObject, gc=False, kw_only=True):
    """A mentioned user, with their member object in the guild."""

    member: PartialMemberObject | UnsetType = UNSET


class MoveNoticeObject(Struct, gc=False, kw_only=True):
    """The number of messages that were moved away, and the oldest of them."""

    count: int
    message_id: str


class MessageObject(Struct, gc=False, kw_only=True):
    """A message. `guild_id` and `member` appear only in events, and `channel_type` in DM events.

    `nonce` is returned to the author once. `referenced_message` is null if the original was
    deleted, and absent if the message is not a reply.
    """

    id: str
    type: int
    channel_id: str
    author: UserObject
    content: str
    timestamp: str
    edited_timestamp: str | None
    tts: bool
    mention_everyone: bool
    mentions: list[UserObject]
    mention_roles: list[str]
    embeds: RawEmbeds
    flags: int
    attachments: tuple[AttachmentObject, ...] = ()
    components: Raw | tuple[Any, ...] = ()
    pinned: bool = False
    reactions: list[ReactionObject] | UnsetType = UNSET
    sticker_items: list[StickerItemObject] | UnsetType = UNSET
    nonce: str | int | UnsetType = UNSET
    message_reference: MessageReferenceObject | UnsetType = UNSET
    referenced_message: "MessageObject | UnsetType | None" = UNSET
    guild_id: str | UnsetType = UNSET
    member: PartialMemberObject | UnsetType = UNSET
    channel_type: int | UnsetType = UNSET
    thread: ThreadObject | UnsetType = UNSET
    call: CallRecordObject | UnsetType = UNSET
    webhook_id: str | UnsetType = UNSET
    application_id: str | UnsetType = UNSET
    interaction_metadata: MetadataObject | UnsetType = UNSET
    interaction: MessageInteractionObject | UnsetType = UNSET
    poll: PollObject | UnsetType = UNSET
    message_snapshots: list[SnapshotObject] | UnsetType = UNSET
    bridge: str | UnsetType = UNSET
    """`inbound` if it came from Discord. Any other value says why it isn't on Discord."""
    keeps_unread: bool | UnsetType = UNSET
    """True if sending it left the channel unread. Only the response to its author has this."""
    reaction_roles: list[ReactionRoleObject] | UnsetType = UNSET
    """Present if the message has a role menu, and empty if that has buttons."""
    moved: MoveNoticeObject | UnsetType = UNSET
    """Present in the notice that a move leaves behind."""
    page: PageObject | UnsetType = UNSET
    """Present if the message is a shared page, whose text others than its author may write."""
    character: PostedCharacterObject | UnsetType = UNSET
    """The name and avatar that the author chose. Show the author's own name beside it."""
    roll: RollObject | UnsetType = UNSET
    """Present if the server rolled dice. `content` is then the result, with the label below it."""
    ciphertext: bytes | UnsetType = UNSET
    """The age file of an end-to-end encrypted message. `content` is then a placeholder."""
    encryption: EncryptionStep | UnsetType = UNSET
    """Present in the notice that the author has asked for encryption, or has turned it on."""


NO_EMBEDS = Raw(b"[]")


@lru_cache(2048)
def mention_json(user: User, member: Member | None) -> UserObject:
    """Return a mentioned user with their member as cached JSON, for events."""
    rendered = user_object(user)
    return to_raw_json(
        MentionedUserObject(
            id=rendered.id,
            username=rendered.username,
            global_name=rendered.global_name,
            avatar=rendered.avatar,
            public_flags=rendered.public_flags,
            flags=rendered.flags,
            bot=rendered.bot,
            imported=rendered.imported,
            guest=rendered.guest,
            member=UNSET if member is None else partial_member_json(member),
        )
    )


def display_author(message: Message, user: User) -> User:
    """Return the author as readers see it: `user`, or a webhook with this message's name."""
    via = message.via
    if via is None or via.name is None:
        return user
    return User(id=via.webhook_id, username=via.name, avatar=via.avatar, bot=True)


def shown_character(message: Message, author: User) -> PostedCharacter | None:
    """Return a message's character. A deleted author's is hidden until a job has erased it."""
    if message.character is None or author.is_anonymized:
        return None
    return message.character


def name_with_character(name: str, message: Message, author: User) -> str:
    """Return an author's name for plain text. It comes first, so that cutting can't hide it."""
    character = shown_character(message, author)
    return name if character is None else f"{name} ({character.name})"


@lru_cache(2048)
def _webhook_json(via: WebhookOrigin) -> UserObject:
    """Return a webhook as the author of a message, as cached JSON."""
    name, id = via.name or "", str(via.webhook_id)
    return to_raw_json(
        UserObject(id=id, username=name, avatar=via.avatar, discriminator="0000", bot=True)
    )


def message_object(
    message: Message,
    author: User,
    mentions: Sequence[UserObject] = (),
    referenced: MessageObject | UnsetType | None = UNSET,
    *,
    nonce: str | int | None = None,
    with_content: bool = True,
    files: tuple[AttachmentObject, ...] = (),
) -> MessageObject:
    """Serialize a message.

    `mentions` come from `user_json`, in events from `mention_json`. `referenced` is the message
    that this one replies to, None if it was deleted. `files` are the attachments; those that an
    embed or a component shows are not listed again. Without `with_content`, the text is blank: bots
    without the message content intent get it so.
    """
    edited, via = message.edited_at_ms, message.via
    if edited is not None and CORRECTIONS:
        edited = correct_edit_ms(edited, message.id)
    embeds = NO_EMBEDS
    if message.embeds and with_content and not message.flags & MessageFlag.SUPPRESS_EMBEDS:
        embeds = Raw(message.embeds)
        if refers_to_files(message.embeds):
            embeds = embeds_with_files(message.embeds, files)
            in_embeds = embedded_files(message.embeds, files)
            files = tuple(file for file in files if file not in in_embeds)
    rendered = MessageObject(
        id=str(message.id),
        type=message.type,
        channel_id=str(message.channel_id),
        author=user_json(author) if via is None or via.name is None else _webhook_json(via),
        content=message.content if with_content else "",
        timestamp=timestamp(message.own_time_ms or created_ms(message.id)),
        edited_timestamp=None if edited is None else timestamp(edited),
        tts=message.tts,
        mention_everyone=message.mention_everyone,
        mentions=list(mentions),
        mention_roles=[str(role_id) for role_id in message.mention_roles],
        embeds=embeds,
        flags=message.flags,
    )
    if message.components and with_content:
        rendered.components = Raw(message.components)
        if in_components := find_component_files(message.components, files):
            rendered.components = components_with_files(message.components, files)
            files = tuple(file for file in files if file not in in_components)
    if files and with_content:
        rendered.attachments = files
    if via is not None:
        rendered.webhook_id = str(via.webhook_id)
        if via.application_id is not None:
            rendered.application_id = str(via.application_id)
    if message.stickers:
        rendered.sticker_items = [sticker_item(sticker) for sticker in message.stickers]
    if message.call is not None:
        ended = message.call.ended_at_ms
        rendered.call = CallRecordObject(
            participants=[str(user_id) for user_id in message.call.participants],
            ended_timestamp=None if ended is None else timestamp(ended),
        )
    if message.poll is not None and with_content:
        rendered.poll = poll_object(message.poll)
    if message.roll is not None and with_content:
        rendered.roll = roll_object(message.roll, message.roll_number or 1)
    if message.forward is not None:
        _move_to_snapshot(rendered, message.forward)
    if message.bridge is not None and message.bridge != OUTBOUND:
        rendered.bridge = message.bridge
    if message.page is not None:
        rendered.page = PageObject(
            role_ids=[str(role_id) for role_id in message.page.role_ids],
            version_id=str(message.page.version_id),
            editor_id=str(message.writer_id),
            has_coauthors=message.has_coauthors,
        )
    if message.character is not None and (character := shown_character(message, author)):
        rendered.character = posted_character_object(character)
    if message.ciphertext is not None:
        rendered.content, rendered.ciphertext = PLACEHOLDER, message.ciphertext
    elif message.type in _ENCRYPTION_NOTICES:  # Libraries lack these types.
        rendered.type = MessageType.DEFAULT.value
        rendered.encryption, rendered.content = _ENCRYPTION_NOTICES[message.type]
    if nonce is not None:
        rendered.nonce = nonce
    reference = message.reference
    if reference is not None:
        rendered.message_reference = _reference_object(reference)
        if message.shows_referenced:
            rendered.referenced_message = referenced
        elif message.type == MessageType.MESSAGES_MOVED:
            _show_move_notice(rendered, message.content, reference.message_id)
    return rendered


def _show_move_notice(rendered: MessageObject, stored_count: str, first_id: int) -> None:
    """Turn a move's notice into an ordinary message, because libraries lack its type."""
    count = int(stored_count[:4]) if stored_count.isdecimal() else 0  # It may be imported.
    rendered.type, rendered.message_reference = MessageType.DEFAULT.value, UNSET
    rendered.content = "Moved 1 message." if count == 1 else f"Moved {count} messages."
    rendered.moved = MoveNoticeObject(count=count, message_id=str(first_id))


def _move_to_snapshot(rendered: MessageObject, forward: Forward) -> None:
    """Move the content of a forward into its snapshot. `add_forwarded_mentions` adds the users."""
    inner = ForwardedObject(
        type=forward.type,
        content=rendered.content,
        timestamp=timestamp(forward.created_at_ms),
        edited_timestamp=timestamp(forward.edited_at_ms) if forward.edited_at_ms else None,
        mentions=[],
        mention_roles=[str(role_id) for role_id in forward.mention_roles],
        embeds=rendered.embeds,
        flags=rendered.flags & CONTENT_FLAGS,
        attachments=rendered.attachments,
        components=rendered.components,
        sticker_items=rendered.sticker_items,
    )
    rendered.message_snapshots = [SnapshotObject(inner)]
    rendered.flags &= ~CONTENT_FLAGS
    rendered.content, rendered.embeds, rendered.sticker_items = "", NO_EMBEDS, UNSET
    rendered.attachments = rendered.components = ()


def add_forwarded_mentions(rendered: MessageObject, users: Iterable[User]) -> None:
    """Add the users that a forwarded message mentions."""
    for snapshot in rendered.message_snapshots or ():
        snapshot.message.mentions = [user_json(user) for user in users]


@sized_lru_cache(4096, size=lambda json, _: len(json))
def message_json(message: Message, author: User) -> MessageObject:
    """Return a message without mentions, reply and files as cached JSON.

    Many readers load the same pages, so each message is rendered once.
    """
    return to_raw_json(message_object(message, author))


def add_interaction(rendered: MessageObject, message: Message, user: Callable[[int], User]) -> None:
    """Add the metadata of the interaction that a message responds to. `user` looks up users."""
    interaction = message.interaction
    if interaction is not None:
        rendered.interaction_metadata = metadata = metadata_object(interaction, user)
        if interaction.type == InteractionType.COMMAND:
            rendered.interaction = MessageInteractionObject(
                id=metadata.id, type=interaction.type, name=interaction.name, user=metadata.user
            )


def _reference_object(reference: MessageReference) -> MessageReferenceObject:
    return MessageReferenceObject(
        type=reference.type,
        channel_id=str(reference.channel_id),
        message_id=str(reference.message_id) if reference.message_id else UNSET,
        guild_id=UNSET if reference.guild_id is None else str(reference.guild_id),
    )


def add_event_fields(
    rendered: MessageObject, guild_id: int, member: Member | None
) -> MessageObject:
    """Add the parts that only events have: the guild, and the author's member object."""
    rendered.guild_id = str(guild_id)
    if member is not None:
        rendered.member = partial_member_json(member)
    return rendered


# Requests

Content = Annotated[str, Meta(max_length=BOT_MESSAGE_LENGTH)]
UserContent = Annotated[str, Meta(max_length=MAX_MESSAGE_LENGTH)]
"""Its limit depends on the author, so handlers must call `ContentLimits.check_message`."""
Embeds = Annotated[list[Embed], Meta(max_length=MAX_EMBEDS)]
Ids = Annotated[list[Snowflake], skipping_null(100)]
AttachmentRequests = Annotated[list[AttachmentRequest], Meta(max_length=MAX_ATTACHMENTS)]
UserAttachments = Annotated[list[AttachmentRequest], Meta(max_length=MAX_OPAQUE_ATTACHMENTS)]
"""Its limit depends on the channel, so handlers must call `prepare_attachments`."""


class AllowedMentions(Struct, kw_only=True):
    """The mentions that a message may contain. Everything that is omitted is forbidden."""

    parse: Annotated[list[Literal["users", "roles", "everyone"]], skipping_null(1521)] | None = None
    users: Ids | None = None
    roles: Ids | None = None
    replied_user: bool | None = None


class ReferenceRequest(Struct, kw_only=True):
    """The message to reply to (type 0) or to forward (type 1)."""

    message_id: Snowflake
    channel_id: Snowflake | None = None
    guild_id: Snowflake | None = None
    type: Literal[0, 1] | None = None
    fail_if_not_exists: bool | None = None


StickerIds = Annotated[list[Snowflake], Meta(max_length=3)]


class MessageFields(Form, kw_only=True):
    """Fields that the bodies of create_message and update_message share."""

    content: Content | UnsetType | None = UNSET
    embeds: Embeds | UnsetType | None = UNSET
    allowed_mentions: AllowedMentions | UnsetType | None = UNSET
    flags: Bits | UnsetType | None = UNSET
    attachments: AttachmentRequests | UnsetType | None = UNSET
    components: Components | UnsetType | None = UNSET
    sticker_ids: StickerIds | UnsetType | None = UNSET

    def problems(self) -> Iterable[FormProblem]:
        """Yield validation errors for embeds, components and allowed mentions."""
        if isinstance(self.embeds, list):
            yield from embed_problems(self.embeds)
        if self.components:
            yield from component_problems(self.components)
        if isinstance(self.allowed_mentions, AllowedMentions):
            yield from _mention_problems(self.allowed_mentions)


class FieldsWithPoll(MessageFields, kw_only=True):
    """Fields of requests that can give a message its poll."""

    poll: PollCreate | None = None

    def problems(self) -> Iterable[FormProblem]:
        """Yield validation errors for the inherited fields and the poll."""
        yield from super().problems()
        if self.poll is not None:
            yield from self.poll.problems()


class MessageCreateForm(FieldsWithPoll, kw_only=True):
    """Request body for create_message."""

    content: UserContent | UnsetType | None = UNSET
    nonce: Nonce | UnsetType | None = UNSET
    enforce_nonce: bool | None = None
    tts: bool | None = None
    message_reference: ReferenceRequest | None = None
    shared_client_theme: Any = UNSET
    character_id: Snowflake | None = None
    """One of the author's characters. It needs USE_CHARACTERS."""
    last_read_id: Snowflake | None = None
    """The author's read position. If the channel has a newer message, it stays unread."""
    archive_consent: bool = True
    """False if the author saw no notice of a public archive, which then needs their opt-in."""
    bridge_consent: bool = True
    """False keeps the message from crossing a bridge to Discord."""
    first_attempt_ms: Annotated[int, Meta(ge=0, le=1 << 42)] | None = None
    """For a retry, the server's time before the first attempt. It covers an expired nonce."""
    written_after_id: Snowflake | None = None
    """A message that the channel had before the first attempt. It shortens the search for one."""
    roll: bool = False
    """True rolls the dice that `content` starts with, as in "2d6+3 Damage". A Hearth extension."""
    attachments: UserAttachments | UnsetType | None = UNSET
    ciphertext: Ciphertext | None = None
    """In an encrypted conversation, the age file that replaces `content`."""
    roster: RosterHash | None = None
    """With `ciphertext`, the hash of the conversation's latest roster."""

    def problems(self) -> Iterable[FormProblem]:
        """Yield validation errors for the inherited fields and the ciphertext."""
        yield from super().problems()
        yield from ciphertext_problems(self.ciphertext)


class MessageEdit(MessageFields, kw_only=True):
    """Request body for update_message. Omitted fields are unchanged."""

    content: UserContent | UnsetType | None = UNSET
    archive_consent: bool | UnsetType = UNSET
    page_version_id: Snowflake | UnsetType = UNSET
    """The version that the new `content` of a page is based on. It must be the current one."""
    attachments: UserAttachments | UnsetType | None = UNSET
    ciphertext: Ciphertext | UnsetType = UNSET
    """In an encrypted conversation, the age file that replaces `content`."""
    roster: RosterHash | UnsetType = UNSET
    """With `ciphertext`, the hash of the conversation's latest roster."""

    def problems(self) -> Iterable[FormProblem]:
        """Yield validation errors for the inherited fields and the ciphertext."""
        yield from super().problems()
        yield from ciphertext_problems(self.ciphertext or None)


class BulkDelete(Form, kw_only=True):
    """Request body for bulk_delete_messages."""

    messages: Annotated[list[Snowflake], Meta(min_length=2, max_length=100)]
    any_age: bool = False
    """Whether messages may be older than two weeks. A Hearth extension."""

    def problems(self) -> Iterable[FormProblem]:
        """Check that no message is named twice."""
        return _duplicate_problems(self.messages, ("messages",))


class MessagesQuery(Struct, kw_only=True):
    """Query parameters for list_messages."""

    around: Snowflake | None = None
    before: Snowflake | None = None
    after: Snowflake | None = None
    limit: Annotated[int, Meta(ge=1, le=100)] = 50


class MessageCountQuery(Struct, kw_only=True):
    """Query parameters for count_messages."""

    after: Snowflake = 0


class MessageCount(Struct, gc=False, kw_only=True):
    """The number of messages after another one. If `capped`, there are more than `count`."""

    count: int
    capped: bool


def _mention_problems(allowed: AllowedMentions) -> Iterator[FormProblem]:
    path = ("allowed_mentions",)
    for name, ids in (("users", allowed.users), ("roles", allowed.roles)):
        if ids and name in (allowed.parse or ()):
            text = f'parse:["{name}"] and {name}: [ids...] are mutually exclusive.'
            yield path, "MESSAGE_ALLOWED_MENTIONS_PARSE_EXCLUSIVE", text
        yield from _duplicate_problems(ids or (), (*path, name))
    yield from _duplicate_problems(allowed.parse or (), (*path, "parse"))


def _duplicate_problems(values: Sequence[Hashable], path: tuple[str, ...]) -> Iterator[FormProblem]:
    seen: set[Hashable] = set()
    for index, value in enumerate(values):
        if value in seen:
            text = "The set already contains this value"
            yield (*path, index), "SET_TYPE_ALREADY_CONTAINS_VALUE", text
        seen.add(value)


UNKNOWN_REFERENCE: FormProblem = (
    ("message_reference",),
    "MESSAGE_REFERENCE_UNKNOWN_MESSAGE",
    "Unknown message",
)
"""Error for a reply to a deleted message, unless `fail_if_not_exists` is false."""

CROSS_CHANNEL_REFERENCE: FormProblem = (
    ("message_reference",),
    "REPLIES_CANNOT_REFERENCE_OTHER_CHANNEL",
    "Cannot reply to a message in a different channel",
)

SYSTEM_REFERENCE: FormProblem = (
    ("message_reference",),
    "REPLIES_CANNOT_REFERENCE_SYSTEM_MESSAGE",
    "Cannot reply to a system message",
)


def message_user_ids(message: Message) -> list[int]:
    """Return the user IDs needed to serialize a message, excluding reactors and voters."""
    interaction_user_ids = () if message.interaction is None else message.interaction.user_ids
    author_ids = [] if message.by_webhook else [message.author_id]
    return [*author_ids, *(message.forward or message).mentions, *interaction_user_ids]
