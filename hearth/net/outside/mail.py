"""Sends letters through the operator's mail server, and explains failures in plain words."""

import asyncio
import hashlib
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
    SMTPHeloError,
    SMTPNotSupported,
    SMTPRecipientRefused,
    SMTPRecipientsRefused,
    SMTPResponseException,
    SMTPSenderRefused,
)
from msgspec import Struct

from hearth.core.letters import one_line
from hearth.core.models.mail import address_problem
from hearth.core.models.operators import Problem
from hearth.core.ports.mailer import Letter
from hearth.core.ports.ways import Sent
from hearth.core.retry import Failure
from hearth.core.service_health import ServiceHealth
from hearth.core.text.addresses import deliverable_email
from hearth.net.outside.smtp_replies import LOGIN, QUOTA, classify

logger = logging.getLogger(__name__)

CHECK_S = 10.0
"""Timeout for each step of the doctor's check."""

CONNECT_S = 30.0
"""Timeout for the connection, the greeting and the login."""

REPLY_S = 600.0
"""Timeout for each later reply. A shorter one causes duplicates (RFC 5321, 4.5.3.2.6)."""

WHOLE_S = 900.0
"""Time for one letter, from the connection to the last answer."""

DIGEST_PAUSE_S = 3600.0
"""Time for which digests wait after a refusal of the account. Password resets need its quota."""

MAX_REJECTED = 5
"""If this many addresses in a row are rejected, the cause is probably not the addresses."""

CLOSING = 421
"""The reply of a server that ends the connection, at any step."""

_TEST = "Fix the cause, then send a test: hearth doctor mail ADDRESS"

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
        self._digests_until = 0.0
        self._rejected: set[str] = set()
        self.health = ServiceHealth()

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
        until = max(self._rests_until, self._digests_until if letter.unsubscribe else 0.0)
        wait_s = until - self._now()
        if wait_s > 0:
            return Sent(result="later", wait_s=wait_s, reason=self._why)
        try:
            # Writing the headers takes several milliseconds.
            message = await asyncio.to_thread(self.message, letter)
        except ValueError:
            return _undeliverable("The address is not a valid e-mail address.")
        to = deliverable_email(letter.to)
        options = [] if to.isascii() else ["SMTPUTF8"]
        client = self._client(CONNECT_S)
        try:
            async with asyncio.timeout(WHOLE_S):
                await client.connect()
                if options and not await _has_smtputf8(client):
                    return _undeliverable(f"{self.place} lacks SMTPUTF8, which this address needs.")
                await client.sendmail(
                    self._settings.sender, [to], message, mail_options=options, timeout=REPLY_S
                )
        except (SMTPException, OSError, ValueError) as error:
            reply = error.recipients[0] if isinstance(error, SMTPRecipientsRefused) else error
            if isinstance(reply, SMTPResponseException) and _is_about_letter(reply):
                return self._refused(letter, reply)
            return self._unusable(reply)
        finally:
            await _leave(client)
        self._pause_s = FIRST_PAUSE_S
        self._rejected.clear()
        self.health.succeeded(self._now())
        return Sent(result="sent")

    async def check(self) -> str:
        """Connect and log in without sending a letter. Return what is wrong, or an empty text."""
        client = self._client(CHECK_S)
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
        message["To"] = _address(to := deliverable_email(letter.to))
        message["Subject"] = one_line(letter.subject, 150)
        message["Date"] = formatdate()
        domain, name = sender.rpartition("@")[2], hashlib.sha256(letter.id.encode()).hexdigest()
        message["Message-ID"] = f"<{name[:32]}@{domain}>" if letter.id else make_msgid(None, domain)
        message["Auto-Submitted"] = "auto-generated"
        if letter.unsubscribe:
            message["List-Unsubscribe"] = f"<{letter.unsubscribe}>"
            message["List-Unsubscribe-Post"] = "List-Unsubscribe=One-Click"
        message.set_content(letter.text)
        if letter.html:
            message.add_alternative(letter.html, subtype="html")
        return message.as_bytes(policy=_HEADERS.clone(utf8=not to.isascii()))

    def _client(self, timeout_s: float) -> SMTP:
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
            timeout=timeout_s,
            # The default would ask a name server for this machine's name, and block.
            local_hostname=sender.rpartition("@")[2],
        )

    def _refused(self, letter: Letter, reply: SMTPResponseException) -> Sent:
        """Handle the refusal of one letter. It must not block the others, so nothing pauses."""
        at_recipient, now = isinstance(reply, SMTPRecipientRefused), self._now()
        refusal = classify(reply.code, reply.message, at_recipient=at_recipient)
        what = "recipient" if at_recipient else "mail"
        reason = f"{self.place} does not accept the {what}: {_said(reply.message)}"
        problem = Problem(f"Email is not delivered. {nameless(reason)}", refusal.remedy)
        logger.warning("letter refused kind=%s reason=%s", refusal.kind, nameless(reason))
        self._pause_s = FIRST_PAUSE_S
        if refusal.kind is Failure.OPERATOR:
            self.health.failed(refusal.kind, problem, now)
            if refusal is QUOTA:
                self._why, self._digests_until = reason, now + DIGEST_PAUSE_S
            wait_s = DIGEST_PAUSE_S if letter.unsubscribe else 0.0
            return Sent(result="later", wait_s=wait_s, reason=f"{reason} {refusal.remedy}")
        self._rejected.add(letter.to)
        widespread = len(self._rejected) >= MAX_REJECTED
        if refusal.kind is Failure.ITEM:
            self.health.failed(Failure.OPERATOR if widespread else Failure.ITEM, problem, now)
            return Sent(result="refused", reason=reason)
        if widespread or not at_recipient:  # One full mailbox is no outage.
            self.health.failed(Failure.TEMPORARY, problem, now)
        return Sent(result="later", reason=reason)

    def _unusable(self, error: Exception) -> Sent:
        """Handle a failure that all other letters would have too."""
        now, wait_s = self._now(), self._pause_s
        self._why, self._rests_until = self._explained(error), now + wait_s
        self._pause_s = min(wait_s * 2, LONGEST_PAUSE_S)
        logger.warning("mail server not usable reason=%s", nameless(self._why))
        problem = Problem(f"Email is not delivered. {nameless(self._why)}", _TEST)
        self.health.failed(_kind_of(error), problem, now)
        return Sent(result="later", wait_s=wait_s, reason=self._why)

    def _explained(self, error: Exception) -> str:
        """Say in plain words why the mail server cannot be used, and what to do."""
        place, settings = self.place, self._settings
        causes = _causes(error)
        if isinstance(error, SMTPResponseException) and 400 <= error.code < 500:
            return f"{place} takes no mail for now: {_said(error.message)}"
        if isinstance(error, SMTPAuthenticationError):
            if error.message.startswith(("5.7.139 ", "5.7.30 ")):
                return (
                    f"{place} rejects the login: {_said(error.message)} If Microsoft 365 has turned"
                    " off passwords for SMTP, use an SMTP relay. Hearth does not support OAuth."
                )
            return (
                f"{place} rejects user and password: {_said(error.message)} Check both in [mail]."
                " Some providers need a password of its own for programs."
            )
        if isinstance(error, SMTPSenderRefused):
            refusal = classify(error.code, error.message, at_recipient=False)
            if refusal in (QUOTA, LOGIN):
                return f"{place} does not accept mail: {_said(error.message)} {refusal.remedy}"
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


def _is_about_letter(reply: SMTPResponseException) -> bool:
    """Return whether another letter could get another reply."""
    if isinstance(reply, SMTPSenderRefused):
        return reply.code == 552  # MAIL announces the size.
    return isinstance(reply, SMTPRecipientRefused | SMTPDataError) and reply.code != CLOSING


def _kind_of(error: Exception) -> Failure:
    """Classify a failure of the connection, the login or the sender."""
    for each in _causes(error):
        if isinstance(each, SMTPResponseException):
            return Failure.OPERATOR if each.code >= 500 else Failure.TEMPORARY
        if isinstance(each, ssl.SSLError) and not isinstance(each, ssl.SSLEOFError):
            return Failure.OPERATOR
    return Failure.TEMPORARY if isinstance(error, OSError) else Failure.OPERATOR


def _address(text: str, name: str = "") -> Address:
    """Return an address for a header. Raises ValueError; Python's parser has other errors too."""
    if not text.isascii() and address_problem(text) is None:
        return Address(name, *text.split("@"))  # The parser predates RFC 6532.
    try:
        return Address(name, addr_spec=text)
    except (HeaderParseError, IndexError, AttributeError) as error:
        raise ValueError("no e-mail address") from error


def _undeliverable(reason: str) -> Sent:
    logger.warning("letter refused kind=%s reason=%s", Failure.ITEM, reason)
    return Sent(result="refused", reason=reason)


async def _has_smtputf8(client: SMTP) -> bool:
    if client.is_ehlo_or_helo_needed:
        with suppress(SMTPHeloError):
            await client.ehlo()
    return client.supports_extension("smtputf8")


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
