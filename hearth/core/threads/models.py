"""Threads with their members and counters (Discord reference, "Channel resource", "Threads").

A thread is stored as a `Channel`. `Thread` joins it with the rows that belong to it.
"""

from collections.abc import Iterable, Sequence
from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.guilds.channels import (
    ArchiveMinutes,
    Channel,
    ChannelName,
    ChannelType,
    SlowModeSeconds,
)
from hearth.core.guilds.members import MemberObject
from hearth.core.ids import created_ms
from hearth.core.serialization import Form, Snowflake, parse_timestamp, timestamp
from hearth.core.text.words import tokenize
from hearth.core.validation import FormProblem

PINNED = 1 << 1
"""The flag of a post that stays at the top of its forum. It is never archived automatically."""

MAX_COUNTED_MEMBERS = 50
"""Maximum `member_count`, as on Discord."""


class ThreadMember(Struct, frozen=True, gc=False, kw_only=True):
    """A member of a guild who has joined one of its threads."""

    thread_id: int
    user_id: int
    guild_id: int
    joined_at_ms: int


class ThreadCount(Struct, frozen=True, gc=False, kw_only=True):
    """The counters of a thread. They follow the message log within a second.

    The message `starter_id` opens the thread and is not counted. `last_id` is the newest message
    that was ever sent, even if it was deleted. The fields after it are the summary of a forum post.
    """

    thread_id: int
    starter_id: int = 0
    messages: int = 0
    sent: int = 0
    last_id: int = 0
    is_summarized: bool = False
    last_reply_id: int = 0
    last_author_id: int = 0
    other_reply_id: int = 0
    """The newest reply by anyone but `last_author_id`. Unlike the asker, this is in the log."""
    solved: bool = False
    """Whether the post has a marked answer that exists."""

    @property
    def is_post(self) -> bool:
        """Whether the thread shares its ID with its first message."""
        return self.starter_id == self.thread_id

    @property
    def summary(self) -> tuple[int, int, bool, bool]:
        """The parts of a post's summary that clients see."""
        return self.last_reply_id, self.last_author_id, self.other_reply_id != 0, self.solved


class Thread(Struct, frozen=True, gc=False, eq=False):
    """A thread with its members by user ID. Each change creates a new object."""

    channel: Channel
    members: dict[int, ThreadMember]
    count: ThreadCount

    def admits(self, user_id: int) -> bool:
        """Return whether a user needs no MANAGE_THREADS to see this thread, if it is private.

        A moderator joins a request only to follow it. `_ADMITS` says the same in SQL.
        """
        if self.channel.contact and user_id != self.channel.owner_id:
            return False
        return user_id in self.members

    @property
    def is_replied(self) -> bool:
        """Whether anyone but its author has a reply in a post. `_REPLIED` says the same in SQL."""
        count = self.count
        if not count.is_summarized:
            return count.is_post and count.messages > 0
        return count.other_reply_id != 0 or count.last_author_id not in (0, self.channel.owner_id)

    @property
    def active_at_ms(self) -> int:
        """The time of the last activity: a message, unarchiving, or a new archive duration."""
        sent_ms = created_ms(self.count.last_id) if self.count.last_id else 0
        return max(sent_ms, self.channel.archive_changed_ms or 0)

    @property
    def idle_at_ms(self) -> int:
        """The time at which the thread is archived, unless something happens before."""
        return self.active_at_ms + (self.channel.auto_archive_duration or 0) * 60_000


def searchable_name(name: str) -> str:
    """Return a name in the form for searches, without letter case and accents."""
    return " ".join(tokenize(name))


# Responses


class ThreadMemberObject(Struct, gc=False, kw_only=True):
    """A member of a thread. `id` is the thread."""

    id: str
    user_id: str
    join_timestamp: str
    flags: int = 0
    member: MemberObject | UnsetType = UNSET
    presence: UnsetType | None = UNSET
    guild_id: str | UnsetType = UNSET


def thread_member_object(member: ThreadMember) -> ThreadMemberObject:
    """Serialize a member of a thread."""
    return ThreadMemberObject(
        id=str(member.thread_id),
        user_id=str(member.user_id),
        join_timestamp=timestamp(member.joined_at_ms),
    )


def own_memberships(threads: Iterable[Thread], user_id: int) -> list[ThreadMemberObject]:
    """Return a user's member object for each of these threads that the user has joined."""
    return [
        thread_member_object(membership)
        for thread in threads
        if (membership := thread.members.get(user_id))
    ]


class ThreadMetadataObject(Struct, gc=False, kw_only=True):
    """The state of a thread. Only private threads have `invitable`."""

    archived: bool
    auto_archive_duration: int
    archive_timestamp: str
    locked: bool
    create_timestamp: str
    invitable: bool | UnsetType = UNSET


class LastReplyObject(Struct, gc=False, kw_only=True):
    """The newest reply in a post. Its author can be a webhook."""

    id: str
    author_id: str


class ThreadObject(Struct, gc=False, kw_only=True):
    """A thread in responses and events. `member` is the reader, if the reader has joined."""

    id: str
    type: int
    guild_id: str
    parent_id: str
    owner_id: str
    name: str
    flags: int
    last_message_id: str | None
    rate_limit_per_user: int
    thread_metadata: ThreadMetadataObject
    message_count: int
    total_message_sent: int
    member_count: int
    last_pin_timestamp: str | UnsetType = UNSET
    applied_tags: list[str] | UnsetType = UNSET
    member: ThreadMemberObject | UnsetType = UNSET
    newly_created: bool | UnsetType = UNSET
    contact: bool | UnsetType = UNSET
    """True if its owner opened it to contact the moderators. A Hearth extension."""
    last_reply: LastReplyObject | UnsetType = UNSET
    """Present in a forum post with replies. A Hearth extension, like the following fields."""
    replied: bool | UnsetType = UNSET
    """True if anyone but the post's author has replied."""
    solved: bool | UnsetType = UNSET
    """True if the post has an answer."""
    answer_id: str | UnsetType = UNSET
    """The reply that solves the post. If another post does, only get_post_answer names it."""


def thread_object(
    thread: Thread, last_id: int | None = None, last_pin_ms: int | None = None, reader_id: int = 0
) -> ThreadObject:
    """Serialize a thread. Pass the newest message ID and pin time if they are known."""
    channel, count, membership = thread.channel, thread.count, thread.members.get(reader_id)
    last_id = last_id or count.last_id
    created_at_ms = channel.created_at_ms or created_ms(channel.id)
    last_reply = UNSET
    if count.last_reply_id:
        last_reply = LastReplyObject(
            id=str(count.last_reply_id), author_id=str(count.last_author_id)
        )
    return ThreadObject(
        id=str(channel.id),
        type=channel.type,
        guild_id=str(channel.guild_id),
        parent_id=str(channel.parent_id),
        owner_id=str(channel.owner_id or 0),
        name=channel.name,
        flags=channel.flags,
        last_message_id=str(last_id) if last_id else None,
        rate_limit_per_user=channel.rate_limit_per_user,
        thread_metadata=ThreadMetadataObject(
            archived=channel.archived,
            auto_archive_duration=channel.auto_archive_duration or DEFAULT_ARCHIVE_MINUTES,
            archive_timestamp=timestamp(channel.archive_changed_ms or created_at_ms),
            locked=channel.locked,
            create_timestamp=timestamp(created_at_ms),
            invitable=channel.invitable if channel.type == ChannelType.PRIVATE_THREAD else UNSET,
        ),
        message_count=count.messages,
        total_message_sent=count.sent,
        member_count=min(len(thread.members), MAX_COUNTED_MEMBERS),
        last_pin_timestamp=UNSET if last_pin_ms is None else timestamp(last_pin_ms),
        applied_tags=[str(tag_id) for tag_id in channel.applied_tags] or UNSET,
        member=UNSET if membership is None else thread_member_object(membership),
        contact=channel.contact or UNSET,
        last_reply=last_reply,
        replied=thread.is_replied or UNSET,
        solved=count.solved or UNSET,
        answer_id=str(channel.answer_id) if count.solved and channel.answer_id else UNSET,
    )


class ThreadsObject(Struct, gc=False, kw_only=True):
    """A list of threads, with the caller's member object for those that the caller has joined."""

    threads: list[ThreadObject]
    members: list[ThreadMemberObject]
    has_more: bool = False


class FoundThreadsObject(ThreadsObject, gc=False, kw_only=True):
    """A page of a search for threads."""

    total_results: int


# Requests

DEFAULT_ARCHIVE_MINUTES = 4320
"""Minutes without activity before a thread is archived, if its channel has no default."""


class ThreadFromMessage(Form, kw_only=True):
    """Request body for create_thread_from_message."""

    name: ChannelName
    auto_archive_duration: ArchiveMinutes | None = None
    rate_limit_per_user: SlowModeSeconds | None = None


class ThreadCreateBody(ThreadFromMessage, kw_only=True):
    """Request body for create_thread. Without a type, the thread is private."""

    type: Literal[10, 11, 12] | None = None
    invitable: bool | None = None


PageSize = Annotated[int, Meta(ge=2, le=100)]


class ArchivedQuery(Form, kw_only=True):
    """Query parameters for the lists of archived threads. `before` is a time of archiving."""

    before: Annotated[str, Meta(max_length=64)] | None = None
    limit: PageSize = 50

    def problems(self) -> Iterable[FormProblem]:
        """Check that `before` is a timestamp."""
        if self.before is not None and parse_timestamp(self.before) is None:
            yield ("before",), "DATE_TIME_TYPE_PARSE", "Could not parse this. Should be ISO8601."


class JoinedQuery(Struct, kw_only=True):
    """Query parameters for list_my_private_archived_threads. `before` is the ID of a thread."""

    before: Snowflake | None = None
    limit: PageSize = 50


class ThreadMemberQuery(Struct, kw_only=True):
    """Query parameters for get_thread_member."""

    with_member: bool = False


class ThreadMembersQuery(ThreadMemberQuery, kw_only=True):
    """Query parameters for list_thread_members.

    Without `with_member` and `limit`, all members are listed.
    """

    after: Snowflake = 0
    limit: Annotated[int, Meta(ge=1, le=100)] | None = None


PostStatus = Literal["unanswered", "open", "solved"]
"""An open post has no answer. It is also unanswered if only its author has written in it."""


class ThreadSearchQuery(Form, kw_only=True):
    """Query parameters for thread_search. A thread's name must contain each word of `name`.

    Without `archived`, active and archived threads are found. `slop` has no effect, and "relevance"
    sorts like "last_message_time".
    """

    name: Annotated[str, Meta(max_length=100)] | None = None
    slop: Annotated[int, Meta(ge=0, le=100)] = 2
    min_id: Snowflake | None = None
    max_id: Snowflake | None = None
    archived: bool | None = None
    tag: Annotated[list[Snowflake], Meta(max_length=20)] | None = None
    tag_setting: Literal["match_all", "match_some"] | None = None
    sort_by: Literal["relevance", "creation_time", "last_message_time", "archive_time"] = (
        "last_message_time"
    )
    sort_order: Literal["asc", "desc"] = "desc"
    limit: Annotated[int, Meta(ge=1, le=25)] = 25
    offset: Annotated[int, Meta(ge=0, le=9975)] = 0
    status: PostStatus | None = None
    """Only posts in this state. A Hearth extension, like the following parameters."""
    text: Annotated[str, Meta(max_length=100)] | None = None
    """Like `name`, but a thread is also found if one of its messages has the words."""
    similar_to: Annotated[str, Meta(max_length=100)] | None = None
    """Only threads whose names share words with this title, the most similar first."""

    def problems(self) -> Iterable[FormProblem]:
        """Check that there is only one text to search for."""
        if self.name and self.text:
            yield ("text",), "BASE_TYPE_CHOICES", "Give either name or text."


class ThreadFilter(Struct, frozen=True, kw_only=True):
    """Criteria for listing or searching a channel's threads.

    With `member_id` or `sponsor_id`, private threads match only if that user has joined them.
    `before` and `after` bound the ID, and `archived_before_ms` the archive time.
    """

    parent_id: int
    private: bool | None = None
    member_id: int | None = None
    sponsor_id: int | None = None
    archived: bool | None = None
    archived_before_ms: int | None = None
    before: int | None = None
    after: int | None = None
    name: str = ""
    tags: tuple[int, ...] = ()
    all_tags: bool = False
    sort_by: str = "archive_time"
    ascending: bool = False
    pinned_first: bool = False
    status: PostStatus | None = None
    any_name_ids: Sequence[int] = ()
    """Threads that needn't match `name`."""
