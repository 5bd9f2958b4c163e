"""The `MetadataStore` queries for member records and sanctions."""

from collections.abc import Iterable
from typing import Protocol

from hearth.core.guilds.invites import Invite
from hearth.core.guilds.members import Departure
from hearth.core.moderation.member_records import FormerName, JoinSource, ModeratorNote


class MemberRecordStore(Protocol):
    """Join sources, former names, flags, notes and last-seen dates."""

    async def get_join_source(self, guild_id: int, user_id: int) -> JoinSource | None:
        """Return the invite with which a user last joined a guild."""
        ...

    async def list_join_sources(self, user_id: int) -> list[JoinSource]:
        """Return the invites with which a user joined guilds."""
        ...

    async def list_former_names(
        self, user_id: int, guild_id: int | None = None
    ) -> list[FormerName]:
        """Return a user's former names in one guild or in all, latest first."""
        ...

    async def search_former_names(self, guild_id: int, folded: str) -> set[int]:
        """Return the users of a guild with a former name that contains `folded`."""
        ...

    async def get_matching_former_names(
        self, guild_id: int, user_ids: Iterable[int], folded: str
    ) -> dict[int, str]:
        """Return each user's most recent former name that contains `folded`."""
        ...

    async def get_flagged_user_ids(self, guild_id: int) -> set[int]:
        """Return the users whom the moderators of a guild have flagged."""
        ...

    async def list_moderator_notes(self, guild_id: int, user_id: int) -> list[ModeratorNote]:
        """Return the notes about a user, newest first."""
        ...

    async def list_notes_by_author(self, author_id: int) -> list[ModeratorNote]:
        """Return the notes that a moderator wrote, oldest first."""
        ...

    async def get_last_seen_days(self, user_ids: Iterable[int]) -> dict[int, int]:
        """Return the last-seen day for each of these users who has one."""
        ...

    async def get_active_member_ids(self, guild_id: int, since_day: int) -> set[int]:
        """Return the members of a guild who were last seen on or after this day."""
        ...


class SanctionStore(Protocol):
    """Former members, suspended accounts, and what they left behind."""

    async def list_departures(self, guild_id: int, user_ids: Iterable[int]) -> list[Departure]:
        """Return how these users last left a guild, if they ever did."""
        ...

    async def is_suspended(self, user_id: int) -> bool:
        """Return whether the operator has disabled an account, or the owner of a bot."""
        ...

    async def list_invites_by_user(self, user_id: int) -> list[Invite]:
        """Return the invites that a user created, in all guilds."""
        ...
