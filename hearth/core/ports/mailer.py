"""The port of the mail server."""

from typing import Protocol

from msgspec import Struct

from hearth.core.ports.ways import Sent


class Letter(Struct, frozen=True, gc=False, kw_only=True):
    """A mail to one person, as plain text and as HTML."""

    to: str
    subject: str
    text: str
    html: str = ""
    unsubscribe: str = ""
    """The URL that ends mails of this kind, for the header List-Unsubscribe."""
    id: str = ""
    """Is the same in each attempt. Mailboxes drop a second copy with the same Message-ID."""


class Mailer(Protocol):
    """The operator's mail server."""

    async def send(self, letter: Letter) -> Sent:
        """Send a letter. Never raises for a failure of the server.

        `refused` means that this letter will never be accepted. The answer is never `gone`.
        """
        ...
