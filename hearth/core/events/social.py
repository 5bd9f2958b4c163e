"""Events of a person's friends, notes, settings and sessions (discord-userdoccers, "Gateway
events").

All sessions of the person get them.
"""

from typing import Any, ClassVar

from msgspec import UNSET, Raw

from hearth.core.events.base import PEOPLE, Audience, Context, Event, event
from hearth.core.models.presence import NO_ACTIVITIES, Presence, SessionObject, Showing
from hearth.core.models.settings import NotificationSettingsObject
from hearth.core.models.social import RelationshipObject
from hearth.core.wire import timestamp
from hearth.core.wire_names import wire_name


class ToUser(Event):
    """An event for one person."""

    user: int

    @property
    def user_id(self) -> int:
        return self.user


@event("RELATIONSHIP_ADD", intent=PEOPLE, to="user")
@wire_name("RelationshipAdd")
class RelationshipAdd(ToUser):
    """A user became a friend, sent or got a friend request, or was blocked."""

    relationship: RelationshipObject
    should_notify: bool = False

    def data(self, at: Context) -> Any:
        shown = self.relationship
        d: dict[str, Any] = {
            "id": shown.id,
            "type": shown.type,
            "nickname": shown.nickname,
            "since": shown.since,
            "user_ignored": False,
        }
        if shown.user is not UNSET:
            d["user"] = shown.user
        if self.should_notify:
            d["should_notify"] = True
        return d


@event("RELATIONSHIP_UPDATE", intent=PEOPLE, to="user")
@wire_name("RelationshipUpdate")
class RelationshipUpdate(RelationshipAdd):
    """A friend's nickname changed."""


@event("RELATIONSHIP_REMOVE", intent=PEOPLE, to="user")
@wire_name("RelationshipRemove")
class RelationshipRemove(ToUser):
    """A user is no longer a friend or blocked, or a friend request was withdrawn."""

    other: int
    type: int
    nickname: str | None = None

    def data(self, at: Context) -> Any:
        return {"id": str(self.other), "type": self.type, "nickname": self.nickname}


@wire_name("FriendPresence")
class FriendPresence(ToUser):
    """The presence of a friend, or of the other user of an open DM. Its name is PRESENCE_UPDATE."""

    name: ClassVar[str] = "PRESENCE_UPDATE"
    intent: ClassVar[int] = PEOPLE
    to: ClassVar[Audience] = "user"

    id: int
    presence: Presence | None

    def data(self, at: Context) -> Any:
        return friend_presence(self.id, self.presence)


def friend_presence(user_id: int, presence: Presence | Showing | None) -> dict[str, Any]:
    """Return a presence as friends get it, without a guild."""
    return {
        "user": {"id": str(user_id)},
        "status": "offline" if presence is None else presence.status,
        "activities": Raw(NO_ACTIVITIES if presence is None else presence.activities),
        "client_status": {} if presence is None else presence.clients,
    }


@event("USER_NOTE_UPDATE", intent=PEOPLE, to="user")
@wire_name("UserNoteUpdate")
class UserNoteUpdate(ToUser):
    """A note about a user changed. An empty note was deleted."""

    other: int
    note: str

    def data(self, at: Context) -> Any:
        return {"id": str(self.other), "note": self.note}


@event("USER_GIFS_UPDATE", intent=PEOPLE, to="user")
@wire_name("UserGifsUpdate")
class UserGifsUpdate(ToUser):
    """The user's favorite or recent GIFs changed. Clients fetch them again."""

    def data(self, at: Context) -> Any:
        return {}


@event("USER_SETTINGS_UPDATE", intent=PEOPLE, to="user")
@wire_name("UserSettingsUpdate")
class UserSettingsUpdate(ToUser):
    """Settings that clients share changed. `d` has the changed settings."""

    changed: dict[str, Any]

    def data(self, at: Context) -> Any:
        return self.changed


@event("USER_SETTINGS_PROTO_UPDATE", intent=PEOPLE, to="user")
@wire_name("UserSettingsProtoUpdate")
class UserSettingsProtoUpdate(ToUser):
    """Settings in the form of protocol buffers changed. `d` has all settings of their type."""

    kind: int
    proto: str

    def data(self, at: Context) -> Any:
        return {"settings": {"type": self.kind, "proto": self.proto}, "partial": False}


@event("USER_GUILD_SETTINGS_UPDATE", intent=PEOPLE, to="user")
@wire_name("UserGuildSettingsUpdate")
class UserGuildSettingsUpdate(ToUser):
    """The notification settings of a guild or of private channels changed."""

    settings: NotificationSettingsObject

    def data(self, at: Context) -> Any:
        return self.settings


@event("CHANNEL_PINS_ACK", intent=PEOPLE, to="user")
@wire_name("ChannelPinsAck")
class ChannelPinsAck(ToUser):
    """The user has seen all pins of a channel."""

    channel: int
    at_ms: int
    version: int

    def data(self, at: Context) -> Any:
        return {
            "channel_id": str(self.channel),
            "timestamp": timestamp(self.at_ms),
            "version": self.version,
        }


@event("RECENT_MENTION_DELETE", intent=PEOPLE, to="user")
@wire_name("RecentMentionDelete")
class RecentMentionDelete(ToUser):
    """The user removed a message from the list of recent mentions."""

    message_id: int

    def data(self, at: Context) -> Any:
        return {"message_id": str(self.message_id)}


@event("SESSIONS_REPLACE", intent=PEOPLE, to="user")
@wire_name("SessionsReplace")
class SessionsReplace(ToUser):
    """The user's sessions or their presences changed. `d` lists all sessions."""

    sessions: list[SessionObject]

    def data(self, at: Context) -> Any:
        return self.sessions
