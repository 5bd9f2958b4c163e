"""Detects guild and DM joins that a previous leader stored but never published."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Sequence
from functools import partial

from hearth.core.batches import batched
from hearth.net.gateway.audience import in_shard
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.stale_state import retry_until_available

BATCH_SIZE = 100

PUBLISH_GRACE_S = 0.5
"""How long the leader may take to publish a change that is already in the database."""


class MissedJoinDetector:
    """Sends GUILD_CREATE for a missed guild, and makes sessions re-identify for a missed DM.

    `catch_up` waits until everything published for some users has arrived.
    """

    def __init__(self, gateway: Gateway, catch_up: Callable[[set[int]], Awaitable[None]]) -> None:
        self._gateway, self._catch_up = gateway, catch_up

    def mark_all_unverified(self) -> None:
        """Mark all users as unverified. A fresh set keeps a running `find` from clearing them."""
        self._gateway.hub.unverified.users = {*self._gateway.hub.by_user}

    async def verify(self, user_ids: Sequence[int]) -> None:
        """Run `find`, and confirm the users' DMs. Raises `ApiError`."""
        hub = self._gateway.hub
        await self.find(user_ids)
        await hub.runtime.load_aggregates(
            aggregate_id for i in user_ids for aggregate_id in hub.dms.unconfirmed(i)
        )

    async def find_all(self) -> None:
        """Run `find` for all unverified users, and wait out outages."""
        for user_ids in batched([*self._gateway.hub.unverified.users], BATCH_SIZE):
            await retry_until_available(partial(self.find, user_ids))

    async def find(self, user_ids: Iterable[int]) -> None:
        """Compare unverified users' sessions with the database."""
        runtime, hub = self._gateway.runtime, self._gateway.hub
        unverified = hub.unverified.users
        if not (batch := unverified.intersection(user_ids)):
            return
        for user_id, aggregate_id in await runtime.metadata.memberships(batch, private=False):
            for session in hub.by_user.get(user_id, ()):
                if session.cohort(aggregate_id) is None and in_shard(aggregate_id, session.shard):
                    await hub.add_to_guild(session, aggregate_id)
        if unfollowed := await self._unfollowed_dms(batch):
            await asyncio.sleep(PUBLISH_GRACE_S)
            await self._catch_up(batch)
            for user_id, _ in unfollowed & await self._unfollowed_dms(batch):
                for session in hub.by_user.get(user_id, ()):
                    self._gateway.invalidate(session)
        unverified -= batch

    async def _unfollowed_dms(self, user_ids: set[int]) -> set[tuple[int, int]]:
        """Return the (user, DM) pairs that this worker is not subscribed to."""
        hub = self._gateway.hub
        memberships = await hub.runtime.metadata.memberships(user_ids, private=True)
        followed = hub.dms.users
        return {
            (i, aggregate_id)
            for i, aggregate_id in memberships
            if i in hub.by_user and i not in followed.get(aggregate_id, ())
        }
