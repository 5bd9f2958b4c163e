"""The member list of a guild's channel: its rows, and the changes between two versions.

There is no input or output here. For each group, a list has a header and then the group's members,
sorted by name. The groups are the hoisted roles from the highest down with their online members,
then "online" for other online members, then "offline". Each member who sees the channel is in the
list once. Channels with the same members share a list. `docs/events.md` describes
GUILD_MEMBER_LIST_UPDATE.
"""

from bisect import bisect_left
from collections.abc import Callable, Collection, Iterable, Sequence
from collections.abc import Set as AbstractSet
from typing import Any

from msgspec import Struct

from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import Member
from hearth.core.models.users import User
from hearth.core.permissions import P, rank

MOST_OFFLINE = 1000
"""Lists of larger guilds leave out offline members."""

MANY = 8
"""If a window has more changes than this, and more than rows, it is sent as a whole."""

Key = tuple[int, str, int]
"""The position of a member: the group's number, the lowercase name, and the user ID."""

Row = int | str
"""A member's user ID, or the group's ID for a header."""

Window = tuple[int, int]
"""The first and the last of some rows, counted from 0."""


class Order(Struct, frozen=True):
    """The groups of a guild's lists in order, and the number of each hoisted role."""

    groups: tuple[str, ...]
    places: dict[int, int]
    with_offline: bool
    known: dict[tuple[int, ...], int] = {}
    """The groups of online members by their roles, filled as needed."""

    def key(self, member: Member, user: User, *, online: bool) -> Key | None:
        """Return a member's position, or None if the member is offline in a large guild."""
        if online:
            place = self.known.get(member.roles, -1)
            if place < 0:
                places = self.places
                place = min((places[i] for i in member.roles if i in places), default=len(places))
                self.known[member.roles] = place
        elif self.with_offline:
            place = len(self.groups) - 1
        else:
            return None
        name = member.nick or user.global_name or user.username
        return place, name.casefold(), member.user_id


def order_of(snapshot: Snapshot) -> Order:
    """Return the groups of a guild's lists."""
    guild_id = snapshot.the_guild.id
    hoisted = [role for role in snapshot.roles.values() if role.hoist and role.id != guild_id]
    hoisted.sort(key=rank, reverse=True)
    return Order(
        (*(str(role.id) for role in hoisted), "online", "offline"),
        {role.id: place for place, role in enumerate(hoisted)},
        len(snapshot.members) <= MOST_OFFLINE,
    )


_SIGHT = int(P.VIEW_CHANNEL | P.ADMINISTRATOR)


def signature(snapshot: Snapshot) -> tuple[Any, ...]:
    """Return a value that changes if the order or the members of lists may change."""
    return (
        snapshot.the_guild.owner_id,
        len(snapshot.members) <= MOST_OFFLINE,
        tuple(
            (role.id, role.permissions & _SIGHT, rank(role) if role.hoist else None)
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

    def __init__(self, order: Order, keys: Iterable[Key]) -> None:
        self._groups = order.groups
        self._keys = [*keys]
        self._counts = [0] * len(order.groups)
        for key in self._keys:
            self._counts[key[0]] += 1

    def __contains__(self, key: Key | None) -> bool:
        if key is None:
            return False
        at = bisect_left(self._keys, key)
        return at < len(self._keys) and self._keys[at] == key

    def __len__(self) -> int:
        """Return the number of rows."""
        return len(self._keys) + sum(1 for count in self._counts if count)

    def add(self, key: Key) -> None:
        """Add a member who is not in the list."""
        self._keys.insert(bisect_left(self._keys, key), key)
        self._counts[key[0]] += 1

    def remove(self, key: Key) -> None:
        """Remove a member who is in the list."""
        del self._keys[bisect_left(self._keys, key)]
        self._counts[key[0]] -= 1

    def groups(self) -> list[tuple[str, int]]:
        """Return the groups that have members, in order, with their sizes."""
        pairs = zip(self._groups, self._counts, strict=True)
        return [(group, count) for group, count in pairs if count]

    def rows(self, window: Window) -> list[Row]:
        """Return the existing rows of a window."""
        start, end = window
        found: list[Row] = []
        row = at = 0
        for group, count in self.groups():
            if row > end:
                break
            if row >= start:
                found.append(group)
            first = at + max(start - row - 1, 0)
            last = at + min(end - row, count)
            found += [key[2] for key in self._keys[first:last]]
            row += count + 1
            at += count
        return found


def merge(windows: Iterable[Window]) -> tuple[Window, ...]:
    """Return the same rows as few ascending windows that do not touch."""
    merged: list[Window] = []
    for start, end in sorted(windows):
        if merged and start <= merged[-1][1] + 1:
            merged[-1] = merged[-1][0], max(merged[-1][1], end)
        else:
            merged.append((start, end))
    return tuple(merged)


def without(windows: Iterable[Window], others: Sequence[Window]) -> list[Window]:
    """Return the merged windows without the rows of other merged windows."""
    left: list[Window] = []
    for start, end in windows:
        at = start
        for low, high in others:
            if low > end:
                break
            if high < at:
                continue
            if low > at:
                left.append((at, low - 1))
            at = high + 1
        if at <= end:
            left.append((at, end))
    return left


Item = Callable[[Row], Any]
"""A function that returns a row as JSON."""


def sync(window: Window, rows: Sequence[Row], item: Item) -> list[dict[str, Any]]:
    """Return the operations that send a whole window, or none if the list has no such rows."""
    if not rows:
        return []
    return [{"op": "SYNC", "range": window, "items": [item(row) for row in rows]}]


def changes(
    window: Window,
    old: Sequence[Row],
    new: Sequence[Row],
    moved: Collection[int],
    changed: AbstractSet[int],
    item: Item,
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
    kept = set(new) if same else set(old).intersection(new).difference(moved)
    away, come = len(old) - len(kept), len(new) - len(kept)
    if not old or away + come > max(len(new), MANY):
        return sync(window, new, item)
    if not new:
        return []
    start = window[0]
    made: list[dict[str, Any]] = []
    if away:
        made = [
            {"op": "DELETE", "index": start + at}
            for at in range(len(old) - 1, -1, -1)
            if old[at] not in kept
        ]
    for at, row in enumerate(new, start):
        if row not in kept:
            made.append({"op": "INSERT", "index": at, "item": item(row)})
        elif row in changed:
            made.append({"op": "UPDATE", "index": at, "item": item(row)})
    return made
