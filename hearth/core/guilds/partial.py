"""Partial replicas: on a large server, a worker holds only some members of a guild."""

from collections.abc import Collection, Generator, Iterable, Iterator, Mapping, Sequence, Set
from contextlib import contextmanager
from hashlib import blake2b

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.community.scheduled_events.models import ScheduledEvent
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import MemberSummary, Snapshot
from hearth.core.oauth.integrations import Integration
from hearth.core.users.models import User
from hearth.core.voice.models import VoiceState
from hearth.core.webhooks.models import Webhook

MAX_REPLICATED_MEMBERS = 10
"""A replica is full if its guild has at most this many members for each session that it serves."""

MAX_SHARED_MEMBERS = 1000
"""A larger guild's replica stays partial however many sessions share it."""

PARTIAL_READS = frozenset(
    {
        "count_messages",
        "deprecated_list_pins",
        "get_guild_role",
        "get_message",
        "list_guild_channels",
        "list_guild_roles",
        "list_message_reactions_by_emoji",
        "list_messages",
        "list_pins",
    }
)
"""The `anywhere` operations that look at no member but the caller. The leader serves the others."""

_encode = msgspec.msgpack.Encoder().encode


class MemberRows(Struct, frozen=True, array_like=True):
    """Some members of a guild, and accounts."""

    members: list[Member] = []
    users: list[User] = []


class CommitMembers(Struct, frozen=True, array_like=True):
    """The rows that a partial replica needs to apply a commit, as of the end of that commit."""

    summary: MemberSummary | None
    """None if the guild no longer has partial replicas. `required` then has every member."""
    required: MemberRows
    """Rows that the replica must keep."""
    mentioned: MemberRows
    """Rows that only the commit's events show."""


def has_partial_replicas(snapshot: Snapshot) -> bool:
    """Return whether a guild has too many members for every worker to hold them."""
    return snapshot.guild is not None and snapshot.member_count > MAX_REPLICATED_MEMBERS


def is_worth_filling(snapshot: Snapshot, sessions: int) -> bool:
    """Return whether enough sessions share a replica to make up for holding all members."""
    return snapshot.member_count <= min(MAX_SHARED_MEMBERS, sessions * MAX_REPLICATED_MEMBERS)


def member_rows(snapshot: Snapshot, user_ids: Collection[int]) -> MemberRows:
    """Return those of some members and accounts that a snapshot has."""
    members, users = snapshot.members, snapshot.users
    return MemberRows(
        [members[i] for i in user_ids if i in members], [users[i] for i in user_ids if i in users]
    )


def members_required_by(entities: Iterable[object]) -> Iterator[int]:
    """Yield the members that it takes to authorize or render some entities."""
    for entity in entities:
        if isinstance(entity, Member | VoiceState):
            yield entity.user_id
            if isinstance(entity, Member) and entity.guest_host_id:
                yield entity.guest_host_id
        elif isinstance(entity, Integration):
            yield from (entity.bot_id, entity.user_id)
        elif isinstance(entity, ScheduledEvent) and entity.creator_id:
            yield entity.creator_id
        elif isinstance(entity, Webhook) and entity.user_id:
            yield entity.user_id


def find_bots(snapshot: Snapshot) -> set[int]:
    """Return the members that are bots, which every replica holds."""
    # An interaction token names its bot, but only the operation's scope can read it.
    return {user.id for user in map(snapshot.users.get, snapshot.members) if user and user.bot}


def required_members(snapshot: Snapshot) -> set[int]:
    """Return the other members that every replica holds, whoever it serves."""
    tables = (
        snapshot.voice_states,
        snapshot.guests,
        snapshot.integrations,
        snapshot.scheduled_events,
        snapshot.webhooks,
    )
    return set[int]().union(*(members_required_by(table.values()) for table in tables))


def replica_snapshot(snapshot: Snapshot | None, user_ids: Set[int]) -> Snapshot | None:
    """Return the snapshot with which a replica begins. `user_ids` must include the bots."""
    if snapshot is None or snapshot.summary is None:
        return snapshot
    kept = required_members(snapshot) | user_ids
    members = {i: snapshot.members[i] for i in kept if i in snapshot.members}
    return replace(snapshot, members=members, presences={}, is_partial=True)


def keep_rows(snapshot: Snapshot, rows: MemberRows) -> None:
    """Add missing rows to a snapshot. Commits keep the existing ones current."""
    for member in rows.members:
        snapshot.members.setdefault(member.user_id, member)
    for user in rows.users:
        snapshot.users.setdefault(user.id, user)


@contextmanager
def borrow_members(snapshot: Snapshot | None, carried: CommitMembers | None) -> Generator[None]:
    """Lend a replica the rows that a commit's events show. Never await in the block."""
    if snapshot is None or carried is None:
        yield
        return
    rows, members, users = carried.mentioned, snapshot.members, snapshot.users
    member_ids = [member.user_id for member in rows.members if member.user_id not in members]
    user_ids = [user.id for user in rows.users if user.id not in users]
    keep_rows(snapshot, rows)
    try:
        yield
    finally:
        for user_id in member_ids:
            del members[user_id]
        for user_id in user_ids:
            del users[user_id]


def summarize(members: Collection[Member]) -> MemberSummary:
    """Return the count and the digest of some members."""
    digest = 0
    for member in members:
        digest ^= int.from_bytes(blake2b(_encode(member), digest_size=8).digest())
    return MemberSummary(len(members), digest)


def next_summary(
    summary: MemberSummary,
    members: Mapping[int, Member],
    save: Sequence[object],
    delete: Sequence[object],
) -> MemberSummary:
    """Return the summary after a commit that was not yet applied to all `members`."""
    after: dict[int, Member | None] = {row.user_id: row for row in save if isinstance(row, Member)}
    after |= {row.user_id: None for row in delete if isinstance(row, Member)}
    old = summarize([members[user_id] for user_id in after if user_id in members])
    new = summarize([member for member in after.values() if member is not None])
    return MemberSummary(
        summary.count - old.count + new.count, summary.digest ^ old.digest ^ new.digest
    )
