"""Users in memory: one object per user for the whole process."""

from collections.abc import Iterable

from hearth.core.commits import Commit
from hearth.core.models.users import User
from hearth.core.ports.directory import Directory

PORTION = 500
"""Users that are read again at once."""


class Users:
    """A cache of users. Commits keep it up to date; `loaded` is shared with all snapshots."""

    def __init__(self, directory: Directory) -> None:
        self._directory = directory
        self.loaded: dict[int, User] = {}

    def get(self, user_id: int) -> User | None:
        """Return a user that was loaded before."""
        return self.loaded.get(user_id)

    async def load(self, ids: Iterable[int]) -> None:
        """Read the users among `ids` that are not in memory yet."""
        missing = {user_id for user_id in ids if user_id not in self.loaded}
        if missing:
            for user in await self._directory.users(missing):
                self.loaded.setdefault(user.id, user)

    def learn(self, commit: Commit) -> None:
        """Keep the users that a commit saves."""
        for noun in commit.save:
            if isinstance(noun, User):
                self.loaded[noun.id] = noun

    async def read_again(self) -> None:
        """Read all users in memory again, because a commit may have been missed."""
        ids = [*self.loaded]
        for start in range(0, len(ids), PORTION):
            before = {each: self.loaded[each] for each in ids[start : start + PORTION]}
            for user in await self._directory.users(before):
                # A commit during the read is newer.
                if self.loaded[user.id] is before[user.id] and user != before[user.id]:
                    self.loaded[user.id] = user
