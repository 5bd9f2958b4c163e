"""Finds the homes that users have joined, if a former owner stored that but told nobody."""

import asyncio
from collections.abc import Iterable, Sequence

from hearth.net.gateway.audience import in_shard
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.door import Line

ARRIVE_S = 0.5
"""Time in which the owner publishes a change that the database has already."""


class LostJoins:
    """Sessions get a lost guild by GUILD_CREATE, and identify again for a lost private channel."""

    def __init__(self, gateway: Gateway, line: Line) -> None:
        self._gateway, self._line = gateway, line

    def doubt(self) -> None:
        """Doubt all users. The set is a new one, so that a running `find` settles none of them."""
        self._gateway.hub.doubts.users = {*self._gateway.hub.of_user}

    async def settle(self, user_ids: Sequence[int]) -> None:
        """Run `find`, and confirm the users' private channels. Raises `Refused`."""
        hub = self._gateway.hub
        await self.find(user_ids)
        await hub.world.load_homes(key for i in user_ids for key in hub.copies.unconfirmed(i))

    async def find(self, user_ids: Iterable[int]) -> None:
        """Compare the sessions of doubted users with the database."""
        world, hub = self._gateway.world, self._gateway.hub
        doubted = hub.doubts.users
        if not (some := doubted.intersection(user_ids)):
            return
        for user_id, key in await world.directory.memberships(some, private=False):
            for session in hub.of_user.get(user_id, ()):
                if session.cohort(key) is None and in_shard(key, session.shard):
                    await hub.welcome(session, key)
        if found := await self._unknown(some):
            await asyncio.sleep(ARRIVE_S)
            await self._line.follow_again([], is_urgent=True)  # Its answer follows all commits.
            for user_id, _ in found & await self._unknown(some):
                for session in hub.of_user.get(user_id, ()):
                    self._gateway.invalidate(session)
        doubted -= some

    async def _unknown(self, user_ids: set[int]) -> set[tuple[int, int]]:
        """Return each user with each private channel that this worker does not follow for them."""
        hub = self._gateway.hub
        found = await hub.world.directory.memberships(user_ids, private=True)
        followed = hub.copies.users
        return {(i, key) for i, key in found if i in hub.of_user and i not in followed.get(key, ())}
