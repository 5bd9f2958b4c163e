"""The process-wide user cache, with one object per user."""

from collections.abc import Iterable

from hearth.core.commits import Commit
from hearth.core.ports.metadata import MetadataStore
from hearth.core.users.models import User

BATCH_SIZE = 500
"""Batch size for reloading users."""


class UserCache:
    """A cache of users. Commits keep it up to date; `loaded` is shared with all snapshots."""

    def __init__(self, metadata: MetadataStore) -> None:
        self._metadata = metadata
        self.loaded: dict[int, User] = {}

    def get(self, user_id: int) -> User | None:
        """Return a cached user."""
        return self.loaded.get(user_id)

    async def load(self, ids: Iterable[int]) -> None:
        """Load any of these users that are not cached yet."""
        missing = {user_id for user_id in ids if user_id not in self.loaded}
        if missing:
            for user in await self._metadata.users(missing):
                self.loaded.setdefault(user.id, user)

    def apply_commit(self, commit: Commit) -> None:
        """Update the cache from a commit."""
        for entity in commit.save:
            if isinstance(entity, User):
                self.loaded[entity.id] = entity

    async def reload(self) -> None:
        """Reload all cached users, because a commit may have been missed."""
        ids = [*self.loaded]
        for start in range(0, len(ids), BATCH_SIZE):
            before = {user_id: self.loaded[user_id] for user_id in ids[start : start + BATCH_SIZE]}
            for user in await self._metadata.users(before):
                # A commit during the read is newer.
                if self.loaded[user.id] is before[user.id] and user != before[user.id]:
                    self.loaded[user.id] = user
