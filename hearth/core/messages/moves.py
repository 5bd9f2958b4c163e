"""Moving messages: the stored location, the request, and the rules that need no I/O."""

from collections.abc import Container, Sequence
from typing import Annotated, Literal

from msgspec import Meta, Struct
from msgspec.structs import replace

from hearth.core.bots.components.serialization import decode_components
from hearth.core.bots.components.tree import walk_stored
from hearth.core.guilds.channels import Channel, ChannelName
from hearth.core.guilds.models import Snapshot
from hearth.core.ids import MAX_ID
from hearth.core.imports.bridge.models import INBOUND
from hearth.core.messages.models import (
    USER_MESSAGE_TYPES,
    Message,
    MessageFlag,
    MessageObject,
    MessageType,
)
from hearth.core.serialization import Form, Snowflake

MAX_MOVED_MESSAGES = 1000
"""Maximum length of a thread that moves as a whole."""

MAX_MOVED_MARKS = 2000
"""Maximum reactions and votes of a message that moves. They share its transaction."""

_MAX_IMPORTED_CHANNELS = 20

MoveWarning = Literal["readers", "age_restriction", "archive", "retention"]
"""The destination has more readers, no age restriction, a public archive or a shorter retention."""

MoveObstacle = Literal[
    "system_message",
    "has_thread",
    "interactive",
    "published",
    "synced",
    "too_many_reactions",
    "too_many_messages",
    "author_access",
    "longer_retention",
    "opens_post",
    "exporting",
    "wider_forum",
]


class MessageLocation(Struct, frozen=True, gc=False, kw_only=True):
    """The channel of a message that old links and replies look for elsewhere.

    A move stores this first, so the message can still be in one of `former_channel_ids`.
    """

    id: int
    channel_id: int
    former_channel_ids: tuple[int, ...] = ()

    @property
    def channel_ids(self) -> tuple[int, ...]:
        """All channels that may have the message."""
        return *self.former_channel_ids, self.channel_id

    def moved_to(self, channel_id: int) -> "MessageLocation":
        """Return the location after another move."""
        former_ids = {*self.channel_ids} - {channel_id}
        return replace(self, channel_id=channel_id, former_channel_ids=tuple(sorted(former_ids)))


class MoveForm(Form, kw_only=True):
    """Request body for move_messages. Without `messages`, a whole thread moves and is closed.

    A post whose `channel_id` is another forum moves there itself, and stays open.
    """

    channel_id: Snowflake
    messages: Annotated[list[Snowflake], Meta(min_length=1, max_length=100)] | None = None
    name: ChannelName | None = None
    """The title of a new thread or post in `channel_id`, which then takes the messages."""
    applied_tags: Annotated[list[Snowflake], Meta(max_length=5)] | None = None
    accepted_warnings: Annotated[list[MoveWarning], Meta(max_length=4)] | None = None


class MoveObject(Struct, gc=False, kw_only=True):
    """A finished move. `message_id` is its oldest message, and `action_id` undoes it."""

    action_id: str
    channel_id: str
    message_id: str
    count: int


class MovedMessageObject(Struct, kw_only=True):
    """A message's new place. It is null if it hasn't moved, or the caller can't follow."""

    channel_id: str | None = None
    message: MessageObject | None = None
    """Null if it was deleted since."""


def find_obstacle(message: Message, role_menu_ids: Container[int]) -> MoveObstacle | None:
    """Return why a message must stay in its channel."""
    if message.type not in USER_MESSAGE_TYPES:
        return "system_message"
    if message.flags & MessageFlag.HAS_THREAD:
        return "has_thread"
    if message.flags & (MessageFlag.CROSSPOSTED | MessageFlag.IS_CROSSPOST):
        return "published"
    is_waiting = bool(message.flags & MessageFlag.LOADING)
    if is_waiting or message.id in role_menu_ids or _has_controls(message):
        return "interactive"
    return None


def _has_controls(message: Message) -> bool:
    """Return whether a bot handles clicks on a message. It would answer in the wrong channel."""
    if message.components is None:
        return False
    components = walk_stored(decode_components(message.components))
    return any("custom_id" in item and not item.get("disabled") for _, item in components)


def relocate(message: Message, channel_id: int, *, is_widening: bool) -> Message:
    """Return a message as its new channel stores it."""
    message = replace(message, channel_id=channel_id)
    if message.type == MessageType.REPLY and message.reference is not None:
        # A reply quotes only from its own channel, whose readers may lack the old one.
        message = replace(message, reference=replace(message.reference, channel_id=channel_id))
    if message.bridge != INBOUND:
        message = replace(message, bridge=None)
    if is_widening and not message.public:
        message = replace(message, public=False)
    if is_widening and message.page is not None:
        message = replace(message, page=replace(message.page, widened_id=message.page.version_id))
    return message


def import_location(message: Message, former_ids: Sequence[int]) -> MessageLocation:
    """Return the location of a message from an export, which is untrusted."""
    valid_ids = {id for id in former_ids[:_MAX_IMPORTED_CHANNELS] if 0 < id <= MAX_ID}
    former = tuple(sorted(valid_ids - {message.channel_id}))
    return MessageLocation(id=message.id, channel_id=message.channel_id, former_channel_ids=former)


def get_root(snapshot: Snapshot, channel: Channel) -> Channel:
    """Return a channel, or a thread's parent."""
    return snapshot.channels[channel.parent_id or 0] if channel.is_thread else channel


def lifts_age_restriction(snapshot: Snapshot, *, source: Channel, target: Channel) -> bool:
    """Return whether only `source` is age-restricted."""
    return bool(get_root(snapshot, source).nsfw and not get_root(snapshot, target).nsfw)
