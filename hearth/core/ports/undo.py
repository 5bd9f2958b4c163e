"""Reads of what can be undone and restored: a part of the `Directory` port."""

from collections.abc import Iterable
from typing import Protocol

from hearth.core.models.channels import Channel
from hearth.core.models.undo import (
    DeletedChannel,
    KeptBlob,
    KeptMember,
    KeptMessage,
    ModeratorAction,
)
from hearth.core.models.webhooks import Webhook


class Undoing(Protocol):
    """Actions of moderators and what is kept for them.

    Kept rows are deleted with their action, and with the user that they belong to. Deleting a
    `KeptMember` deletes all kept memberships of the user in the guild.
    """

    async def moderator_actions(self, guild_id: int, ids: Iterable[int]) -> list[ModeratorAction]:
        """Return a guild's actions with these IDs, the newest first."""
        ...

    async def standing_actions(
        self,
        guild_id: int,
        limit: int,
        *,
        after: int,
        before: int | None = None,
        user_id: int | None = None,
        deleted: bool = False,
    ) -> list[ModeratorAction]:
        """Return actions that are not undone, the newest first; with `deleted`, deletions only."""
        ...

    async def actions_on(
        self, guild_id: int, target_ids: Iterable[int], after: int
    ) -> list[ModeratorAction]:
        """Return the actions above an ID that have one of these targets or none, newest first."""
        ...

    async def expired_actions(self, before: int, limit: int) -> list[ModeratorAction]:
        """Return actions of all guilds below an ID, the oldest first."""
        ...

    async def unfinished_restores(self) -> list[ModeratorAction]:
        """Return the actions that are undone and still have kept messages."""
        ...

    async def deleted_channels(self, guild_id: int) -> list[tuple[DeletedChannel, Channel]]:
        """Return the deleted channels of a guild, by ID."""
        ...

    async def is_deleted(self, channel_id: int) -> bool:
        """Return whether a channel, or the channel of a thread, is deleted and kept."""
        ...

    async def hidden_webhooks(self, guild_id: int) -> list[Webhook]:
        """Return the webhooks of a guild's deleted channels."""
        ...

    async def kept_members(self, action_id: int) -> list[KeptMember]:
        """Return the memberships that an action ended, by user ID."""
        ...

    async def kept_blobs(self, action_id: int) -> list[KeptBlob]:
        """Return the pictures and files that an action keeps, by name."""
        ...

    async def kept_counts(self, action_ids: Iterable[int]) -> dict[int, dict[int, int]]:
        """Return the numbers of kept messages, by action and channel."""
        ...

    async def kept_messages(self, action_id: int, limit: int) -> list[KeptMessage]:
        """Return the oldest kept messages of an action."""
        ...

    async def kept_copies(self, message_id: int) -> list[KeptMessage]:
        """Return the copies of a message. Only a crash leaves more than one."""
        ...

    async def kept_messages_by(self, author_id: int, after: int, limit: int) -> list[KeptMessage]:
        """Return a user's kept messages above an ID, the oldest first."""
        ...
