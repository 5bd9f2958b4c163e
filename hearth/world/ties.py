"""Relationships between users, cached because each direct message asks for them."""

from collections.abc import Iterable

from hearth.core.commits import Commit
from hearth.core.models.social import Relationship, RelationshipType
from hearth.core.ports.directory import Directory

MOST = 65_536
"""Maximum number of cached relationships."""


class Ties:
    """A cache of relationships. Commits keep it up to date."""

    def __init__(self, directory: Directory) -> None:
        self._directory = directory
        self._known: dict[tuple[int, int], int] = {}
        self._changes = 0

    async def of(self, user_id: int, other_id: int) -> int:
        """Return what `other_id` is to `user_id`: a `RelationshipType`."""
        key = user_id, other_id
        known = self._known.get(key)
        while known is None:
            changes = self._changes
            row = await self._directory.relationship(user_id, other_id)
            if self._changes == changes:
                known = int(RelationshipType.NONE) if row is None else row.type
                if len(self._known) >= MOST:
                    del self._known[next(iter(self._known))]
                self._known[key] = known
            # Otherwise a relationship changed during the read. It may be this one, so read again.
        return known

    async def blocked(self, one: int, other: int) -> bool:
        """Return whether one of two users blocks the other."""
        blocked = RelationshipType.BLOCKED
        return await self.of(one, other) == blocked or await self.of(other, one) == blocked

    async def not_blocking(self, user_id: int, others: Iterable[int]) -> list[int]:
        """Return those of `others` who have not blocked a user."""
        blocked = RelationshipType.BLOCKED
        return [id for id in others if id == user_id or await self.of(id, user_id) != blocked]

    def learn(self, commit: Commit) -> None:
        """Update the cache after a commit."""
        for noun in commit.save:
            if isinstance(noun, Relationship):
                self._changes += 1
                if (noun.user_id, noun.other_id) in self._known:
                    self._known[noun.user_id, noun.other_id] = noun.type
        for noun in commit.delete:
            if isinstance(noun, Relationship):
                self._changes += 1
                self._known.pop((noun.user_id, noun.other_id), None)

    def clear(self) -> None:
        """Forget all relationships, because a commit may have been missed."""
        self._known.clear()
        self._changes += 1
