"""The state of outgoing email: the mail server, the queue's signal, and the limits."""

import asyncio

from hearth.core.notifications.email.ports import Mailer


class EmailState:
    """Email as this process sees it. Email is off while there is no `mailer`."""

    def __init__(self) -> None:
        self.mailer: Mailer | None = None
        self.name = "Hearth"
        """The name of this server, as emails tell it."""
        self.text_allowed = True
        """Whether the operator allows the text of messages in digests."""
        self.wakeup = asyncio.Event()
        """Set when a letter enters the queue."""
        self.sent_ids: set[int] = set()
        """Letters that were sent, while a full disk keeps them in the queue."""

    @property
    def is_enabled(self) -> bool:
        """Return whether this server sends email."""
        return self.mailer is not None
