"""The member list of a guild's channel: its rows, and the changes between two versions.

There is no input or output here. For each group, a list has a header and then the group's members,
sorted by name. The groups are the hoisted roles from the highest down with their online members,
then "online" for other online members, then "offline". Each member who sees the channel is in the
list once. Channels with the same members share a list. `docs/reference/events.md` describes
GUILD_MEMBER_LIST_UPDATE.
"""

from bisect import bisect_left
from collections.abc import Callable, Collection, Iterable, Sequence
from collections.abc import Set as AbstractSet
from typing import Any

from msgspec import Struct

from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.permissions import P, role_rank
from hearth.core.users.models import User

MAX_MEMBERS_WITH_OFFLINE = 1000
"""Lists of larger guilds leave out offline members."""

MAX_INCREMENTAL_OPS = 8
"""A window with more changes than this, and more than it has rows, is resent in full."""

MemberSortKey = tuple[int, str, int]
"""The position of a member: the group's number, the lowercase name, and the user ID."""

ListRow = int | str
"""A member's user ID, or the group's ID for a header."""

Window = tuple[int, int]
"""An inclusive, zero-based range of rows."""


class GroupOrder(Struct, frozen=True):
    """The groups of a guild's lists in order, and the number of each hoisted role."""

    groups: tuple[str, ...]
    role_positions: dict[int, int]
    with_offline: bool
    cache: dict[tuple[int, ...], int] = {}
    """The groups of online members by their roles, filled as needed."""

    def key(self, member: Member, user: User, *, online: bool) -> MemberSortKey | None:
        """Return a member's position, or None for a guest, and if offline in a large guild."""
        if member.guest_channel_id is not None:
            return None
        if online:
            position = self.cache.get(member.roles, -1)
            if position < 0:
                positions = self.role_positions
                position = min(
                    (positions[i] for i in member.roles if i in positions), default=len(positions)
                )
                self.cache[member.roles] = position
        elif self.with_offline:
            position = len(self.groups) - 1
        else:
            return None
        name = member.nick or user.global_name or user.username
        return position, name.casefold(), member.user_id


def group_order(snapshot: Snapshot) -> GroupOrder:
    """Return the groups of a guild's lists."""
    guild_id = snapshot.required_guild.id
    hoisted = [role for role in snapshot.roles.values() if role.hoist and role.id != guild_id]
    hoisted.sort(key=role_rank, reverse=True)
    return GroupOrder(
        (*(str(role.id) for role in hoisted), "online", "offline"),
        {role.id: position for position, role in enumerate(hoisted)},
        len(snapshot.members) <= MAX_MEMBERS_WITH_OFFLINE,
    )


_VISIBILITY_BITS = int(P.VIEW_CHANNEL | P.ADMINISTRATOR)


def order_signature(snapshot: Snapshot) -> tuple[Any, ...]:
    """Return a value that changes if the order or the members of lists may change."""
    return (
        snapshot.required_guild.owner_id,
        len(snapshot.members) <= MAX_MEMBERS_WITH_OFFLINE,
        tuple(
            (role.id, role.permissions & _VISIBILITY_BITS, role_rank(role) if role.hoist else None)
            for role in snapshot.roles.values()
        ),
        tuple(
            (bot_id, user_id, getattr(snapshot.members.get(user_id), "roles", None))
            for bot_id, user_id in snapshot.sponsors().items()
        ),
    )


class MemberList:
    """The rows of one list, made of sorted keys. A change needs one binary search."""

    __slots__ = ("_counts", "_groups", "_keys")

    def __init__(self, order: GroupOrder, keys: Iterable[MemberSortKey]) -> None:
        self._groups = order.groups
        self._keys = [*keys]
        self._counts = [0] * len(order.groups)
        for key in self._keys:
            self._counts[key[0]] += 1

    def __contains__(self, key: MemberSortKey | None) -> bool:
        if key is None:
            return False
        index = bisect_left(self._keys, key)
        return index < len(self._keys) and self._keys[index] == key

    def __len__(self) -> int:
        """Return the number of rows."""
        return len(self._keys) + sum(1 for count in self._counts if count)

    def add(self, key: MemberSortKey) -> None:
        """Add a member who is not in the list."""
        self._keys.insert(bisect_left(self._keys, key), key)
        self._counts[key[0]] += 1

    def remove(self, key: MemberSortKey) -> None:
        """Remove a member who is in the list."""
        del self._keys[bisect_left(self._keys, key)]
        self._counts[key[0]] -= 1

    def groups(self) -> list[tuple[str, int]]:
        """Return the groups that have members, in order, with their sizes."""
        pairs = zip(self._groups, self._counts, strict=True)
        return [(group, count) for group, count in pairs if count]

    def rows(self, window: Window) -> list[ListRow]:
        """Return the existing rows of a window."""
        start, end = window
        result: list[ListRow] = []
        row = index = 0
        for group, count in self.groups():
            if row > end:
                break
            if row >= start:
                result.append(group)
            first = index + max(start - row - 1, 0)
            last = index + min(end - row, count)
            result += [key[2] for key in self._keys[first:last]]
            row += count + 1
            index += count
        return result


def merge_windows(windows: Iterable[Window]) -> tuple[Window, ...]:
    """Merge overlapping and adjacent windows, in ascending order."""
    merged: list[Window] = []
    for start, end in sorted(windows):
        if merged and start <= merged[-1][1] + 1:
            merged[-1] = merged[-1][0], max(merged[-1][1], end)
        else:
            merged.append((start, end))
    return tuple(merged)


def subtract_windows(windows: Iterable[Window], others: Sequence[Window]) -> list[Window]:
    """Return the merged windows without the rows of other merged windows."""
    remaining: list[Window] = []
    for start, end in windows:
        index = start
        for low, high in others:
            if low > end:
                break
            if high < index:
                continue
            if low > index:
                remaining.append((index, low - 1))
            index = high + 1
        if index <= end:
            remaining.append((index, end))
    return remaining


RowRenderer = Callable[[ListRow], Any]
"""A function that returns a row as JSON."""


def sync_ops(window: Window, rows: Sequence[ListRow], item: RowRenderer) -> list[dict[str, Any]]:
    """Return the operations that send a whole window, or none if the list has no such rows."""
    if not rows:
        return []
    return [{"op": "SYNC", "range": window, "items": [item(row) for row in rows]}]


def diff_ops(
    window: Window,
    old: Sequence[ListRow],
    new: Sequence[ListRow],
    moved: Collection[int],
    changed: AbstractSet[int],
    item: RowRenderer,
) -> list[dict[str, Any]]:
    """Return the operations that update a client's copy of a window.

    `changed` are users whose row looks different. `moved` are those of them who have another
    position, who came, or who left. The client applies the operations of its windows in ascending
    order: DELETE removes a row and closes the gap, INSERT adds a row, UPDATE replaces one,
    INVALIDATE forgets rows, and SYNC replaces a range.

    Each merged window is corrected on its own: a row that leaves on one side is replaced on the
    other. So no row of another window moves, and the client needs no rows that it did not ask for.
    Only at the end of the list a window can change its length, and rows behind the end are void.
    """
    same = old == new
    if same and changed.isdisjoint(new):
        return []
    # An UPDATE is enough if the row is still at the same place.
    unmoved = set(new) if same else set(old).intersection(new).difference(moved)
    removed, added = len(old) - len(unmoved), len(new) - len(unmoved)
    if not old or removed + added > max(len(new), MAX_INCREMENTAL_OPS):
        return sync_ops(window, new, item)
    if not new:
        return []
    start = window[0]
    ops: list[dict[str, Any]] = []
    if removed:
        ops = [
            {"op": "DELETE", "index": start + index}
            for index in range(len(old) - 1, -1, -1)
            if old[index] not in unmoved
        ]
    for index, row in enumerate(new, start):
        if row not in unmoved:
            ops.append({"op": "INSERT", "index": index, "item": item(row)})
        elif row in changed:
            ops.append({"op": "UPDATE", "index": index, "item": item(row)})
    return ops
