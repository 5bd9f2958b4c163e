"""A guild's members in little memory, and the scans that keep them so.

Most members are offline, and differ only in their ID and the time at which they joined. In a
`MemberTable`, each of them takes 24 bytes instead of 200. Snapshots that don't come from SQL have a
plain dict, so the functions here accept both.
"""

from array import array
from bisect import bisect_left, bisect_right
from collections.abc import (
    Callable,
    Collection,
    Iterable,
    Iterator,
    KeysView,
    Mapping,
    MutableMapping,
    ValuesView,
)
from heapq import nsmallest
from itertools import chain, compress, islice
from typing import Any, Protocol

from msgspec.structs import replace

from hearth.core.guilds.members import Member

_SEARCH_COST = 16
"""A binary search takes about as long as a scan of this many IDs."""


class MemberTraits(Protocol):
    """The fields that a scan can read without unpacking a member."""

    @property
    def nick(self) -> str | None: ...

    @property
    def roles(self) -> tuple[int, ...]: ...

    @property
    def holds(self) -> int: ...

    @property
    def guest_channel_id(self) -> int | None: ...


class MemberTable(MutableMapping[int, Member]):
    """Members by user ID, in the order of a dict. A lookup unpacks a member until `prune`."""

    __slots__ = ("_added", "_ids", "_joined_ms", "_removed", "_templates", "_unpacked")

    def __init__(self) -> None:
        self._ids = array("q")
        self._joined_ms = array("q")
        self._templates: list[Member | None] = []
        """For each ID, the member or one who is otherwise equal. None if the member has left."""
        self._removed = 0
        self._added: dict[int, Member] = {}
        """Those who joined later. Inserting them into the arrays would be slow."""
        self._unpacked: dict[int, Member] = {}

    def pack(self, user_id: int, joined_at_ms: int, template: Member) -> None:
        """Add a member whose other fields are those of `template`. Call this only while loading."""
        if self._ids and user_id <= self._ids[-1]:
            self[user_id] = replace(template, user_id=user_id, joined_at_ms=joined_at_ms)
            return
        self._ids.append(user_id)
        self._joined_ms.append(joined_at_ms)
        self._templates.append(template)

    def peek(self, user_id: int) -> Member | None:
        """Like `get`, but leave the member packed."""
        if member := self._unpacked.get(user_id):
            return member
        index = self._find(user_id)
        if index is None:
            return self._added.get(user_id)
        return _unpack(user_id, self._joined_ms[index], self._templates[index])

    def prune(self, kept_ids: Collection[int]) -> None:
        """Free all other unpacked members, if they are the majority."""
        if len(self._unpacked) > 2 * len(kept_ids):
            self._unpacked = {i: member for i, member in self._unpacked.items() if i in kept_ids}

    def copy(self) -> "MemberTable":
        """Return a table that later changes don't affect."""
        other = MemberTable()
        other._ids = self._ids
        other._joined_ms = self._joined_ms
        other._templates = self._templates.copy()
        other._removed = self._removed
        other._added = self._added.copy()
        return other

    def traits(self) -> Iterator[tuple[int, MemberTraits]]:
        """Return each user ID with the member's traits."""
        templates = chain(filter(None, self._templates), self._added.values())
        return zip(self, templates, strict=True)

    def ids_after(self, after: int, limit: int) -> list[int]:
        """Return the lowest user IDs above `after`."""
        indexes = range(bisect_right(self._ids, after), len(self._ids))
        packed = islice((self._ids[i] for i in indexes if self._templates[i]), limit)
        return nsmallest(limit, chain(packed, filter(after.__lt__, self._added)))

    def join_times(self) -> Iterator[int]:
        """Return the time at which each member joined."""
        added = (member.joined_at_ms for member in self._added.values())
        return chain(compress(self._joined_ms, self._templates), added)

    def unpack_all(self, order: Callable[[Any], Iterator[Any]] = iter) -> Iterator[Member]:
        """Return all members without keeping them. `order` is `iter` or `reversed`."""
        packed = map(_unpack, order(self._ids), order(self._joined_ms), order(self._templates))
        parts = filter(None, packed), order(self._added.values())
        return chain.from_iterable(order(parts))

    def get(self, key: int, default: Any = None) -> Any:
        if member := self._unpacked.get(key):
            return member
        member = self.peek(key)
        if member is None:
            return default
        self._unpacked[member.user_id] = member
        return member

    def keys(self) -> KeysView[int]:
        return _Keys(self)

    def values(self) -> "MemberValues":
        return MemberValues(self)

    def items(self) -> Any:
        return dict(zip(self, self.unpack_all(), strict=True)).items()

    def __getitem__(self, user_id: int) -> Member:
        member = self._unpacked.get(user_id) or self.get(user_id)
        if member is None:
            raise KeyError(user_id)
        return member

    def __setitem__(self, user_id: int, member: Member) -> None:
        self._unpacked.pop(user_id, None)
        index = self._find(user_id)
        if index is None:
            self._added[user_id] = member
        else:
            self._templates[index] = member
            if self._joined_ms[index] != member.joined_at_ms:
                self._joined_ms = self._joined_ms[:]  # Copies of the table share the array.
                self._joined_ms[index] = member.joined_at_ms

    def __delitem__(self, user_id: int) -> None:
        self._unpacked.pop(user_id, None)
        index = self._find(user_id)
        if index is None:
            del self._added[user_id]
        else:
            self._templates[index] = None
            self._removed += 1

    def __contains__(self, user_id: object) -> bool:
        if user_id in self._unpacked or user_id in self._added:
            return True
        return self._find(user_id) is not None

    def __iter__(self) -> Iterator[int]:
        return chain(compress(self._ids, self._templates), self._added)

    def __len__(self) -> int:
        return len(self._ids) - self._removed + len(self._added)

    def __eq__(self, other: object) -> bool:
        is_unchanged_copy = (
            isinstance(other, MemberTable)
            and other._ids is self._ids
            and other._templates == self._templates
            and other._added == self._added
        )
        return is_unchanged_copy or super().__eq__(other)

    def _find(self, user_id: object) -> int | None:
        """Return the index of a packed member."""
        if not isinstance(user_id, int):
            return None
        ids = self._ids
        index = bisect_left(ids, user_id)
        if index < len(ids) and ids[index] == user_id and self._templates[index]:
            return index
        return None


def _unpack(user_id: int, joined_at_ms: int, template: Member | None) -> Member | None:
    if template is None or template.user_id == user_id:
        return template
    return replace(template, user_id=user_id, joined_at_ms=joined_at_ms)


class _Keys(KeysView[int]):
    """User IDs whose intersection walks the cheaper side, as that of a dict's keys does."""

    __slots__ = ()
    _mapping: MemberTable

    def __iter__(self) -> Iterator[int]:
        return iter(self._mapping)

    def __and__(self, other: Iterable[Any]) -> set[int]:
        if isinstance(other, set) and len(other) * _SEARCH_COST > len(self):
            return other.intersection(self._mapping)
        return {*filter(self._mapping.__contains__, other)}

    __rand__ = __and__


class MemberValues(ValuesView[Member]):
    """The members of a table. Like a list of them, it can be reversed and compared."""

    __slots__ = ()
    _mapping: MemberTable

    def __iter__(self) -> Iterator[Member]:
        return self._mapping.unpack_all()

    def __reversed__(self) -> Iterator[Member]:
        return self._mapping.unpack_all(reversed)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, MemberValues) and self._mapping == other._mapping


def copy_members(members: Mapping[int, Member]) -> list[Member] | MemberValues:
    """Return the current members, for a scan that awaits or for a later comparison."""
    if isinstance(members, MemberTable):
        return members.copy().values()
    return [*members.values()]


def scan_traits(members: Mapping[int, Member]) -> Iterator[tuple[int, MemberTraits]]:
    """Return the current members' IDs and traits, which is much faster than unpacking them."""
    if isinstance(members, MemberTable):
        return members.copy().traits()
    return zip([*members], [*members.values()], strict=True)


def page_member_ids(members: Mapping[int, Member], after: int, limit: int) -> list[int]:
    """Return the lowest user IDs above `after`."""
    if isinstance(members, MemberTable):
        return members.ids_after(after, limit)
    return nsmallest(limit, filter(after.__lt__, members))


def scan_join_times(members: Mapping[int, Member]) -> Iterator[int]:
    """Return the time at which each member joined, without unpacking them."""
    if isinstance(members, MemberTable):
        return members.join_times()
    return (member.joined_at_ms for member in members.values())


def with_role_or_nick(members: Mapping[int, Member]) -> Iterator[Member]:
    """Return the current members who have a role or a nickname, unpacked one at a time."""
    copy = members.copy() if isinstance(members, MemberTable) else dict(members)
    user_ids = (id for id, traits in scan_traits(copy) if traits.roles or traits.nick)
    return filter(None, (peek_member(copy, id) for id in user_ids))


def find_guests(members: Mapping[int, Member]) -> dict[int, Member]:
    """Return the members who are guests."""
    return {id: members[id] for id, traits in scan_traits(members) if traits.guest_channel_id}


def peek_member(members: Mapping[int, Member], user_id: int) -> Member | None:
    """Return a member who is unlikely to be needed again."""
    if isinstance(members, MemberTable):
        return members.peek(user_id)
    return members.get(user_id)
