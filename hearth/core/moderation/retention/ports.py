"""The interface for retention rules and the content that they cover."""

from collections.abc import Collection, Sequence
from typing import Protocol

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.guilds.channels import Channel
from hearth.core.moderation.retention.models import HoldKind, RetentionRule


class RetentionStore(Protocol):
    """Queries for retention."""

    async def retention_rules(self, target_ids: Collection[int]) -> list[RetentionRule]:
        """Return the rules of these targets, broadest first."""
        ...

    async def led_retention_rules(self, partitions: PartitionFilter) -> list[RetentionRule]:
        """Return the rules in these partitions. The server's is in partition 0."""
        ...

    async def guild_retention_rules(self, guild_id: int) -> list[RetentionRule]:
        """Return the rules of the server, a guild and its channels."""
        ...

    async def save_retention_clocks(self, rules: Sequence[RetentionRule]) -> None:
        """Store clocks and grace periods, except for rules that were edited in the meantime."""
        ...

    async def channels_under_rule(
        self,
        guild_id: int | None,
        channel_id: int | None,
        include_dms: bool,
        partitions: PartitionFilter,
        after: int,
        limit: int,
    ) -> list[Channel]:
        """Return a page of a rule's channels and threads, without deleted ones, ascending."""
        ...

    async def message_ids_with_files(
        self, channel_id: int, after: int, before: int, limit: int
    ) -> list[int]:
        """Return a page of the messages that have files, ascending."""
        ...

    async def count_old_audit_entries(self, guild_id: int | None, before: int) -> int:
        """Count the entries below an ID, in one guild or in all."""
        ...

    async def delete_old_audit_entries(self, guild_id: int | None, before: int, limit: int) -> int:
        """Delete up to `limit` entries below an ID, in one guild or in all. Return the count."""
        ...

    async def has_retention_rules(self, aggregate_id: int) -> bool:
        """Return whether the server, this guild or one of its channels has a rule."""
        ...

    async def save_retention_holds(
        self, kind: HoldKind, ids: Collection[int], until_ms: int, aggregate_id: int = 0
    ) -> None:
        """Put content on hold until a time, which becomes a deadline of the aggregate."""
        ...

    async def next_retention_deadline(self, aggregate_id: int, after_ms: int) -> int | None:
        """Return when the next hold in a guild or DM ends."""
        ...

    async def hold_deadlines(self, kind: HoldKind, ids: Collection[int]) -> dict[int, int]:
        """Return when the holds on these IDs end."""
        ...

    async def filter_held(self, kind: HoldKind, ids: Collection[int], wall_ms: int) -> set[int]:
        """Return the IDs that are on hold."""
        ...

    async def delete_retention_holds(self, before_ms: int) -> None:
        """Delete the holds that have ended."""
        ...
