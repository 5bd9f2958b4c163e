"""Sends letters through the operator's mail server, and explains failures in plain words."""

import asyncio
import logging
import re
import socket
import ssl
import time
from collections.abc import Callable
from contextlib import suppress
from email import policy
from email.errors import HeaderParseError
from email.headerregistry import Address
from email.message import EmailMessage
from email.utils import formatdate, make_msgid

from aiosmtplib import (
    SMTP,
    SMTPAuthenticationError,
    SMTPDataError,
    SMTPException,
    SMTPNotSupported,
    SMTPRecipientsRefused,
    SMTPResponseException,
    SMTPSenderRefused,
)
from msgspec import Struct

from hearth.core.letters import one_line
from hearth.core.ports.mailer import Letter
from hearth.core.ports.ways import Sent

logger = logging.getLogger(__name__)

CONNECT_S = 10.0
"""Time for the mail server to accept a connection, and to answer each command."""

WHOLE_S = 30.0
"""Time for one letter, from the connection to the last answer."""

FIRST_PAUSE_S, LONGEST_PAUSE_S = 15.0, 600.0
"""Pauses after the server cannot be used. Each failure doubles the pause."""

PORTS = {"starttls": 587, "tls": 465, "none": 25}

_ASCII = policy.SMTP.clone(cte_type="7bit")
"""Encodes other characters, because not every mail server accepts 8-bit text (RFC 6152)."""

_HEADERS = _ASCII.clone(max_line_length=900)
"""Keeps long URLs in headers whole. The usual limit would encode them, and nobody reads that."""

_ADDRESS = re.compile(r"[^\s<>@]+@[^\s<>@]+")


class MailAccount(Struct, frozen=True, kw_only=True):
    """The section `[mail]`, as far as sending depends on it. `name` is the name of this server."""

    server: str
    sender: str
    name: str
    port: int | None = None
    tls: str = "starttls"
    user: str | None = None
    password: str | None = None


class Smtp:
    """The operator's mail server."""

    def __init__(self, settings: MailAccount, now: Callable[[], float] = time.monotonic) -> None:
        self._settings = settings
        self._name = one_line(settings.name)
        self._now = now
        # Reading the certificates of the system takes 20 ms, so all connections share them.
        self._tls = None if settings.tls == "none" else ssl.create_default_context()
        self._rests_until = 0.0
        self._pause_s = FIRST_PAUSE_S
        self._why = ""

    @property
    def place(self) -> str:
        """Return the host and port of the mail server."""
        settings = self._settings
        return f"{settings.server}:{settings.port or PORTS[settings.tls]}"

    async def send(self, letter: Letter) -> Sent:
        """Send a letter. See `Mailer`.

        After a failure of the server itself, letters wait without a new attempt until the pause is
        over. A server that hangs therefore delays one letter and not the whole queue.
        """
        wait_s = self._rests_until - self._now()
        if wait_s > 0:
            return Sent(result="later", wait_s=wait_s, reason=self._why)
        try:
            # Writing the headers takes several milliseconds.
            message = await asyncio.to_thread(self.message, letter)
        except ValueError:
            return Sent(result="refused", reason="The address is not a valid e-mail address.")
        sent, broken = await self._try(letter.to, message)
        if broken:
            self._why = sent.reason
            self._rests_until = self._now() + self._pause_s
            sent = Sent(result="later", wait_s=self._pause_s, reason=sent.reason)
            self._pause_s = min(self._pause_s * 2, LONGEST_PAUSE_S)
            logger.warning("mail server not usable reason=%s", nameless(sent.reason))
        else:
            self._pause_s = FIRST_PAUSE_S
        if sent.result == "refused":
            logger.warning("letter refused reason=%s", nameless(sent.reason))
        return sent

    async def check(self) -> str:
        """Connect and log in without sending a letter. Return what is wrong, or an empty text."""
        client = self._client()
        try:
            await client.connect()
        except (SMTPException, OSError, ValueError) as error:
            return self._explained(error)
        finally:
            await _leave(client)
        return ""

    def message(self, letter: Letter) -> bytes:
        """Return a letter as it is sent. Raises ValueError if an address is invalid."""
        sender = self._settings.sender
        message = EmailMessage(_ASCII)
        message["From"] = _address(sender, self._name)
        message["To"] = _address(letter.to)
        message["Subject"] = one_line(letter.subject, 150)
        message["Date"] = formatdate()
        message["Message-ID"] = make_msgid(domain=sender.rpartition("@")[2])
        message["Auto-Submitted"] = "auto-generated"
        if letter.unsubscribe:
            message["List-Unsubscribe"] = f"<{letter.unsubscribe}>"
            message["List-Unsubscribe-Post"] = "List-Unsubscribe=One-Click"
        message.set_content(letter.text)
        if letter.html:
            message.add_alternative(letter.html, subtype="html")
        return message.as_bytes(policy=_HEADERS)

    async def _try(self, to: str, message: bytes) -> tuple[Sent, bool]:
        """Send a message. Return the result, and whether the server itself is the problem."""
        client, sender = self._client(), self._settings.sender
        try:
            async with asyncio.timeout(WHOLE_S):
                await client.connect()
                await client.sendmail(sender, [to], message)
        except (SMTPException, OSError, ValueError) as error:
            return self._judged(error)
        finally:
            await _leave(client)
        return Sent(result="sent"), False

    def _client(self) -> SMTP:
        settings = self._settings
        sender = settings.sender
        return SMTP(
            hostname=settings.server,
            port=settings.port or PORTS[settings.tls],
            username=settings.user,
            password=settings.password,
            use_tls=settings.tls == "tls",
            start_tls=settings.tls == "starttls",
            tls_context=self._tls,
            timeout=CONNECT_S,
            # The default would ask a name server for this machine's name, and block.
            local_hostname=sender.rpartition("@")[2],
        )

    def _judged(self, error: Exception) -> tuple[Sent, bool]:
        """Return the result for an error, and whether all other letters would fail too."""
        if isinstance(error, SMTPRecipientsRefused):
            refusal = error.recipients[0]
            reason = f"{self.place} does not accept the recipient: {_said(refusal.message)}"
            code = refusal.code
        elif isinstance(error, SMTPDataError):
            reason = f"{self.place} does not accept the mail: {_said(error.message)}"
            code = error.code
        else:
            return Sent(result="later", reason=self._explained(error)), True
        return Sent(result="refused" if code >= 500 else "later", reason=reason), False

    def _explained(self, error: Exception) -> str:
        """Say in plain words why the mail server cannot be used, and what to do."""
        place, settings = self.place, self._settings
        causes = _causes(error)
        if isinstance(error, SMTPAuthenticationError):
            return (
                f"{place} rejects user and password: {_said(error.message)} Check both in [mail]."
                " Some providers need a password of its own for programs."
            )
        if isinstance(error, SMTPSenderRefused):
            return (
                f"{place} does not accept mail from {settings.sender}: {_said(error.message)}"
                " Set sender in [mail] to the address of the user."
            )
        for each in causes:
            if isinstance(each, ssl.SSLCertVerificationError):
                return (
                    f"The certificate of {place} is not valid: {_said(each.verify_message)} Set"
                    " server in [mail] to the name in the certificate."
                )
        if any(isinstance(each, ssl.SSLError) for each in causes):
            return f'{place} does not begin with TLS. Set tls in [mail] to "starttls".'
        if any(isinstance(each, socket.gaierror) for each in causes):
            return f"There is no host {settings.server}. Check server in [mail]."
        if any(isinstance(each, TimeoutError) for each in causes):
            return (
                f"{place} does not answer. Check server, port and tls in [mail], and whether a"
                " firewall blocks the port."
            )
        if any(isinstance(each, ConnectionRefusedError) for each in causes):
            return f"No mail server listens on {place}. Check server and port in [mail]."
        if isinstance(error, SMTPResponseException):
            return f"{place} refuses the connection: {_said(error.message)}"
        if "STARTTLS" in str(error):
            return (
                f'{place} offers no encryption. Set tls in [mail] to "tls", or to "none" for a mail'
                " server on this machine."
            )
        if isinstance(error, SMTPNotSupported) or "AUTH" in str(error):
            return f"{place} offers no log-in. Remove user and password from [mail], or check port."
        return f"The connection to {place} failed: {_said(str(error))}"


def _address(text: str, name: str = "") -> Address:
    """Return an address for a header. Raises ValueError; Python's parser has other errors too."""
    try:
        return Address(name, addr_spec=text)
    except (HeaderParseError, IndexError, AttributeError) as error:
        raise ValueError("no e-mail address") from error


async def _leave(client: SMTP) -> None:
    """End a connection. The letter is accepted or refused by now, so errors do not matter."""
    with suppress(SMTPException, OSError):
        if client.is_connected:
            async with asyncio.timeout(1.0):
                await client.quit()
    client.close()


def _causes(error: BaseException | None) -> list[BaseException]:
    """Return an error with the errors that caused it."""
    found: list[BaseException] = []
    while error is not None and len(found) < 10:
        found.append(error)
        error = error.__cause__ or error.__context__
    return found


def _said(text: str) -> str:
    """Return the answer of a mail server in one line that ends with a full stop."""
    return one_line(text, 300).rstrip(".") + "."


def nameless(text: str) -> str:
    """Return a text without e-mail addresses, for the log."""
    return _ADDRESS.sub("…", text)
