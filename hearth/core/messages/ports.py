"""Queries for read states and mentions, as part of `MetadataStore`."""

from collections.abc import Collection, Iterable, Sequence
from typing import Protocol

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.messages.mentions import Mention
from hearth.core.outbox import StreamPosition
from hearth.core.users.models import ReadState


class ReadStateStore(Protocol):
    """How far users have read, and which messages mention them."""

    async def read_states(self, user_id: int) -> list[ReadState]:
        """Return how far a user has read in each channel, by channel ID."""
        ...

    async def find_read_states(self, keys: Collection[tuple[int, int]]) -> list[ReadState]:
        """Return the read states for these pairs of user and channel."""
        ...

    async def mark_read(
        self,
        forward: Sequence[ReadState],
        back: Sequence[ReadState],
        positions: Sequence[StreamPosition] = (),
    ) -> None:
        """Store how far users have read. Only those in `back` can move back."""
        ...

    async def cap_read_states(self, id: int, partitions: PartitionFilter = None) -> None:
        """Clamp the read states of these partitions' channels to the message ID `id`."""
        ...

    async def mention_counts(
        self, user_id: int, targets: Iterable[int], muted: Iterable[int] = ()
    ) -> dict[int, int]:
        """Return the number of unread messages per channel that mention one of `targets`.

        `targets` are the IDs of the user, the user's roles and the user's guilds (for @everyone). A
        message is unread if it comes after the read state and, in a guild, after the user joined.
        Messages of blocked users do not count, nor do guilds that the user has left. In the
        channels `muted`, only mentions of the user count. Channels without any are omitted.
        """
        ...

    async def message_mentions(self, keys: Collection[tuple[int, int]]) -> list[Mention]:
        """Return the stored mentions of messages, given as (channel ID, message ID)."""
        ...

    async def recent_mentions(
        self,
        user_id: int,
        targets: Iterable[int],
        channels: Iterable[int],
        limit: int,
        *,
        before: int,
        after: int,
    ) -> list[Mention]:
        """Return up to `limit` messages in `channels` that mention one of `targets`.

        Their IDs are between `after` and `before`, newest first, each message once. Messages that
        the user wrote or dismissed, that are older than the user's membership, or that come from
        blocked users are omitted.
        """
        ...

    async def trim_mentions(self, recent: int, badge: int) -> int:
        """Delete old mentions and dismissals of messages below the ID `recent`.

        Return the number of deleted mentions. A mention that still counts as unread for someone
        stays if it names one user, or everyone in a DM. Mentions of roles and of @everyone are
        deleted below the ID `badge`.
        """
        ...
