"""Queries for users and what connects them, as part of `MetadataStore`."""

from collections.abc import Iterable
from typing import Protocol

from hearth.core.messages.dms.models import DmChannel, Recipient
from hearth.core.users.models import User
from hearth.core.users.ready import ReadyData, TokenOwner
from hearth.core.users.relationships import Relationship, UserNote
from hearth.core.users.settings import NotificationSettings, UserState


class UserStore(Protocol):
    """Users, their DMs, relationships, notes and settings."""

    async def users(self, ids: Iterable[int]) -> list[User]:
        """Return the users that exist among `ids`, by ID."""
        ...

    async def token_owner(self, hash: bytes) -> TokenOwner | None:
        """Return the owner of a token with this hash."""
        ...

    async def ready_data(self, user_id: int, *, bot: bool = False) -> ReadyData:
        """Return everything that READY needs about a user.

        A `bot` gets no DMs and no watchers: it can have thousands of them.
        """
        ...

    async def user_by_name(self, username: str) -> User | None:
        """Return the user with exactly this username."""
        ...

    async def open_dms(self, user_id: int) -> list[DmChannel]:
        """Return the DMs in a user's list, by ID."""
        ...

    async def aggregate_ids(self, user_id: int) -> tuple[list[int], list[int]]:
        """Return the IDs of a user's guilds, and of their DMs."""
        ...

    async def memberships(self, user_ids: Iterable[int], *, private: bool) -> list[tuple[int, int]]:
        """Return the guilds of these users, or their `private` channels, as (user, aggregate)."""
        ...

    async def recipient_rows(self, user_id: int) -> list[Recipient]:
        """Return a user's recipient rows, including those of closed DMs."""
        ...

    async def dm_channel_ids(self, user_id: int) -> list[int]:
        """Return the IDs of all DMs that a user is in, ascending."""
        ...

    async def dm_by_pair(self, pair: str) -> int | None:
        """Return the ID of the DM with this `dm_pair_key`."""
        ...

    async def shared_guilds(self, user_id: int, other_id: int, wall_ms: int) -> dict[int, bool]:
        """Map the users' shared guilds to whether each lets `user_id` start a DM.

        A guild does not while its DMs are paused or the user is on hold.
        """
        ...

    async def has_mutual_friend(self, user_id: int, other_id: int) -> bool:
        """Return whether two users have a friend in common."""
        ...

    async def presence_watchers(self, user_id: int) -> list[int]:
        """Return the IDs of the users who see this user's presence outside guilds, ascending.

        These are friends, and users whose DM with this user is in the lists of both, unless one
        of them blocks the other.
        """
        ...

    async def relationships(self, user_id: int) -> list[Relationship]:
        """Return a user's relationships, by the other's ID."""
        ...

    async def relationship(self, user_id: int, other_id: int) -> Relationship | None:
        """Return a user's relationship to another user."""
        ...

    async def notes(self, user_id: int) -> list[UserNote]:
        """Return a user's notes about others, by the other's ID."""
        ...

    async def setting(self, user_id: int, kind: int) -> bytes | None:
        """Return one kind of a user's settings."""
        ...

    async def notification_settings(self, user_id: int) -> list[NotificationSettings]:
        """Return a user's notification settings, by guild ID. ID 0 means DMs."""
        ...

    async def settings_with_overrides(
        self, user_id: int, guild_id: int, channel_id: int | None, limit: int
    ) -> list[NotificationSettings]:
        """Return up to `limit` settings rows after the cursor (`user_id`, `guild_id`).

        Only rows with an override for `channel_id` match, or with any override if it is None.
        """
        ...

    async def existing_channels(self, channel_ids: Iterable[int]) -> set[int]:
        """Return the channels that exist."""
        ...

    async def user_state(self, user_id: int) -> UserState:
        """Return a user's relationships, notes, settings and read states, each ordered by key."""
        ...
