"""SQL queries for email addresses, queued emails, digests and known devices."""

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.messages.mentions import Mention
from hearth.core.notifications.email.models import (
    MAX_EMAIL_DELAY_MS,
    Digest,
    EmailAddress,
    KnownDevice,
    QueuedEmail,
)
from hearth.store.metadata.base import BaseQueries, in_partitions
from hearth.store.metadata.queries.read_states import MENTIONS
from hearth.store.metadata.tables import Table

EMAIL_ADDRESSES = Table(EmailAddress, "mail_addresses", ["user_id"])
QUEUED_EMAILS = Table(QueuedEmail, "letters", parents=[("users", "user_id")])
DIGESTS = Table(Digest, "digests", ["user_id"], parents=[("users", "user_id")])
KNOWN_DEVICES = Table(KnownDevice, "known_devices", ["user_id", "hash"])


class EmailQueries(BaseQueries):
    """Email-related queries."""

    async def get_email_address(self, user_id: int) -> EmailAddress | None:
        """Return a user's email address."""
        return await self._one(EMAIL_ADDRESSES, "user_id = ?", user_id)

    async def find_email_addresses(self, hash: bytes) -> list[EmailAddress]:
        """Return the accounts that have confirmed this address, by user ID."""
        clause = "WHERE hash = ? AND verified_at_ms IS NOT NULL ORDER BY user_id"
        return await self._few(EMAIL_ADDRESSES, clause, hash)

    async def list_due_emails(
        self, wall_ms: int, limit: int, partitions: PartitionFilter = None
    ) -> list[QueuedEmail]:
        """Return the emails due at `wall_ms`, longest waiting first.

        If there are none, return those that a wrong clock has postponed beyond the longest delay.
        """
        led = in_partitions("user_id", partitions)
        clause = f"WHERE {led} AND due_at_ms <= ? ORDER BY due_at_ms, id LIMIT ?"
        if due := await self._few(QUEUED_EMAILS, clause, wall_ms, limit):
            return due
        clause = f"WHERE {led} AND due_at_ms > ? ORDER BY due_at_ms, id LIMIT ?"
        return await self._few(QUEUED_EMAILS, clause, wall_ms + MAX_EMAIL_DELAY_MS, limit)

    async def get_last_digest(self, user_id: int) -> Digest | None:
        """Return a user's last digest."""
        return await self._one(DIGESTS, "user_id = ?", user_id)

    async def list_known_devices(self, user_id: int) -> list[KnownDevice]:
        """Return the devices from which a user has logged in, latest first."""
        clause = "WHERE user_id = ? ORDER BY seen_at_ms DESC, hash"
        return await self._few(KNOWN_DEVICES, clause, user_id)

    async def list_mentions_after(
        self, message_id: int, limit: int, partitions: PartitionFilter = None
    ) -> list[Mention]:
        """Return mentions in messages with higher IDs, in their order."""
        led = in_partitions("target_id", partitions)
        if partitions is not None:  # A role or a DM stands for users of any partition.
            led += (
                " OR EXISTS (SELECT 1 FROM roles WHERE id = target_id AND id <> guild_id)"  # noqa: S608
                " OR EXISTS (SELECT 1 FROM recipients r WHERE r.channel_id = target_id"
                f" AND {in_partitions('r.user_id', partitions)})"
            )
        clause = f"WHERE message_id > ? AND ({led}) ORDER BY message_id, target_id LIMIT ?"
        return await self._many(MENTIONS, clause, message_id, limit)
