"""Caches relationships between users, because every direct message checks them."""

from collections.abc import Iterable
from functools import partial

from hearth.core.caches import BoundedDict
from hearth.core.commits import Commit
from hearth.core.users.relationships import Relationship, RelationshipType
from hearth.runtime.caches.fresh_reads import FreshReads
from hearth.runtime.metadata import MetadataStore

MAX_ENTRIES = 65_536
"""Maximum number of cached pairs of users."""


class RelationshipCache:
    """A cache of relationships. Commits keep it up to date."""

    def __init__(self, metadata: MetadataStore) -> None:
        self._metadata = metadata
        self._entries = BoundedDict[tuple[int, int], tuple[int, int]](MAX_ENTRIES)
        """The types in both directions, by `_pair`. Most callers need both."""
        self._reads = FreshReads()

    async def get_type(self, user_id: int, other_id: int) -> int:
        """Return what `other_id` is to `user_id`: a `RelationshipType`."""
        pair = _pair(user_id, other_id)
        types = self._entries.get(pair)
        if types is None:
            query = partial(self._metadata.relationships_between, *pair)
            forward, reverse = await self._reads.read(pair, query)
            types = self._entries[pair] = _type_of(forward), _type_of(reverse)
        return types[pair.index(user_id)]

    def is_cached(self, user_id: int, other_id: int) -> bool:
        """Return whether `get_type` needs no query for two users."""
        return _pair(user_id, other_id) in self._entries

    async def is_blocked(self, user_id: int, other_id: int) -> bool:
        """Return whether one of two users blocks the other."""
        blocked = RelationshipType.BLOCKED
        return (
            await self.get_type(user_id, other_id) == blocked
            or await self.get_type(other_id, user_id) == blocked
        )

    async def not_blocking(self, user_id: int, others: Iterable[int]) -> list[int]:
        """Return those of `others` who have not blocked a user."""
        blocked = RelationshipType.BLOCKED
        return [id for id in others if id == user_id or await self.get_type(id, user_id) != blocked]

    def apply_commit(self, commit: Commit) -> None:
        """Update the cache after a commit."""
        for entity in commit.save:
            if isinstance(entity, Relationship):
                # A broadcast can arrive after a newer local change.
                self._update(entity, entity.type if commit.aggregate_id else None)
        for entity in commit.delete:
            if isinstance(entity, Relationship):
                self._update(entity, None)

    def _update(self, row: Relationship, new_type: int | None) -> None:
        """Change one direction of a cached pair, or evict the pair if its type is unknown."""
        pair = _pair(row.user_id, row.other_id)
        self._reads.invalidate(pair)
        types = self._entries.pop(pair, None)
        if types is None or new_type is None:
            return
        if row.user_id == pair[0]:
            self._entries[pair] = new_type, types[1]
        else:
            self._entries[pair] = types[0], new_type

    def clear(self) -> None:
        """Clear the cache, because a commit may have been missed."""
        self._entries.clear()
        self._reads.invalidate_all()


def _pair(user_id: int, other_id: int) -> tuple[int, int]:
    return (user_id, other_id) if user_id < other_id else (other_id, user_id)


def _type_of(row: Relationship | None) -> int:
    return int(RelationshipType.NONE) if row is None else row.type
