"""Queries for guilds and everything that belongs to them, as part of `MetadataStore`."""

from collections.abc import Collection, Iterable
from typing import Protocol

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.guilds.audit_log import AuditEntry
from hearth.core.guilds.bans import Ban, BanSweep
from hearth.core.guilds.invites import Invite
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.expressions.emojis import Emoji, EmojiImage
from hearth.core.messages.expressions.stickers import Sticker
from hearth.core.operator.exports import GuildExport


class GuildStore(Protocol):
    """Guilds, members, emojis, stickers, bans, invites and the audit log."""

    async def guild(self, guild_id: int) -> Snapshot | None:
        """Return a whole guild with the users of its members, but without presences.

        Members, channels and roles are ordered by ID. The snapshot's `n` is 0.
        """
        ...

    async def guild_ids(self) -> list[int]:
        """Return the ID of every guild, ascending."""
        ...

    async def guild_ids_by_name(self, name: str) -> list[int]:
        """Return the IDs of the guilds with exactly this name, ascending."""
        ...

    async def user_guild_ids(self, user_id: int) -> list[int]:
        """Return the IDs of the guilds that a user is a member of, ascending."""
        ...

    async def temporary_members(self, partitions: PartitionFilter = None) -> list[Member]:
        """Return the temporary members without a role, of every guild.

        They leave with their last session.
        """
        ...

    async def temporary_memberships(self, user_ids: list[int]) -> list[Member]:
        """Like `temporary_members`, but for up to a few hundred users."""
        ...

    async def emoji(self, emoji_id: int) -> Emoji | None:
        """Return an emoji of any guild."""
        ...

    async def sticker(self, sticker_id: int) -> Sticker | None:
        """Return a sticker of any guild."""
        ...

    async def emoji_image(self, emoji_id: int) -> EmojiImage | None:
        """Return an emoji image that an earlier version stored in SQL."""
        ...

    async def guilds_with_unavailable_expressions(
        self, partitions: PartitionFilter = None
    ) -> list[int]:
        """Return the guilds that have an unavailable emoji or sticker."""
        ...

    async def emoji_images(self, limit: int) -> list[EmojiImage]:
        """Return up to `limit` images that an earlier version stored here, by emoji ID."""
        ...

    async def bans(
        self, guild_id: int, limit: int, *, before: int | None = None, after: int | None = None
    ) -> list[Ban]:
        """Return up to `limit` bans of a guild, by user ID.

        With `before` they are the last ones below it, with `after` the first ones above it,
        and otherwise the first ones.
        """
        ...

    async def bans_for_users(self, guild_id: int, user_ids: Iterable[int]) -> list[Ban]:
        """Return a guild's bans of these users, by user ID."""
        ...

    async def ban_sweeps(self, partitions: PartitionFilter = None) -> list[BanSweep]:
        """Return the deletions of banned users' messages that are not finished.

        They are in order of guild and user ID.
        """
        ...

    async def invite(self, code: str) -> Invite | None:
        """Return the invite with exactly this code, even if it has expired."""
        ...

    async def guild_invites(self, guild_id: int) -> list[Invite]:
        """Return a guild's invites, expired ones included, oldest first."""
        ...

    async def audit_entries(
        self,
        guild_id: int,
        limit: int,
        *,
        before: int | None = None,
        after: int | None = None,
        user_id: int | None = None,
        action_type: int | None = None,
        target_id: int | None = None,
        hidden_channel_ids: Collection[int] = (),
    ) -> list[AuditEntry]:
        """Return up to `limit` entries of a guild's audit log below `before`, newest first.

        With `after` they are the oldest above it, oldest first. `user_id`, `action_type` and
        `target_id` select the entries of one actor, one action and one target. Entries stored with
        one of `hidden_channel_ids` are skipped.
        """
        ...

    async def guild_export(self, guild_id: int) -> GuildExport | None:
        """Return the last export that the owner of a guild requested."""
        ...

    async def guild_exports(self) -> list[GuildExport]:
        """Return the last export of every guild, oldest first."""
        ...

    async def ids_used_elsewhere(self, guild_id: int, ids: Iterable[int]) -> set[int]:
        """Return the given IDs that are in use outside a guild.

        Checks users, guilds, channels, roles, emojis, stickers and webhooks.
        """
        ...
