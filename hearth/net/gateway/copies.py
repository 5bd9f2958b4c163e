"""Keeps copies of private channels whose home is in another process, for the sessions here.

If all homes are in this process, nothing is kept: each commit arrives together with its home.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from math import inf

from hearth.core.commits import Commit
from hearth.core.events.voice import VoiceServerUpdate
from hearth.core.models.private import Recipient
from hearth.net.gateway.arrivals import Arrivals
from hearth.net.gateway.audience import Audience
from hearth.net.gateway.pump import Pump
from hearth.net.gateway.session import Session
from hearth.world.home import UNCONFIRMED, Home
from hearth.world.world import World


class Doubts:
    """Users whose sessions may lack a home after a takeover: see `net/workers/lost_joins.py`."""

    def __init__(self) -> None:
        self.users: set[int] = set()
        self.settle: Callable[[Sequence[int]], Awaitable[None]] = lambda user_ids: asyncio.sleep(0)
        """Await this before their sessions leave, and before they get further ones.

        It raises `Refused` if the doubt stays.
        """


class PrivateCopies:
    """The private channels that are followed, and who needs them here."""

    def __init__(
        self,
        world: World,
        pump: Pump,
        audience: Audience,
        of_user: Mapping[int, Sequence[Session]],
        arrivals: Arrivals,
    ) -> None:
        self._world = world
        self._pump = pump
        self._audience = audience
        self._of_user = of_user
        self._arrivals = arrivals
        self.doubts = Doubts()
        self.users: dict[int, set[int]] = {}
        """The users with sessions here, by private channel."""
        self._keys: dict[int, set[int]] = {}
        """The private channels in `users`, by user."""
        self._new: dict[int, list[tuple[Commit, dict[int, list[Session]]]]] = {}
        """The commits of new channels that are loading, each with the sessions at its time."""

    async def follow(self, user_id: int, keys: Sequence[int] | None = None) -> None:
        """Load a user's private channels, and keep the copies up to date.

        `keys` are their IDs if they are known already.
        """
        if self._world.alone:
            return
        if user_id in self.doubts.users:
            await self.doubts.settle([user_id])
        if keys is None:
            keys = await self._world.directory.private_channel_ids(user_id)
        keys = [key for key in keys if self._world.placement.link(key) is not None]
        for key in keys:
            self._add(key, [user_id])
        for arrival in self._arrivals.of(user_id):
            arrival.private = keys
        await self._world.load_homes(keys)

    def keep(self, user_id: int) -> None:
        """Keep the copies for a session that joins. The user's last one may just have ended."""
        for arrival in self._arrivals.of(user_id):
            for key in arrival.private:
                self._add(key, [user_id])

    def unconfirmed(self, user_id: int) -> list[int]:
        """Return a user's private channels that were not compared with the present owner yet."""
        homes = map(self._world.homes.get, self._keys.get(user_id, ()))
        return [each.key for each in homes if each is not None and each.n == UNCONFIRMED]

    def _add(self, key: int, user_ids: Iterable[int]) -> None:
        for user_id in user_ids:
            self.users.setdefault(key, set()).add(user_id)
            self._keys.setdefault(user_id, set()).add(key)

    def forget(self, user_id: int) -> None:
        """Drop the copies that only this user needed, after the user's last session has ended."""
        for key in self._keys.pop(user_id, ()):
            users = self.users.get(key, set[int]())
            users.discard(user_id)
            if not users:
                self.users.pop(key, None)

    def note(self, commit: Commit, moved: set[int]) -> None:
        """Note the users who joined or left a channel. Requests alone may have loaded its copy."""
        here = {i for i in moved if i in self._of_user}
        has_copy = not self._world.alone and commit.home in self._world.homes
        if has_copy or commit.home in self.users:
            self._add(commit.home, here)

    def lost(self, commit: Commit) -> list[Session]:
        """Return the sessions that must identify again, because a copy missed a commit."""
        if commit.home not in self.users or commit.n or commit.save:
            return []
        return [
            session
            for user_id in self.users.pop(commit.home)
            for session in self._of_user.get(user_id, ())
        ]

    def begin(self, commit: Commit) -> bool:
        """Follow a new private channel if one of its members has a session here.

        Return whether the commit waits until the channel is loaded.
        """
        key = commit.home
        if self._world.alone or self._world.placement.link(key) is None:
            return False
        users = {noun.user_id for noun in commit.save if isinstance(noun, Recipient)}
        here = {i for i in users if i in self._of_user or i in self._arrivals}
        if not here and key not in self._new:
            return False
        if key not in self._new:
            self._world.tasks.start(self._begin(key), name="follow")
        self._add(key, here)
        sessions = {i: list(self._of_user.get(i, ())) for i in self.users.get(key, ())}
        self._new.setdefault(key, []).append((commit, sessions))
        return True

    async def _begin(self, key: int) -> None:
        try:
            home = await self._world.home(key)
            self.tell_waiting(home, home.n + 1 if home.snapshot else inf)
        finally:
            self._new.pop(key, None)

    def tell_waiting(self, home: Home, before: float) -> None:
        """Tell the commits before number `before` that waited. The world repeats later ones."""
        for commit, sessions in self._new.pop(home.key, ()):
            for event in commit.tell if commit.n < before else ():
                if event.to == "user":
                    to = sessions.get(event.user_id, ())
                    if isinstance(event, VoiceServerUpdate):
                        to = [each for each in to if each.id == event.session]
                    self._audience.tell_user(event, home, to)
                elif home.snapshot is not None:
                    self._audience.tell_recipients(event, home, home.snapshot)
            self._pump.wake()
