"""The process-wide user cache, with one object per user."""

from collections.abc import Iterable, Set

from hearth.core.caches import BoundedDict
from hearth.core.commits import Commit
from hearth.core.guilds.events import GuildMemberUpdate
from hearth.core.users.models import User
from hearth.runtime.metadata import MetadataStore

BATCH_SIZE = 500
"""Batch size for reloading users."""


MIN_SWEEP_SIZE = 200_000
"""A smaller cache is not worth a sweep."""

MAX_RECENT_CHANGES = 10_000


class UserCache:
    """A cache of users. Commits keep it up to date; `loaded` is shared with all snapshots."""

    def __init__(self, metadata: MetadataStore) -> None:
        self._metadata = metadata
        self.loaded: dict[int, User] = {}
        self.version = 0
        """Increases whenever a cached user may have been replaced or evicted."""
        self._unused: set[int] = set()
        """Users that the next sweep evicts, unless they are loaded again before it."""
        self._sweep_size = MIN_SWEEP_SIZE
        self._recent_changes = BoundedDict[int, User](MAX_RECENT_CHANGES)
        """Changed users who are not cached. They override a copy that was already on its way."""

    @property
    def needs_sweep(self) -> bool:
        """Whether the cache has doubled since the last eviction, or has marked users."""
        return bool(self._unused) or len(self.loaded) > self._sweep_size

    def sweep(self, member_ids: Set[int]) -> None:
        """Mark the users who are in no snapshot, or evict those that the last sweep marked.

        The time between two sweeps lets running calls finish with the users that they have loaded.
        """
        marked = self._unused
        self._unused = set() if marked else self.loaded.keys() - member_ids
        for user_id in marked - member_ids:
            self.loaded.pop(user_id, None)
            self.version += 1
        self._sweep_size = max(MIN_SWEEP_SIZE, 2 * len(self.loaded))

    def get(self, user_id: int) -> User | None:
        """Return a cached user."""
        return self.loaded.get(user_id)

    async def load(self, ids: Iterable[int]) -> None:
        """Load any of these users that are not cached yet."""
        if self._unused:
            ids = [*ids]
            self._unused.difference_update(ids)
        missing = {user_id for user_id in ids if user_id not in self.loaded}
        if missing:
            self.add(await self._metadata.users(missing))

    def add(self, users: Iterable[User]) -> None:
        """Cache copies of users. A cached object wins, because commits keep it current."""
        for user in users:
            if user.id not in self.loaded:
                self.loaded[user.id] = self._recent_changes.pop(user.id, user)
            self._unused.discard(user.id)

    def absorb_change(self, user: User) -> bool:
        """Note a changed user, and return True, if nothing in this process shows that user."""
        if user.id in self.loaded:
            return False
        self._recent_changes[user.id] = user
        return True

    def known_ids(self) -> set[int]:
        """Return the users that a missed change would leave stale."""
        return self.loaded.keys() | self._recent_changes.keys()

    def apply_commit(self, commit: Commit) -> None:
        """Update the cache from a commit."""
        for entity in commit.save:
            if not isinstance(entity, User):
                continue
            self._unused.discard(entity.id)
            if (
                commit.changes_user(entity)
                # In a cluster, a guild's announcement of a change can overtake the change.
                or any(type(event) is GuildMemberUpdate for event in commit.events)
            ):
                self._replace(entity)
            elif entity.id not in self.loaded:
                self._replace(self._recent_changes.get(entity.id, entity))

    async def refresh(self, ids: Iterable[int]) -> None:
        """Read users from SQL, which can be ahead of another leader's broadcast."""
        before = {user_id: self.loaded.get(user_id) for user_id in ids}
        self._unused.difference_update(before)
        for user_id in before:
            self._recent_changes.pop(user_id, None)
        for user in await self._metadata.users(before):
            # A commit during the read is newer.
            if self.loaded.get(user.id) is before[user.id] and user != before[user.id]:
                self._replace(self._recent_changes.get(user.id, user))

    def _replace(self, user: User) -> None:
        self._recent_changes.pop(user.id, None)
        self.loaded[user.id] = user
        self.version += 1
