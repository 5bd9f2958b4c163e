"""Intents, audiences, the `Event` base class and the `@event` decorator.

See Discord's "Gateway events" and "Gateway: List of intents".
"""

from collections.abc import Callable, Sequence
from enum import IntFlag
from typing import Any, ClassVar, Literal, Protocol, TypeVar

from msgspec import Struct

from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.files.attachments import Attachment, AttachmentObject
from hearth.core.messages.models import Message
from hearth.core.users.models import User


class Intent(IntFlag):
    """The groups of events that a bot can ask for."""

    GUILDS = 1 << 0
    GUILD_MEMBERS = 1 << 1
    GUILD_MODERATION = 1 << 2
    GUILD_EXPRESSIONS = 1 << 3
    GUILD_INTEGRATIONS = 1 << 4
    GUILD_WEBHOOKS = 1 << 5
    GUILD_INVITES = 1 << 6
    GUILD_VOICE_STATES = 1 << 7
    GUILD_PRESENCES = 1 << 8
    GUILD_MESSAGES = 1 << 9
    GUILD_MESSAGE_REACTIONS = 1 << 10
    GUILD_MESSAGE_TYPING = 1 << 11
    DIRECT_MESSAGES = 1 << 12
    DIRECT_MESSAGE_REACTIONS = 1 << 13
    DIRECT_MESSAGE_TYPING = 1 << 14
    MESSAGE_CONTENT = 1 << 15
    GUILD_SCHEDULED_EVENTS = 1 << 16
    AUTO_MODERATION_CONFIGURATION = 1 << 20
    AUTO_MODERATION_EXECUTION = 1 << 21
    GUILD_MESSAGE_POLLS = 1 << 24
    DIRECT_MESSAGE_POLLS = 1 << 25


ALL_INTENTS = sum(Intent)
"""Every intent that some event needs."""

KNOWN_INTENTS = (1 << 28) - 1
"""Intents that bots may send. Some libraries also set bits that no event needs."""

AudienceKind = Literal["guild", "channel", "messages", "user", "place"]
"""The audience of an event: a guild's members, a channel's viewers or readers, or one user.

"place" means the event's channel, or the guild if its `channel_id` is 0.
"""

NO_INTENT_REQUIRED = 1 << 62
"""A pseudo-intent that every session has."""

USERS_ONLY_INTENT = 1 << 61
"""A pseudo-intent that only user sessions have, for events that bots never receive."""

CONTENT_INTENT = int(Intent.MESSAGE_CONTENT)

USER_INTENTS = NO_INTENT_REQUIRED | USERS_ONLY_INTENT | ALL_INTENTS
"""The intents of a user's session."""

GUEST_INTENTS = 0
"""The intents of a guest's session. Only `Event.guests` lets an event reach it."""


class EventContext(Protocol):
    """The data that an event is encoded with: the guild's snapshot and the loaded users."""

    @property
    def snapshot(self) -> Snapshot | None:
        """The snapshot of the guild or DM; None for events of one user."""
        ...

    def user(self, user_id: int) -> User:
        """Return a user. Deleted users have a placeholder."""
        ...

    def last_id(self, channel_id: int) -> int | None:
        """Return the ID of a channel's newest message."""
        ...

    def renew_links(self, message: Message) -> Message:
        """Return a message with new signatures on the attachment links that it shares."""
        ...

    def sign_attachments(
        self, channel_id: int, attachments: Sequence[Attachment]
    ) -> tuple[AttachmentObject, ...]:
        """Return attachments with URLs that are valid for a day."""
        ...

    def pinned(self, channel_id: int, message_id: int) -> bool:
        """Return whether a message is pinned."""
        ...

    def last_pin_ms(self, channel_id: int) -> int | None:
        """Return the time of a channel's newest pin."""
        ...


class Event(Struct, gc=False):
    """A gateway event. `@event` sets the class variables."""

    name: ClassVar[str] = ""
    intent: ClassVar[int] = NO_INTENT_REQUIRED
    direct: ClassVar[int] = USERS_ONLY_INTENT
    """The intent that DMs need instead of `intent`."""
    to: ClassVar[AudienceKind] = "guild"
    needs: ClassVar[int] = 0
    small: ClassVar[bool] = False
    """Whether users in guilds above 250 members get only events about themselves."""
    followed: ClassVar[bool] = False
    """Whether users in these guilds also get events of members that they follow."""
    to_others: ClassVar[bool] = False
    """Whether a bot gets no events about itself."""
    own: ClassVar[bool] = False
    """Whether the user that the event is about needs no intent."""
    content: ClassVar[bool] = False
    """Whether bots without MESSAGE_CONTENT get `redacted_data`. See `concerns` for exceptions."""
    guests: ClassVar[bool] = False
    """Whether a guest gets the event, if it is addressed to them or happens in their channel."""

    @property
    def channel_id(self) -> int:
        """The channel that a session must see to get the event."""
        raise NotImplementedError

    @property
    def user_id(self) -> int:
        """The user who gets the event, or whom the event is about."""
        raise NotImplementedError

    @property
    def shard_key(self) -> int:
        """The guild whose shard gets an event for one bot. 0 means the first shard."""
        return 0

    def is_visible_to(self, snapshot: Snapshot, member: Member) -> bool:
        """Return whether a member with the permission `needs` may receive this particular event."""
        return True

    def concerns(self, user_id: int) -> bool:
        """Return whether a bot may read the content without the intent."""
        return False

    def data(self, context: EventContext) -> Any:
        """Return the event's `d`."""
        raise NotImplementedError

    def redacted_data(self, context: EventContext) -> Any:
        """Return `d` without the content that MESSAGE_CONTENT protects."""
        return self.data(context)

    def data_for_bot(self, context: EventContext, user_id: int) -> Any:
        """Return `d` for a bot without MESSAGE_CONTENT that the event concerns."""
        return self.data(context)


_DM_INTENTS = {
    int(Intent.GUILD_MESSAGES): int(Intent.DIRECT_MESSAGES),
    int(Intent.GUILD_MESSAGE_REACTIONS): int(Intent.DIRECT_MESSAGE_REACTIONS),
    int(Intent.GUILD_MESSAGE_TYPING): int(Intent.DIRECT_MESSAGE_TYPING),
    int(Intent.GUILD_MESSAGE_POLLS): int(Intent.DIRECT_MESSAGE_POLLS),
}

EVENTS: dict[str, type[Event]] = {}
"""The events by name. `events.all` has all of them."""

E = TypeVar("E", bound=type[Event])


def event(
    name: str,
    *,
    intent: int = NO_INTENT_REQUIRED,
    direct: int | None = None,
    to: AudienceKind = "guild",
    needs: int = 0,
    small: bool = False,
    followed: bool = False,
    to_others: bool = False,
    own: bool = False,
    content: bool = False,
    guests: bool = False,
) -> Callable[[E], E]:
    """Declare a class as the event `name`, with its intent, audience and permission.

    The default of `direct` is the matching intent for DMs. If there is none, only users get the
    event there.
    """

    def declare(kind: E) -> E:
        kind.name, kind.intent, kind.to = name, int(intent), to
        kind.direct = (
            _DM_INTENTS.get(int(intent), USERS_ONLY_INTENT) if direct is None else int(direct)
        )
        kind.needs, kind.small, kind.content = needs, small, content
        kind.to_others, kind.own, kind.followed = to_others, own, followed
        kind.guests = guests
        EVENTS[name] = kind
        return kind

    return declare


def guild_id_of(context: EventContext) -> int:
    """Return the ID of the guild that an event is about."""
    assert context.snapshot is not None
    return context.snapshot.required_guild.id


def guild_id_field(context: EventContext) -> dict[str, str]:
    """Return the `guild_id` of an event in a channel, or nothing for a DM."""
    guild = None if context.snapshot is None else context.snapshot.guild
    return {} if guild is None else {"guild_id": str(guild.id)}
