"""Caches the stored facts that sanctions depend on, so that sending a message reads no SQL."""

from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable
from typing import Any, TypeVar

from hearth.core.caches import BoundedDict
from hearth.core.cluster.invalidations import StandingChange
from hearth.core.commits import Commit
from hearth.core.community.models import WelcomeSettings
from hearth.core.guilds.members import Departure
from hearth.core.notifications.email.models import EmailAddress
from hearth.core.users.auth.models import DELETED, SUSPENDED, Account
from hearth.runtime.metadata import MetadataStore
from hearth.runtime.partitions import LedPartitions

MAX_ENTRIES = 65_536
"""Maximum cached results per query."""

T = TypeVar("T")


def standing_changes(written: Iterable[object]) -> list[StandingChange]:
    """Return what other leaders must learn about a write."""
    return [
        StandingChange(entity.user_id, entity.disabled if isinstance(entity, Account) else None)
        for entity in written
        if isinstance(entity, Account | EmailAddress)
    ]


class SanctionCache:
    """Queries about a user's standing, cached only in processes that learn of every write.

    All leaders learn of changes to accounts. Only a guild's leader sees changes to that guild.
    """

    def __init__(self, metadata: MetadataStore, partitions: LedPartitions, *, cached: bool) -> None:
        self._metadata = metadata
        self._cached = cached
        self._leads = partitions.leads
        partitions.released.append(lambda _: self._drop_foreign_guilds())
        self._caches = defaultdict[object, BoundedDict[Any, Any]](lambda: BoundedDict(MAX_ENTRIES))
        """Results by query, then by arguments."""
        self._version = 0

    async def is_suspended(self, user_id: int) -> bool:
        """Return whether the operator has disabled an account, or the owner of a bot."""
        return await self._read(self._metadata.is_suspended, user_id)

    async def departure(self, guild_id: int, user_id: int) -> Departure | None:
        """Return how a user last left a guild."""
        departures = await self._read_guild(self._metadata.list_departures, guild_id, (user_id,))
        return departures[0] if departures else None

    async def has_verified_email(self, user_id: int) -> bool:
        """Return whether a user has confirmed their current email address."""
        address = await self._read(self._metadata.get_email_address, user_id)
        return address is not None and address.verified_at_ms is not None

    async def onboarding_roles(self, guild_id: int) -> set[int]:
        """Return the roles that members can give themselves."""
        welcome = await self._read_guild(self._metadata.welcome_settings, guild_id)
        prompts = welcome.prompts if welcome and welcome.onboarding_enabled else ()
        return {id for prompt in prompts for option in prompt.options for id in option.role_ids}

    def invalidate(self, written: Iterable[object]) -> None:
        """Invalidate only what a write may have changed. The rest outlasts a database outage."""
        caches, metadata = self._caches, self._metadata
        for entity in written:
            match entity:
                case Account() | StandingChange(disabled=int()):  # Its bots change with it.
                    cache, now = caches[metadata.is_suspended], entity.disabled == SUSPENDED
                    for args in [args for args, was in cache.items() if was != now]:
                        del cache[args]
                    if entity.disabled == DELETED:  # Its departures go with it.
                        caches[metadata.list_departures].clear()
                case Departure():
                    caches[metadata.list_departures].pop((entity.guild_id, (entity.user_id,)), None)
                case EmailAddress() | StandingChange():
                    caches[metadata.get_email_address].pop((entity.user_id,), None)
                case WelcomeSettings():
                    caches[metadata.welcome_settings].pop((entity.guild_id,), None)
                case _:
                    continue
            self._version += 1

    def apply_commit(self, commit: Commit) -> None:
        """Apply the invalidations that another leader has broadcast."""
        if not commit.aggregate_id:
            self.invalidate(commit.save)

    def clear(self) -> None:
        """Clear the cache, because a broadcast may have been missed."""
        self._caches.clear()
        self._version += 1

    def _drop_foreign_guilds(self) -> None:
        for query in (self._metadata.list_departures, self._metadata.welcome_settings):
            cache = self._caches[query]
            for args in [args for args in cache if not self._leads(args[0])]:
                del cache[args]
        self._version += 1

    def _read_guild(
        self, query: Callable[..., Awaitable[T]], guild_id: int, *args: object
    ) -> Awaitable[T]:
        if self._leads(guild_id):
            return self._read(query, guild_id, *args)
        return query(guild_id, *args)

    async def _read(self, query: Callable[..., Awaitable[T]], *args: object) -> T:
        if args in (cache := self._caches[query]):
            return cache[args]
        version = self._version
        result = await query(*args)
        if self._cached and version == self._version:  # After a write, it may be stale.
            cache[args] = result
        return result
