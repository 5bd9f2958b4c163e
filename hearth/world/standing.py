"""Caches the stored facts that sanctions depend on, so that sending a message reads no SQL."""

from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable
from typing import Any, TypeVar

from hearth.core.commits import Noun
from hearth.core.models.accounts import DELETED, SUSPENDED, Account
from hearth.core.models.mail import MailAddress
from hearth.core.models.members import Departure
from hearth.core.models.welcome import Welcome
from hearth.core.ports.directory import Directory

MAX_ENTRIES = 65_536
"""Maximum cached answers of each query."""

T = TypeVar("T")


class Standing:
    """Answers about a user's standing. Only the process that sees every write may cache them."""

    def __init__(self, directory: Directory, *, cached: bool) -> None:
        self._directory = directory
        self._cached = cached
        self._caches: defaultdict[object, dict[object, Any]] = defaultdict(dict)
        """Answers by query, then by arguments."""
        self._version = 0

    async def is_suspended(self, user_id: int) -> bool:
        """Return whether the operator has disabled an account, or the owner of a bot."""
        return await self._read(self._directory.is_suspended, user_id)

    async def departure(self, guild_id: int, user_id: int) -> Departure | None:
        """Return how a user last left a guild."""
        found = await self._read(self._directory.departures, guild_id, (user_id,))
        return found[0] if found else None

    async def has_verified_email(self, user_id: int) -> bool:
        """Return whether a person has confirmed their current email address."""
        address = await self._read(self._directory.mail_address, user_id)
        return address is not None and address.verified_at_ms is not None

    async def onboarding_roles(self, guild_id: int) -> set[int]:
        """Return the roles that members can give themselves."""
        welcome = await self._read(self._directory.welcome, guild_id)
        prompts = welcome.prompts if welcome and welcome.onboarding_enabled else ()
        return {id for prompt in prompts for option in prompt.options for id in option.role_ids}

    def invalidate(self, written: Iterable[Noun]) -> None:
        """Drop the answers that a write may have changed. The rest outlast a database outage."""
        caches, directory = self._caches, self._directory
        for noun in written:
            match noun:
                case Account():  # The account's bots change with it.
                    query, now = directory.is_suspended, noun.disabled == SUSPENDED
                    caches[query] = {key: was for key, was in caches[query].items() if was == now}
                    if noun.disabled == DELETED:  # Its departures go with it.
                        caches[directory.departures].clear()
                case Departure():
                    caches[directory.departures].pop((noun.guild_id, (noun.user_id,)), None)
                case MailAddress():
                    caches[directory.mail_address].pop((noun.user_id,), None)
                case Welcome():
                    caches[directory.welcome].pop((noun.guild_id,), None)
                case _:
                    continue
            self._version += 1

    async def _read(self, query: Callable[..., Awaitable[T]], *args: object) -> T:
        if args in (cache := self._caches[query]):
            return cache[args]
        version = self._version
        answer = await query(*args)
        if self._cached and version == self._version:  # After a write, it may be stale.
            if len(cache) >= MAX_ENTRIES:
                del cache[next(iter(cache))]
            cache[args] = answer
        return answer
