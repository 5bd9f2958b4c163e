"""The port of the mail server."""

from typing import Protocol

from msgspec import Struct

from hearth.core.messages.mentions import Mention
from hearth.core.notifications.email.models import Digest, EmailAddress, KnownDevice, QueuedEmail
from hearth.core.notifications.push.ports import DeliveryResult


class OutgoingEmail(Struct, frozen=True, gc=False, kw_only=True):
    """An email to one person, as plain text and as HTML."""

    to: str
    subject: str
    text: str
    html: str = ""
    unsubscribe: str = ""
    """The URL that ends emails of this kind, for the header List-Unsubscribe."""
    id: str = ""
    """Is the same in each attempt. Mailboxes drop a second copy with the same Message-ID."""


class Mailer(Protocol):
    """The operator's mail server."""

    async def send(self, email: OutgoingEmail) -> DeliveryResult:
        """Send a letter. Never raises for a failure of the server.

        `refused` means that this letter will never be accepted. The answer is never `gone`.
        """
        ...


class EmailStore(Protocol):
    """Addresses, waiting letters, digests and known devices."""

    async def get_email_address(self, user_id: int) -> EmailAddress | None:
        """Return a person's e-mail address."""
        ...

    async def find_email_addresses(self, hash: bytes) -> list[EmailAddress]:
        """Return the accounts that have confirmed this address, by user ID."""
        ...

    async def get_verified_email_user_ids(self) -> set[int]:
        """Return the IDs of all people with a confirmed address."""
        ...

    async def list_due_emails(self, wall_ms: int, limit: int) -> list[QueuedEmail]:
        """Return letters that are due at `wall_ms`, the longest waiting first."""
        ...

    async def get_last_digest(self, user_id: int) -> Digest | None:
        """Return the last digest of a person."""
        ...

    async def list_known_devices(self, user_id: int) -> list[KnownDevice]:
        """Return the devices from which a person has logged in, the latest first."""
        ...

    async def list_mentions_after(self, message_id: int, limit: int) -> list[Mention]:
        """Return mentions in messages with higher IDs, in their order."""
        ...
