"""The state of outgoing mail: the mail server, the queue's signal, and the limits."""

import asyncio

from hearth.core.ports.mailer import Mailer


class Mailing:
    """Mail as this process sees it. Mail is off while there is no `mailer`."""

    def __init__(self) -> None:
        self.mailer: Mailer | None = None
        self.name = "Hearth"
        """The name of this server, as mails tell it."""
        self.text_allowed = True
        """Whether the operator allows the text of messages in digests."""
        self.waiting = asyncio.Event()
        """Set when a letter enters the queue."""
        self.done: set[int] = set()
        """Letters that were sent, while a full disk keeps them in the queue."""

    @property
    def on(self) -> bool:
        """Return whether this server sends mail."""
        return self.mailer is not None
