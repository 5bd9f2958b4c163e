"""Caches relationships between users, because every direct message checks them."""

from collections.abc import Iterable
from functools import partial

from hearth.core.caches import BoundedDict
from hearth.core.commits import Commit
from hearth.core.users.relationships import Relationship, RelationshipType
from hearth.runtime.caches.fresh_reads import FreshReads
from hearth.runtime.metadata import MetadataStore

MAX_ENTRIES = 65_536
"""Maximum number of cached relationships."""


class RelationshipCache:
    """A cache of relationships. Commits keep it up to date."""

    def __init__(self, metadata: MetadataStore) -> None:
        self._metadata = metadata
        self._entries = BoundedDict[tuple[int, int], int](MAX_ENTRIES)
        self._reads = FreshReads()

    async def get_type(self, user_id: int, other_id: int) -> int:
        """Return what `other_id` is to `user_id`: a `RelationshipType`."""
        key = user_id, other_id
        cached = self._entries.get(key)
        if cached is None:
            row = await self._reads.read(key, partial(self._metadata.relationship, *key))
            cached = int(RelationshipType.NONE) if row is None else row.type
            self._entries[key] = cached
        return cached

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
                key = entity.user_id, entity.other_id
                self._reads.invalidate(key)
                if not commit.aggregate_id:  # A broadcast can arrive after a newer local change.
                    self._entries.pop(key, None)
                elif key in self._entries:
                    self._entries[key] = entity.type
        for entity in commit.delete:
            if isinstance(entity, Relationship):
                self._reads.invalidate((entity.user_id, entity.other_id))
                self._entries.pop((entity.user_id, entity.other_id), None)

    def clear(self) -> None:
        """Clear the cache, because a commit may have been missed."""
        self._entries.clear()
        self._reads.invalidate_all()
