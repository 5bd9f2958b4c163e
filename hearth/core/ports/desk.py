"""Reads of what moderators keep of people: a part of the `Directory` port."""

from collections.abc import Iterable
from typing import Protocol

from hearth.core.models.desk import Arrival, FormerName, ModeratorNote


class Desk(Protocol):
    """Invites, former names, flags, notes and the last visits of people."""

    async def arrival(self, guild_id: int, user_id: int) -> Arrival | None:
        """Return the invite with which a person last joined a guild."""
        ...

    async def arrivals_of(self, user_id: int) -> list[Arrival]:
        """Return the invites with which a person joined guilds."""
        ...

    async def former_names(self, user_id: int, guild_id: int | None = None) -> list[FormerName]:
        """Return a person's former names in one guild or in all, the latest first."""
        ...

    async def formerly_named(self, guild_id: int, folded: str) -> set[int]:
        """Return the people of a guild with a former name that contains `folded`."""
        ...

    async def former_names_like(
        self, guild_id: int, user_ids: Iterable[int], folded: str
    ) -> dict[int, str]:
        """Return for these people the latest former name that contains `folded`."""
        ...

    async def flagged(self, guild_id: int) -> set[int]:
        """Return the people whom the moderators of a guild have flagged."""
        ...

    async def moderator_notes(self, guild_id: int, user_id: int) -> list[ModeratorNote]:
        """Return the notes about a person, the newest first."""
        ...

    async def moderator_notes_by(self, author_id: int) -> list[ModeratorNote]:
        """Return the notes that a moderator wrote, the oldest first."""
        ...

    async def visits(self, user_ids: Iterable[int]) -> dict[int, int]:
        """Return the day of the last visit of those users who have one."""
        ...

    async def visitors(self, guild_id: int, since_day: int) -> set[int]:
        """Return the members of a guild whose last visit was on this day or later."""
        ...
