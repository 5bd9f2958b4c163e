"""Moderation records for members, and the request and response models for member search."""

from collections.abc import Iterable
from typing import Annotated, Final, Literal

from msgspec import Meta, Struct

from hearth.core.guilds.audit_log import AuditEntryObject
from hearth.core.guilds.members import MAX_TIMEOUT_MS, MemberObject
from hearth.core.serialization import Form, Snowflake, parse_timestamp, timestamp
from hearth.core.users.models import UserObject
from hearth.core.validation import FormProblem
from hearth.core.wire_names import wire_name

DAY_MS = 86_400_000

MAX_BULK_MEMBERS = 200
"""Maximum number of members in one action."""


class GreetingState:
    """The values of `JoinSource.greeting`."""

    NONE: Final = 0
    DUE: Final = 1
    """The member is greeted once they are admitted."""
    DONE: Final = 2
    """This outlasts the membership, so that nobody is greeted for rejoining."""


@wire_name("Arrival")
class JoinSource(Struct, frozen=True, gc=False, kw_only=True):
    """The invite that a user last joined a guild with.

    It outlives the invite and the membership.
    """

    guild_id: int
    user_id: int
    code: str | None = None
    inviter_id: int | None = None
    greeting: int = GreetingState.NONE


class FormerName(Struct, frozen=True, gc=False, kw_only=True):
    """A member's former name. `folded` is normalized for search."""

    guild_id: int
    user_id: int
    name: str
    folded: str
    until_ms: int


class MemberFlag(Struct, frozen=True, gc=False, kw_only=True):
    """A moderator's flag on a user. It persists if the user leaves and rejoins."""

    guild_id: int
    user_id: int


class ModeratorNote(Struct, frozen=True, gc=False, kw_only=True):
    """A note about a user, visible to a guild's moderators."""

    id: int
    guild_id: int
    user_id: int
    author_id: int
    content: str


@wire_name("Visit")
class LastSeen(Struct, frozen=True, gc=False, kw_only=True):
    """The last day on which an account used the server, in days since 1970 (UTC)."""

    user_id: int
    day: int


def day_to_date(day: int) -> str:
    """Return the day of a `LastSeen` as an ISO 8601 date."""
    return timestamp(day * DAY_MS)[:10]


# Member search

Signal = Literal["flagged", "reported", "timed_out", "queued", "automod"]
"""A reason for moderators to look at a member."""

Days = Annotated[int, Meta(ge=1, le=3650)]
Timestamp = Annotated[str, Meta(max_length=100)]


class MemberPageQuery(Form, kw_only=True):
    """One page of members. `after` is the `next` of the page before."""

    order: Literal["newest", "oldest"] = "newest"
    after: Annotated[str, Meta(pattern=r"^[0-9]{1,19}-[0-9]{1,19}$")] | None = None
    limit: Annotated[int, Meta(ge=1, le=MAX_BULK_MEMBERS)] = 50


class RosterQuery(MemberPageQuery, kw_only=True):
    """Query parameters for find_guild_members. Members must match all fields."""

    query: Annotated[str, Meta(max_length=100)] = ""
    role_id: Snowflake | None = None
    without_role: bool = False
    joined_after: Timestamp | None = None
    joined_before: Timestamp | None = None
    active_days: Days | None = None
    inactive_days: Days | None = None
    flagged: bool = False

    def problems(self) -> Iterable[FormProblem]:
        """Yield an error for each time that is not a timestamp."""
        for name in ("joined_after", "joined_before"):
            text = getattr(self, name)
            if text is not None and parse_timestamp(text) is None:
                yield (name,), "DATE_TIME_TYPE_PARSE", f"Could not parse {text}. Should be ISO8601."


class RosterEntry(Struct, gc=False, kw_only=True):
    """A member on the members page. `former_name` is the earlier name that the search found."""

    member: MemberObject
    last_active: str | None
    signals: list[Signal]
    former_name: str | None


class RosterObject(Struct, gc=False, kw_only=True):
    """A page of members, and the number of members on all pages."""

    members: list[RosterEntry]
    total: int
    next: str | None


class MembersAction(Form, kw_only=True):
    """Body of act_on_guild_members. A `duration_seconds` of 0 ends timeouts."""

    action: Literal["timeout", "kick", "ban", "give_role", "take_role", "flag", "unflag"]
    user_ids: Annotated[list[Snowflake], Meta(min_length=1, max_length=MAX_BULK_MEMBERS)]
    role_id: Snowflake | None = None
    duration_seconds: Annotated[int, Meta(ge=0, le=MAX_TIMEOUT_MS // 1000)] | None = None
    delete_message_seconds: Annotated[int, Meta(ge=0, le=604_800)] = 0

    def problems(self) -> Iterable[FormProblem]:
        """Yield an error if the field that the action needs is missing."""
        needs = {"timeout": "duration_seconds", "give_role": "role_id", "take_role": "role_id"}
        name = needs.get(self.action)
        if name is not None and getattr(self, name) is None:
            yield (name,), "BASE_TYPE_REQUIRED", "This field is required"


class BulkActionFailure(Struct, gc=False, kw_only=True):
    """A user for whom a bulk action failed, with the error."""

    user_id: str
    code: int
    message: str


class MembersActionObject(Struct, gc=False, kw_only=True):
    """The outcome of an action on many members."""

    done: list[str]
    failed: list[BulkActionFailure]


# Moderation records


class NoteCreate(Form, kw_only=True):
    """Body of create_moderator_note."""

    content: Annotated[str, Meta(min_length=1, max_length=1000)]

    def problems(self) -> Iterable[FormProblem]:
        """Yield an error for a whitespace-only note."""
        if not self.content.strip():
            yield ("content",), "BASE_TYPE_REQUIRED", "This field is required"


class ModeratorNoteObject(Struct, gc=False, kw_only=True):
    """A moderator note. Its ID encodes the creation time."""

    id: str
    user_id: str
    author_id: str
    content: str


def moderator_note_object(note: ModeratorNote) -> ModeratorNoteObject:
    """Serialize a note."""
    return ModeratorNoteObject(
        id=str(note.id),
        user_id=str(note.user_id),
        author_id=str(note.author_id),
        content=note.content,
    )


class FormerNameObject(Struct, gc=False, kw_only=True):
    """An earlier name, and when it was given up."""

    name: str
    until: str


class JoinSourceObject(Struct, gc=False, kw_only=True):
    """The invite of a user. `code` is null for callers who may not list invites."""

    code: str | None
    inviter_id: str | None


class MemberRecordObject(Struct, gc=False, kw_only=True):
    """A user's moderation record in a guild.

    `banned` is null without BAN_MEMBERS, `actions` is null without VIEW_AUDIT_LOG, and `notes` is
    null in your own record. `users` lists the users that other fields reference.
    """

    user: UserObject
    member: MemberObject | None
    last_active: str | None
    signals: list[Signal]
    banned: bool | None
    former_names: list[FormerNameObject]
    invite: JoinSourceObject | None
    notes: list[ModeratorNoteObject] | None
    actions: list[AuditEntryObject] | None
    users: list[UserObject]
