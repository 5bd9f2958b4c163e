"""SQL queries for email addresses, queued emails, digests and known devices."""

from hearth.core.messages.mentions import Mention
from hearth.core.notifications.email.models import Digest, EmailAddress, KnownDevice, QueuedEmail
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.queries.read_states import MENTIONS
from hearth.store.metadata.tables import Table

EMAIL_ADDRESSES = Table(EmailAddress, "mail_addresses", ["user_id"])
QUEUED_EMAILS = Table(QueuedEmail, "letters", parents=[("users", "user_id")])
DIGESTS = Table(Digest, "digests", ["user_id"], parents=[("users", "user_id")])
KNOWN_DEVICES = Table(KnownDevice, "known_devices", ["user_id", "hash"])


class EmailQueries(BaseQueries):
    """Email-related queries."""

    async def get_email_address(self, user_id: int) -> EmailAddress | None:
        return await self._one(EMAIL_ADDRESSES, "user_id = ?", user_id)

    async def find_email_addresses(self, hash: bytes) -> list[EmailAddress]:
        clause = "WHERE hash = ? AND verified_at_ms IS NOT NULL ORDER BY user_id"
        return await self._few(EMAIL_ADDRESSES, clause, hash)

    async def get_verified_email_user_ids(self) -> set[int]:
        source = "FROM mail_addresses WHERE verified_at_ms IS NOT NULL"
        return {*await self._ids("user_id", source)}

    async def list_due_emails(self, wall_ms: int, limit: int) -> list[QueuedEmail]:
        clause = "WHERE due_at_ms <= ? ORDER BY due_at_ms, id LIMIT ?"
        return await self._few(QUEUED_EMAILS, clause, wall_ms, limit)

    async def get_last_digest(self, user_id: int) -> Digest | None:
        return await self._one(DIGESTS, "user_id = ?", user_id)

    async def list_known_devices(self, user_id: int) -> list[KnownDevice]:
        clause = "WHERE user_id = ? ORDER BY seen_at_ms DESC, hash"
        return await self._few(KNOWN_DEVICES, clause, user_id)

    async def list_mentions_after(self, message_id: int, limit: int) -> list[Mention]:
        clause = "WHERE message_id > ? ORDER BY message_id, target_id LIMIT ?"
        return await self._many(MENTIONS, clause, message_id, limit)
