"""Interfaces for sending email and for email-related queries."""

from typing import Protocol

from msgspec import Struct

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.messages.mentions import Mention
from hearth.core.notifications.email.models import Digest, EmailAddress, KnownDevice, QueuedEmail
from hearth.core.notifications.push.ports import DeliveryResult


class OutgoingEmail(Struct, frozen=True, gc=False, kw_only=True):
    """An email to one user, as plain text and as HTML."""

    to: str
    subject: str
    text: str
    html: str = ""
    unsubscribe: str = ""
    """The URL for the List-Unsubscribe header."""
    id: str = ""
    """Stable across retries, so that mailboxes drop duplicates by Message-ID."""


class Mailer(Protocol):
    """The operator's mail server."""

    async def send(self, email: OutgoingEmail) -> DeliveryResult:
        """Send an email. Mail server failures are returned, never raised.

        `refused` means a permanent rejection. The result is never `gone`.
        """
        ...


class EmailStore(Protocol):
    """Email addresses, queued emails, digests and known devices."""

    async def get_email_address(self, user_id: int) -> EmailAddress | None:
        """Return a user's email address."""
        ...

    async def find_email_addresses(self, hash: bytes) -> list[EmailAddress]:
        """Return the accounts that have confirmed this address, by user ID."""
        ...

    async def list_due_emails(
        self, wall_ms: int, limit: int, partitions: PartitionFilter = None
    ) -> list[QueuedEmail]:
        """Return the emails due at `wall_ms`, longest waiting first."""
        ...

    async def get_last_digest(self, user_id: int) -> Digest | None:
        """Return a user's last digest."""
        ...

    async def list_known_devices(self, user_id: int) -> list[KnownDevice]:
        """Return the devices from which a user has logged in, latest first."""
        ...

    async def list_mentions_after(
        self, message_id: int, limit: int, partitions: PartitionFilter = None
    ) -> list[Mention]:
        """Return mentions in messages with higher IDs, in their order."""
        ...
