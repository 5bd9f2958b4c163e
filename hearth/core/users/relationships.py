"""Friends, blocked users and notes (discord-userdoccers)."""

from enum import IntEnum
from typing import Annotated, Any, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.serialization import timestamp
from hearth.core.users.models import User, UserObject, user_object
from hearth.core.wire_names import wire_name

MAX_RELATIONSHIPS = 1000
"""Maximum friends and requests per user, and maximum blocked users."""

MAX_NOTES = 5000
MAX_NICKNAME_LENGTH = 32
MAX_NOTE_LENGTH = 256


class RelationshipType(IntEnum):
    """The type of a relationship. The values are stored, so never change them."""

    NONE = 0
    FRIEND = 1
    BLOCKED = 2
    INCOMING = 3
    OUTGOING = 4


class Relationship(Struct, frozen=True, gc=False, kw_only=True):
    """The relationship of `user_id` to `other_id`. The other user has a row too, unless blocked."""

    user_id: int
    other_id: int
    type: int
    since_ms: int
    nickname: str | None = None


@wire_name("Note")
class UserNote(Struct, frozen=True, gc=False, kw_only=True):
    """A private note of a user about another user."""

    user_id: int
    other_id: int
    note: str


# Responses


class RelationshipObject(Struct, gc=False, kw_only=True):
    """A relationship as its owner sees it. `user` is absent if users are listed separately."""

    id: str
    type: int
    nickname: str | None
    since: str
    user: UserObject | UnsetType = UNSET
    user_ignored: bool = False


def relationship_object(relationship: Relationship, other: User | None) -> RelationshipObject:
    """Return a relationship as its owner sees it, with `other` if it is given."""
    return RelationshipObject(
        id=str(relationship.other_id),
        type=relationship.type,
        nickname=relationship.nickname,
        since=timestamp(relationship.since_ms),
        user=UNSET if other is None else user_object(other),
    )


class NoteObject(Struct, gc=False, kw_only=True):
    """A private note."""

    user_id: str
    note_user_id: str
    note: str


def note_object(note: UserNote) -> NoteObject:
    """Return a note as its author sees it."""
    return NoteObject(user_id=str(note.user_id), note_user_id=str(note.other_id), note=note.note)


# Requests


class RelationshipPut(Struct, kw_only=True):
    """Request body for create_relationship: `type` 2 blocks the user.

    Otherwise, it is a friend request.
    """

    type: Literal[1, 2] | UnsetType | None = UNSET


class RelationshipPatch(Struct, kw_only=True):
    """Request body for update_relationship."""

    nickname: Annotated[str, Meta(max_length=MAX_NICKNAME_LENGTH)] | UnsetType | None = UNSET


class FriendRequest(Struct, kw_only=True):
    """Request body for send_friend_request. A discriminator is ignored: users have none."""

    username: Annotated[str, Meta(min_length=1, max_length=64)]
    discriminator: Any = None


class NotePut(Struct, kw_only=True):
    """Request body for update_note. An empty note is deleted."""

    note: Annotated[str, Meta(max_length=MAX_NOTE_LENGTH)] | None = None
