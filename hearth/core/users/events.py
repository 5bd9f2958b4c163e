"""Gateway events for accounts, presence, typing, relationships and settings."""

from typing import Any, ClassVar

from msgspec import UNSET, Raw

from hearth.core.events.base import (
    USERS_ONLY_INTENT,
    AudienceKind,
    Event,
    EventContext,
    Intent,
    event,
    guild_id_field,
    guild_id_of,
)
from hearth.core.guilds.members import Member, member_object
from hearth.core.messages.characters import CharacterObject
from hearth.core.serialization import timestamp
from hearth.core.users.auth.security import SecurityEvent, security_event_object
from hearth.core.users.models import PrivateUserObject
from hearth.core.users.presence import (
    NO_ACTIVITIES,
    Presence,
    SessionObject,
    SharedPresence,
    presence_object,
)
from hearth.core.users.relationships import RelationshipObject
from hearth.core.users.settings import NotificationSettingsObject
from hearth.core.voice.remotes import RemoteActivity


@event("USER_UPDATE", to="user", guests=True)
class UserUpdate(Event):
    """The user's own account changed. `d` is the whole account."""

    user: int
    shown: PrivateUserObject

    @property
    def user_id(self) -> int:
        return self.user

    def data(self, context: EventContext) -> Any:
        return self.shown


@event("AUTH_SESSION_CHANGE", intent=USERS_ONLY_INTENT, to="user")
class AuthSessionChange(Event):
    """The session's token was replaced, so the client must identify again."""

    user: int
    before: bytes
    after: bytes
    """The same as `before`, because workers of 0.2.0 move connections to this token."""
    id_hash: str

    @property
    def user_id(self) -> int:
        return self.user

    def data(self, context: EventContext) -> Any:
        return {"auth_session_id_hash": self.id_hash}


@event("SECURITY_EVENT_CREATE", intent=USERS_ONLY_INTENT, to="user")
class SecurityEventCreate(Event):
    """The user's security history has a new entry."""

    row: SecurityEvent
    login: bytes
    """The hash of the token that has caused it, whose device needs no push."""

    @property
    def user_id(self) -> int:
        return self.row.user_id

    def data(self, context: EventContext) -> Any:
        return security_event_object(self.row)


@event("PRESENCE_UPDATE", intent=Intent.GUILD_PRESENCES, small=True, followed=True, to_others=True)
class PresenceUpdate(Event):
    """A member's status or activities changed."""

    id: int
    presence: Presence | None

    @property
    def user_id(self) -> int:
        return self.id

    def data(self, context: EventContext) -> Any:
        return presence_object(self.id, self.presence, guild_id_of(context))


@event(
    "TYPING_START",
    intent=Intent.GUILD_MESSAGE_TYPING,
    to="messages",
    small=True,
    followed=True,
    guests=True,
)
class TypingStart(Event):
    """A member is typing. Show this for ten seconds."""

    channel: int
    member: Member
    timestamp_s: int

    @property
    def channel_id(self) -> int:
        return self.channel

    @property
    def user_id(self) -> int:
        return self.member.user_id

    def data(self, context: EventContext) -> Any:
        where = guild_id_field(context)
        d: dict[str, Any] = {
            "channel_id": str(self.channel),
            **where,
            "user_id": str(self.member.user_id),
            "timestamp": self.timestamp_s,
        }
        if where:
            d["member"] = member_object(self.member, context.user(self.member.user_id))
        return d


class UserEvent(Event):
    """An event for one user."""

    user: int

    @property
    def user_id(self) -> int:
        return self.user


@event("RELATIONSHIP_ADD", intent=USERS_ONLY_INTENT, to="user")
class RelationshipAdd(UserEvent):
    """A user became a friend, sent or got a friend request, or was blocked."""

    relationship: RelationshipObject
    should_notify: bool = False

    def data(self, context: EventContext) -> Any:
        rendered = self.relationship
        d: dict[str, Any] = {
            "id": rendered.id,
            "type": rendered.type,
            "nickname": rendered.nickname,
            "since": rendered.since,
            "user_ignored": False,
        }
        if rendered.user is not UNSET:
            d["user"] = rendered.user
        if self.should_notify:
            d["should_notify"] = True
        return d


@event("RELATIONSHIP_UPDATE", intent=USERS_ONLY_INTENT, to="user")
class RelationshipUpdate(RelationshipAdd):
    """A friend's nickname changed."""


@event("RELATIONSHIP_REMOVE", intent=USERS_ONLY_INTENT, to="user")
class RelationshipRemove(UserEvent):
    """A user is no longer a friend or blocked, or a friend request was withdrawn."""

    other: int
    type: int
    nickname: str | None = None

    def data(self, context: EventContext) -> Any:
        return {"id": str(self.other), "type": self.type, "nickname": self.nickname}


class EventsLost(UserEvent):
    """Makes a user's sessions identify again. Clients never see it."""

    to: ClassVar[AudienceKind] = "user"

    guild_id: int = 0
    """The restored guild, if the sessions lack nothing else. They then get only that guild."""


class FriendPresence(UserEvent):
    """The presence of a friend, or of the other user of an open DM. Its name is PRESENCE_UPDATE."""

    name: ClassVar[str] = "PRESENCE_UPDATE"
    intent: ClassVar[int] = USERS_ONLY_INTENT
    to: ClassVar[AudienceKind] = "user"

    id: int
    presence: Presence | None
    is_hidden: bool = False
    """Whether only this viewer sees the user go offline."""

    def data(self, context: EventContext) -> Any:
        return friend_presence(self.id, self.presence)


def friend_presence(user_id: int, presence: Presence | SharedPresence | None) -> dict[str, Any]:
    """Return a presence as friends get it, without a guild."""
    return {
        "user": {"id": str(user_id)},
        "status": "offline" if presence is None else presence.status,
        "activities": Raw(NO_ACTIVITIES if presence is None else presence.activities),
        "client_status": {} if presence is None else presence.clients,
    }


@event("USER_NOTE_UPDATE", intent=USERS_ONLY_INTENT, to="user")
class UserNoteUpdate(UserEvent):
    """A note about a user changed. An empty note was deleted."""

    other: int
    note: str

    def data(self, context: EventContext) -> Any:
        return {"id": str(self.other), "note": self.note}


@event("ARCHIVE_CONSENT_UPDATE", intent=USERS_ONLY_INTENT, to="user")
class ArchiveConsentUpdate(UserEvent):
    """The user's choices for public archives or bridges changed. Clients fetch them again."""

    def data(self, context: EventContext) -> Any:
        return {}


@event("USER_CHARACTERS_UPDATE", intent=USERS_ONLY_INTENT, to="user")
class UserCharactersUpdate(UserEvent):
    """A character changed, or is null if it was deleted. Without `id`, fetch the whole list."""

    character_id: int | None
    character: CharacterObject | None

    def data(self, context: EventContext) -> Any:
        return {"id": self.character_id and str(self.character_id), "character": self.character}


@event("DM_KEYS_UPDATE", intent=USERS_ONLY_INTENT, to="user")
class DmKeysUpdate(UserEvent):
    """The user's card for encrypted DMs, whose hash is `card`, or one of its key files changed."""

    card: str

    def data(self, context: EventContext) -> Any:
        return {"card": self.card}


@event("USER_GIFS_UPDATE", intent=USERS_ONLY_INTENT, to="user")
class UserGifsUpdate(UserEvent):
    """The user's favorite or recent GIFs changed. Clients fetch them again."""

    def data(self, context: EventContext) -> Any:
        return {}


@event("VOICE_REMOTE_SIGNAL", intent=USERS_ONLY_INTENT, to="user")
class VoiceRemoteSignal(UserEvent):
    """A paired remote asks a login to talk, mute, deafen, report its status or show a game."""

    remote_id: int
    session: str
    action: str
    sent_at_ms: int
    activity: RemoteActivity | None = None

    def data(self, context: EventContext) -> Any:
        data: dict[str, Any] = {
            "remote_id": str(self.remote_id),
            "auth_session_id_hash": self.session,
            "action": self.action,
            "sent_at_ms": self.sent_at_ms,
        }
        if self.activity is not None:
            data["activity"] = self.activity
        return data


@event("USER_SETTINGS_UPDATE", intent=USERS_ONLY_INTENT, to="user")
class UserSettingsUpdate(UserEvent):
    """Settings that clients share changed. `d` has the changed settings."""

    changed: dict[str, Any]
    wrapped: VoiceRemoteSignal | None = None
    """Set only between processes. See `encode_commit`."""

    def data(self, context: EventContext) -> Any:
        return self.changed


@event("USER_SETTINGS_PROTO_UPDATE", intent=USERS_ONLY_INTENT, to="user")
class UserSettingsProtoUpdate(UserEvent):
    """Settings in the form of protocol buffers changed. `d` has all settings of their type."""

    kind: int
    proto: str

    def data(self, context: EventContext) -> Any:
        return {"settings": {"type": self.kind, "proto": self.proto}, "partial": False}


@event("USER_GUILD_SETTINGS_UPDATE", intent=USERS_ONLY_INTENT, to="user")
class UserGuildSettingsUpdate(UserEvent):
    """The notification settings of a guild or of DMs changed."""

    settings: NotificationSettingsObject

    def data(self, context: EventContext) -> Any:
        return self.settings


@event("CHANNEL_PINS_ACK", intent=USERS_ONLY_INTENT, to="user")
class ChannelPinsAck(UserEvent):
    """The user has seen all pins of a channel."""

    channel: int
    at_ms: int
    version: int

    def data(self, context: EventContext) -> Any:
        return {
            "channel_id": str(self.channel),
            "timestamp": timestamp(self.at_ms),
            "version": self.version,
        }


@event("RECENT_MENTION_DELETE", intent=USERS_ONLY_INTENT, to="user")
class RecentMentionDelete(UserEvent):
    """The user removed a message from the list of recent mentions."""

    message_id: int
    channel: int = 0

    def data(self, context: EventContext) -> Any:
        return {"message_id": str(self.message_id), "channel_id": str(self.channel)}


@event("RECENT_MENTION_RESTORE", intent=USERS_ONLY_INTENT, to="user")
class RecentMentionRestore(UserEvent):
    """The user returned a message to the list of recent mentions."""

    message_id: int
    channel: int

    def data(self, context: EventContext) -> Any:
        return {"message_id": str(self.message_id), "channel_id": str(self.channel)}


@event("SESSIONS_REPLACE", intent=USERS_ONLY_INTENT, to="user")
class SessionsReplace(UserEvent):
    """The user's sessions or their presences changed. `d` lists all sessions."""

    sessions: list[SessionObject]

    def data(self, context: EventContext) -> Any:
        return self.sessions
