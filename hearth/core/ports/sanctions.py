"""Reads of sanctions that no snapshot holds: a part of the `Directory` port."""

from collections.abc import Iterable
from typing import Protocol

from hearth.core.models.invites import Invite
from hearth.core.models.members import Departure


class Sanctions(Protocol):
    """Former members, suspended accounts, and what they left behind."""

    async def departures(self, guild_id: int, user_ids: Iterable[int]) -> list[Departure]:
        """Return how these users last left a guild, if they ever did."""
        ...

    async def is_suspended(self, user_id: int) -> bool:
        """Return whether the operator has disabled an account, or the owner of a bot."""
        ...

    async def invites_by(self, user_id: int) -> list[Invite]:
        """Return the invites that a user created, in all guilds."""
        ...
