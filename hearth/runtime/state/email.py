"""State for outgoing email: the mailer, the queue's wakeup event and the limits."""

import asyncio

from hearth.core.notifications.email.ports import Mailer


class EmailState:
    """Per-process email state. Email is disabled without a `mailer`."""

    def __init__(self) -> None:
        self.mailer: Mailer | None = None
        self.name = "Hearth"
        """The server name shown in emails."""
        self.text_allowed = True
        """Whether the operator allows the text of messages in digests."""
        self.wakeup = asyncio.Event()
        """Set when an email is queued."""
        self.sent_ids: set[int] = set()
        """Sent emails that could not be dequeued because the disk is full."""

    @property
    def is_enabled(self) -> bool:
        """Return whether this server sends email."""
        return self.mailer is not None
