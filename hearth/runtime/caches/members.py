"""The rendered members of one guild, so that logins and searches do little work per member."""

from collections.abc import Callable, Iterable, Iterator
from itertools import count, filterfalse, islice

import msgspec
from msgspec import Raw, Struct

from hearth.core.guilds.member_search import fold_names
from hearth.core.guilds.member_table import scan_traits
from hearth.core.guilds.members import Member, member_object
from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.partial import find_bots
from hearth.core.users.models import User
from hearth.core.voice.guests import name_shapes
from hearth.runtime.caches.users import UserCache
from hearth.util.batches import YIELD_BATCH_SIZE

_MAX_PRUNED_MEMBERS = 1000
"""Up to this many members take only a few milliseconds to render again."""


class _MemberJson(Struct, frozen=True, gc=False):
    """A member's cached JSON, with the objects it was rendered from."""

    member: Member
    user: User
    json: Raw


class MemberChunk(Struct, gc=False):
    """The cached JSON of consecutive members by user ID, with the objects it was rendered from."""

    members: list[Member | None]
    users: list[User | None]
    json: dict[int, Raw]
    array: bytes | None = None
    """The result of `to_array`, kept until the cache is pruned."""

    def to_array(self) -> bytes:
        """Return the members as one JSON array."""
        if self.array is None:
            self.array = msgspec.json.encode([*self.json.values()])
        return self.array


class _NameChunk(Struct, gc=False):
    """The folded names of consecutive members, with the objects they were made from."""

    users: list[User | None]
    nicks: list[str | None]
    names: list[str]
    shapes: str | None = None


class _Derived(Struct, gc=False):
    """Results that hold for one snapshot. Any commit that changes a member replaces it."""

    snapshot: Snapshot
    bots: set[int] | None = None
    sorted_ids: list[int] | None = None
    validated: dict[int, tuple[int, list[int]]] = {}
    """By chunk: the user cache's version and the user IDs at its last validation."""


class MemberCache:
    """Caches the JSON of members and of member chunks. Never change a result.

    A change of the guild or of any user makes each chunk compare its members again. Only those that
    differ are encoded again.
    """

    __slots__ = ("_chunks", "_derived", "_get_user", "_json", "_names", "_users")

    def __init__(self, users: UserCache, get_user: Callable[[int], User]) -> None:
        self._users = users
        self._get_user = get_user
        self._json: dict[int, _MemberJson] = {}
        self._chunks: dict[int, MemberChunk] = {}
        self._names: dict[int, _NameChunk] = {}
        self._derived: _Derived | None = None

    def json(self, member: Member) -> Raw:
        """Return a member's JSON."""
        user = self._get_user(member.user_id)
        cached = self._json.get(member.user_id)
        if cached is not None and cached.member == member and cached.user is user:
            return cached.json
        rendered = Raw(msgspec.json.encode(member_object(member, user)))
        self._json[member.user_id] = _MemberJson(member, user, rendered)
        return rendered

    def bots(self, snapshot: Snapshot) -> set[int]:
        """Return the members that are bots."""
        derived = self._derive(snapshot)
        if derived.bots is None:
            derived.bots = find_bots(snapshot)
        return derived.bots

    def sorted_ids(self, snapshot: Snapshot) -> list[int]:
        """Return the user IDs of all members but guests in ascending order."""
        derived = self._derive(snapshot)
        if derived.sorted_ids is None:
            derived.sorted_ids = sorted(filterfalse(snapshot.guests.__contains__, snapshot.members))
        return derived.sorted_ids

    def chunk(self, snapshot: Snapshot, index: int, user_ids: list[int]) -> MemberChunk:
        """Return a rendered chunk of the member list, without non-members."""
        validated, key = self._derive(snapshot).validated, (self._users.version, user_ids)
        if validated.get(index) == key:
            return self._chunks[index]
        members = [*map(snapshot.members.get, user_ids)]
        users = [*map(self._users.loaded.get, user_ids)]
        cached = self._chunks.get(index)
        if cached is None or cached.members != members or cached.users != users:
            json = {member.user_id: self.json(member) for member in members if member}
            cached = self._chunks[index] = MemberChunk(members, users, json)
        if all(users):
            validated[index] = key
        else:  # Loading a missing user doesn't change the version.
            validated.pop(index, None)
        return cached

    def folded_names(self, snapshot: Snapshot) -> Iterator[Iterator[tuple[int, str]]]:
        """Yield each member's ID and folded names, in chunks between which the caller may await."""
        for user_ids, chunk in self._name_chunks(snapshot):
            yield zip(user_ids, chunk.names, strict=True)

    def name_shapes(self, snapshot: Snapshot) -> Iterator[str]:
        """Yield the shapes of all names but guests' in chunks, each between two line breaks."""
        for _, chunk in self._name_chunks(snapshot):
            if chunk.shapes is None:
                pairs = zip(chunk.users, chunk.names, strict=True)
                names = "".join(names for user, names in pairs if not (user and user.guest))
                chunk.shapes = name_shapes(names) + "\n"
            yield chunk.shapes

    def _name_chunks(self, snapshot: Snapshot) -> Iterator[tuple[Iterable[int], _NameChunk]]:
        remaining = scan_traits(snapshot.members)
        for index in count():
            batch = dict(islice(remaining, YIELD_BATCH_SIZE))
            if not batch:
                return
            users = [*map(self._users.loaded.get, batch)]
            nicks = [traits.nick for traits in batch.values()]
            cached = self._names.get(index)
            if cached is None or cached.users != users or cached.nicks != nicks:
                names = [
                    fold_names(user.username, user.global_name, nick)
                    for user, nick in zip(map(self._get_user, batch), nicks, strict=True)
                ]
                cached = self._names[index] = _NameChunk(users, nicks, names)
            yield batch, cached

    def prune(self) -> None:
        """Free everything that is cheap to rebuild."""
        self._names.clear()
        derived, self._derived = self._derived, None
        if derived and derived.bots is not None:  # They are few, but finding them reads all users.
            self._derived = _Derived(derived.snapshot, derived.bots)
        if not self._chunks and len(self._json) <= _MAX_PRUNED_MEMBERS:
            self._json.clear()
        for chunk in self._chunks.values():
            chunk.array = None

    def _derive(self, snapshot: Snapshot) -> _Derived:
        if snapshot.is_partial:  # Its members also come and go between commits.
            self._derived = None
            return _Derived(snapshot)
        if self._derived is None or self._derived.snapshot is not snapshot:
            self._derived = _Derived(snapshot)
        return self._derived
