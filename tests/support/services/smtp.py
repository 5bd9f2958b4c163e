"""A real SMTP server on loopback that keeps the emails it receives."""

import asyncio
import email
import re
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from email import policy
from email.message import EmailMessage
from typing import Any, cast

from aiosmtpd.smtp import SMTP, AuthResult, Envelope, Session

from tests.support.harness import wait_until

_LINK = re.compile(r"https?://\S+")


class Mailbox:
    """The emails of a mail server, and what it does with the next ones.

    `answer` replaces the answer to each email, such as "451 Later". A server that `hangs` never
    answers. `user` and `password` are asked for if they are set.
    """

    def __init__(self) -> None:
        self.letters: list[EmailMessage] = []
        self.recipients: list[str] = []
        self.port = 0
        self.answer = ""
        self.data_answer = ""
        """Replaces the answer after the text. The email is kept all the same."""
        self.hangs = False
        self.password = ""
        self.tries = 0

    async def handle_RCPT(  # noqa: N802 - aiosmtpd calls it by this name
        self, server: SMTP, session: Session, envelope: Envelope, address: str, options: list[str]
    ) -> str:
        """Accept every recipient, or do as the test says."""
        self.tries += 1
        if self.hangs:
            await asyncio.Event().wait()
        if self.answer:
            return self.answer
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(  # noqa: N802
        self, server: SMTP, session: Session, envelope: Envelope
    ) -> str:
        """Keep an email."""
        raw = cast(bytes, envelope.original_content)
        if not raw.isascii() and not envelope.smtp_utf8:
            return "554 This server accepts no 8-bit text"
        self.letters.append(email.message_from_bytes(raw, policy=policy.default))
        self.recipients += envelope.rcpt_tos
        return self.data_answer or "250 OK"

    def authenticate(self, server: Any, session: Any, envelope: Any, way: str, data: Any) -> Any:
        """Accept the right password."""
        return AuthResult(success=data.password.decode() == self.password, handled=False)

    async def next(self, subject: str) -> EmailMessage:
        """Wait for an email whose subject has this text, and take it out."""
        await wait_until(lambda: any(subject in email["Subject"] for email in self.letters))
        found = next(email for email in self.letters if subject in email["Subject"])
        self.letters.remove(found)
        return found


def text_of(letter: EmailMessage, kind: str = "plain") -> str:
    """Return the plain text or the HTML of an email."""
    body = letter.get_body((kind,))
    assert body is not None
    return str(body.get_content()).replace("\r\n", "\n")


def link_in(letter: EmailMessage) -> str:
    """Return the first link in an email."""
    found = _LINK.search(text_of(letter))
    assert found is not None
    return found[0]


@asynccontextmanager
async def mailbox(port: int = 0, **more: Any) -> AsyncGenerator[Mailbox]:
    """Run a mail server in this event loop."""
    box = Mailbox()
    created = await asyncio.get_running_loop().create_server(
        lambda: SMTP(box, hostname="mail.test", authenticator=box.authenticate, **more),
        "127.0.0.1",
        port,
    )
    box.port = created.sockets[0].getsockname()[1]
    try:
        yield box
    finally:
        created.close()
