"""Sorts a guild's members incrementally, so that the event loop is never blocked.

The generators yield between steps. The caller must track and apply changes that happen in between.
Sorting is abandoned if the group order or a channel's visibility changes.
"""

from bisect import bisect
from collections.abc import Generator
from typing import Any, Protocol, TypeVar

from msgspec import Raw, Struct

from hearth.core.batches import batched
from hearth.core.guilds.member_lists import member_list_id, visibility_key
from hearth.core.guilds.member_table import peek_member
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.users.models import User
from hearth.core.visibility import VisibilityIndex, visible_channels
from hearth.net.gateway.member_lists.rows import (
    GroupOrder,
    MemberList,
    MemberSortKey,
    Window,
    group_order,
    order_signature,
)

CHUNK_SIZE = 2_000
"""Members per step, which takes some milliseconds."""

EMPTY_ORDER = GroupOrder((), {}, with_offline=False)

Windows = tuple[Window, ...]
T = TypeVar("T")


class GuildAggregate(Protocol):
    """The part of a guild's aggregate that is needed here."""

    @property
    def snapshot(self) -> Snapshot | None:
        """The current snapshot of the guild."""
        ...

    @property
    def visibility(self) -> VisibilityIndex | None:
        """The visibility of the guild's channels."""
        ...

    def user(self, user_id: int) -> User: ...

    def member_json(self, member: Member) -> Raw:
        """Return a member as lists show it."""
        ...


class TrackedList:
    """A member list, and the ranges that each subscriber has received."""

    __slots__ = ("channel_id", "header", "id", "rows", "subscribers", "visible_by_roles")

    def __init__(self, id: str, channel_id: int) -> None:
        self.id = id
        self.channel_id = channel_id
        """One of the channels that share the list."""
        self.rows = MemberList(EMPTY_ORDER, ())
        self.header: Any = None
        """The counts that were sent last."""
        self.visible_by_roles: dict[tuple[int, ...], bool] = {}
        """Whether members with these roles, and without overwrites of their own, are in the list.
        """
        self.subscribers: dict[Any, Windows] = {}
        """The ranges that each session has. Empty for sessions that were detached."""

    def includes(self, visibility: VisibilityIndex, member: Member) -> bool:
        """Return whether a member sees the list's channels."""
        roles, user_id = member.roles, member.user_id
        if user_id == visibility.owner_id or user_id in visibility.special_users:
            return bool(
                visible_channels(visibility, roles, user_id) & visibility.bit(self.channel_id)
            )
        can_view = self.visible_by_roles.get(roles)
        if can_view is None:
            can_view = bool(
                visible_channels(visibility, roles, user_id) & visibility.bit(self.channel_id)
            )
            self.visible_by_roles[roles] = can_view
        return can_view


class SortedLists(Struct):
    """The positions of all members for one `signature` of the guild, and some of its lists."""

    signature: Any
    order: GroupOrder
    keys: dict[int, MemberSortKey]
    lists: dict[str, TrackedList]


Steps = Generator[None, None, T]


def sort_lists(
    guild: GuildAggregate,
    known: tuple[GroupOrder, dict[int, MemberSortKey]] | None,
    channels: dict[str, int],
) -> Steps[SortedLists | None]:
    """Create the lists of these channels, with the help of `known` positions.

    Returns None if the guild's order changed meanwhile. If the visibility of a channel changed, its
    list is left out.
    """
    snapshot = guild.snapshot
    assert snapshot is not None
    expected = order_signature(snapshot)
    order, keys = known or (group_order(snapshot), {})
    if known is None:
        pool = snapshot.members if order.with_offline else snapshot.presences
        for chunk in batched([*pool], CHUNK_SIZE):
            snapshot = _snapshot_if_unchanged(guild, expected)
            if snapshot is None:
                return None
            members, presences = snapshot.members, snapshot.presences
            for user_id in chunk:
                member = peek_member(members, user_id)
                if member is None:
                    continue
                key = order.key(member, guild.user(user_id), online=user_id in presences)
                if key is not None:
                    keys[user_id] = key
            if len(chunk) == CHUNK_SIZE:
                yield
    lists: dict[str, TrackedList] = {}
    for name, channel_id in channels.items():
        tracked = TrackedList(member_list_id(name), channel_id)
        visible: list[MemberSortKey] = []
        for chunk in batched([*keys.values()], CHUNK_SIZE):
            snapshot, visibility = _snapshot_if_unchanged(guild, expected), guild.visibility
            if snapshot is None or visibility is None:
                return None
            channel = snapshot.channels.get(channel_id)
            if channel is None or visibility_key(channel.overwrites) != name:
                break
            members = snapshot.members
            for key in chunk:
                member = peek_member(members, key[2])
                if member is not None and tracked.includes(visibility, member):
                    visible.append(key)
            if len(chunk) == CHUNK_SIZE:
                yield
        else:
            tracked.rows = MemberList(order, (yield from _sort_in_steps(visible)))
            lists[name] = tracked
    return SortedLists(expected, order, keys, lists)


def _snapshot_if_unchanged(guild: GuildAggregate, expected: Any) -> Snapshot | None:
    """Return the guild's current snapshot, or None if its group order has changed."""
    snapshot = guild.snapshot
    return snapshot if snapshot is not None and order_signature(snapshot) == expected else None


def run_steps(steps: Steps[T]) -> T:
    """Return the result after running all steps."""
    while True:
        try:
            next(steps)
        except StopIteration as end:
            return end.value


def _sort_in_steps(keys: list[MemberSortKey]) -> Steps[list[MemberSortKey]]:
    """Return the keys in order. Large numbers of keys are first divided into ranges."""
    if len(keys) <= CHUNK_SIZE:
        return sorted(keys)
    bounds = sorted(keys[:: max(1, CHUNK_SIZE // 8)])[8::8]
    buckets: list[list[MemberSortKey]] = [[] for _ in range(len(bounds) + 1)]
    for chunk in batched(keys, CHUNK_SIZE):
        for key in chunk:
            buckets[bisect(bounds, key)].append(key)
        yield
    result: list[MemberSortKey] = []
    for bucket in buckets:
        bucket.sort()
        result += bucket
        yield
    return result
