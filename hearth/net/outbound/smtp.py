"""Sends email over SMTP, and turns failures into actionable messages."""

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

from hearth.core.notifications.email.models import email_address_problem
from hearth.core.notifications.email.ports import OutgoingEmail
from hearth.core.notifications.email.templates import truncate_line
from hearth.core.notifications.push.ports import DeliveryResult
from hearth.core.operator.models import AlertText
from hearth.core.retry import FailureKind, backoff_s
from hearth.core.service_health import ServiceHealth
from hearth.core.text.addresses import deliverable_email
from hearth.net.outbound.smtp_errors import LOGIN, QUOTA, classify_smtp_reply

logger = logging.getLogger(__name__)

CHECK_TIMEOUT_S = 10.0
"""Timeout for each step of the doctor's check."""

CONNECT_TIMEOUT_S = 30.0
"""Timeout for the connection, the greeting and the login."""

REPLY_TIMEOUT_S = 600.0
"""Timeout for each later reply. A shorter one causes duplicates (RFC 5321, 4.5.3.2.6)."""

SEND_TIMEOUT_S = 900.0
"""Overall timeout per email."""

DIGEST_PAUSE_S = 3600.0
"""How long digests pause after an account-level rejection, to save quota for password resets."""

MAX_REJECTED = 5
"""If this many addresses in a row are rejected, the cause is probably not the addresses."""

SMTP_CLOSING = 421
"""The reply code with which a server closes the connection, at any step."""

_TEST_HINT = "Fix the cause, then send a test: hearth doctor mail ADDRESS"

INITIAL_BACKOFF_S, MAX_BACKOFF_S = 15.0, 600.0
"""Bounds of the exponential backoff while the server is unavailable."""

DEFAULT_PORTS = {"starttls": 587, "tls": 465, "none": 25}

_BODY_POLICY = policy.SMTP.clone(cte_type="7bit")
"""Encodes non-ASCII text, because not every mail server accepts 8-bit data (RFC 6152)."""

_HEADER_POLICY = _BODY_POLICY.clone(max_line_length=900)
"""Keeps long header URLs intact. The default limit would encode them, which breaks clients."""

_ADDRESS = re.compile(r"[^\s<>@]+@[^\s<>@]+")


PROBE_INTERVAL_S = 900.0
"""The wait after a failed probe. Providers block clients that often send a wrong password."""


class SmtpSettings(Struct, frozen=True, kw_only=True):
    """The `[mail]` settings needed for sending. `name` is this server's name."""

    server: str
    sender: str
    name: str
    port: int | None = None
    tls: str = "starttls"
    user: str | None = None
    password: str | None = None


class SmtpMailer:
    """Implements `Mailer` over SMTP."""

    def __init__(self, settings: SmtpSettings, now: Callable[[], float] = time.monotonic) -> None:
        self._settings = settings
        self._name = truncate_line(settings.name)
        self._now = now
        # Loading the system certificates takes 20 ms, so all connections share one context.
        self._tls = None if settings.tls == "none" else ssl.create_default_context()
        self._is_trust_stale = False
        self._paused_until = 0.0
        self._outage_count = 0
        self._pause_reason = ""
        self._digests_paused_until = 0.0
        self._rejected: set[str] = set()
        self._has_logged_in = False
        """Whether the last email got past the login, so that a probe would prove nothing."""
        self._probe_at = 0.0
        self.health = ServiceHealth()

    @property
    def endpoint(self) -> str:
        """Return the host and port of the mail server."""
        settings = self._settings
        return f"{settings.server}:{settings.port or DEFAULT_PORTS[settings.tls]}"

    async def send(self, email: OutgoingEmail) -> DeliveryResult:
        """Send an email. See `Mailer`.

        After a server failure, emails are deferred without an attempt until the backoff ends. A
        hanging server therefore delays one email, not the whole queue.
        """
        until = max(self._paused_until, self._digests_paused_until if email.unsubscribe else 0.0)
        wait_s = until - self._now()
        if wait_s > 0:
            return DeliveryResult(result="later", wait_s=wait_s, reason=self._pause_reason)
        try:
            # Writing the headers takes several milliseconds.
            message = await asyncio.to_thread(self.build_message, email)
        except ValueError:
            return _undeliverable("The address is not a valid email address.")
        to = deliverable_email(email.to)
        options = [] if to.isascii() else ["SMTPUTF8"]
        client = self._create_client(CONNECT_TIMEOUT_S)
        self._has_logged_in = False
        try:
            async with asyncio.timeout(SEND_TIMEOUT_S):
                await self._connect(client)
                self._has_logged_in = True
                if options and not await _has_smtputf8(client):
                    return _undeliverable(
                        f"{self.endpoint} lacks SMTPUTF8, which this address needs."
                    )
                await client.sendmail(
                    self._settings.sender,
                    [to],
                    message,
                    mail_options=options,
                    timeout=REPLY_TIMEOUT_S,
                )
        except (SMTPException, OSError, ValueError) as error:
            reply = error.recipients[0] if isinstance(error, SMTPRecipientsRefused) else error
            if isinstance(reply, SMTPResponseException) and _is_message_error(reply):
                return self._handle_rejection(email, reply)
            return self._handle_outage(reply)
        finally:
            await _disconnect(client)
        self._outage_count = 0
        self._rejected.clear()
        self.health.record_success(self._now())
        return DeliveryResult(result="sent")

    async def check(self) -> str:
        """Connect and log in without sending anything. Return the problem, or ""."""
        client = self._create_client(CHECK_TIMEOUT_S)
        try:
            await self._connect(client)
        except (SMTPException, OSError, ValueError) as error:
            return self._explain_error(error)
        finally:
            await _disconnect(client)
        return ""

    async def probe(self) -> None:
        """Clear the alert if the login works, unless the server has rejected an email after it."""
        if self._has_logged_in or self._now() < self._probe_at:
            return
        if await self.check():
            self._probe_at = self._now() + PROBE_INTERVAL_S
        elif not self._has_logged_in:
            self._paused_until = 0.0
            self.health.record_success(self._now())

    async def _connect(self, client: SMTP) -> None:
        if self._is_trust_stale and self._tls is not None:
            self._is_trust_stale = False
            await asyncio.to_thread(self._tls.load_default_certs)
        try:
            await client.connect()
        except (SMTPException, OSError) as error:
            causes = _exception_chain(error)
            if any(isinstance(cause, ssl.SSLCertVerificationError) for cause in causes):
                # The operator may install the missing CA before the next attempt.
                self._is_trust_stale = True
            raise

    def build_message(self, email: OutgoingEmail) -> bytes:
        """Build the MIME message. Raises ValueError if an address is invalid."""
        sender = self._settings.sender
        message = EmailMessage(_BODY_POLICY)
        message["From"] = _header_address(sender, self._name)
        message["To"] = _header_address(to := deliverable_email(email.to))
        message["Subject"] = truncate_line(email.subject, 150)
        message["Date"] = formatdate()
        domain, name = sender.rpartition("@")[2], hashlib.sha256(email.id.encode()).hexdigest()
        message["Message-ID"] = f"<{name[:32]}@{domain}>" if email.id else make_msgid(None, domain)
        message["Auto-Submitted"] = "auto-generated"
        if email.unsubscribe:
            message["List-Unsubscribe"] = f"<{email.unsubscribe}>"
            message["List-Unsubscribe-Post"] = "List-Unsubscribe=One-Click"
        message.set_content(email.text)
        if email.html:
            message.add_alternative(email.html, subtype="html")
        return message.as_bytes(policy=_HEADER_POLICY.clone(utf8=not to.isascii()))

    def _create_client(self, timeout_s: float) -> SMTP:
        settings = self._settings
        sender = settings.sender
        return SMTP(
            hostname=settings.server,
            port=settings.port or DEFAULT_PORTS[settings.tls],
            username=settings.user,
            password=settings.password,
            use_tls=settings.tls == "tls",
            start_tls=settings.tls == "starttls",
            tls_context=self._tls,
            timeout=timeout_s,
            # The default does a blocking DNS lookup of this machine's name.
            local_hostname=sender.rpartition("@")[2],
        )

    def _handle_rejection(
        self, email: OutgoingEmail, reply: SMTPResponseException
    ) -> DeliveryResult:
        """Handle the rejection of one email, without delaying the others."""
        at_recipient, now = isinstance(reply, SMTPRecipientRefused), self._now()
        rejection = classify_smtp_reply(reply.code, reply.message, at_recipient=at_recipient)
        subject = "recipient" if at_recipient else "mail"
        reason = f"{self.endpoint} does not accept the {subject}: {_format_reply(reply.message)}"
        problem = AlertText(f"Email is not delivered. {redact_addresses(reason)}", rejection.remedy)
        logger.warning("email rejected kind=%s reason=%s", rejection.kind, redact_addresses(reason))
        self._outage_count = 0
        if rejection.kind is FailureKind.OPERATOR:
            self.health.record_failure(rejection.kind, problem, now)
            if rejection is QUOTA:
                self._pause_reason, self._digests_paused_until = reason, now + DIGEST_PAUSE_S
            wait_s = DIGEST_PAUSE_S if email.unsubscribe else 0.0
            return DeliveryResult(
                result="later", wait_s=wait_s, reason=f"{reason} {rejection.remedy}"
            )
        self._rejected.add(email.to)
        widespread = len(self._rejected) >= MAX_REJECTED
        if rejection.kind is FailureKind.ITEM:
            self.health.record_failure(
                FailureKind.OPERATOR if widespread else FailureKind.ITEM, problem, now
            )
            return DeliveryResult(result="refused", reason=reason)
        if widespread or not at_recipient:  # One full mailbox is not an outage.
            self.health.record_failure(FailureKind.TEMPORARY, problem, now)
        return DeliveryResult(result="later", reason=reason)

    def _handle_outage(self, error: Exception) -> DeliveryResult:
        """Handle a failure that would affect every email."""
        now = self._now()
        wait_s = backoff_s(self._outage_count, INITIAL_BACKOFF_S, MAX_BACKOFF_S)
        self._pause_reason, self._paused_until = self._explain_error(error), now + wait_s
        self._outage_count += 1
        logger.warning("mail server unavailable reason=%s", redact_addresses(self._pause_reason))
        problem = AlertText(
            f"Email is not delivered. {redact_addresses(self._pause_reason)}", _TEST_HINT
        )
        self.health.record_failure(_classify_connection_error(error), problem, now)
        return DeliveryResult(result="later", wait_s=wait_s, reason=self._pause_reason)

    def _explain_error(self, error: Exception) -> str:
        """Explain why the mail server is unusable, and how to fix it."""
        endpoint, settings = self.endpoint, self._settings
        causes = _exception_chain(error)
        if isinstance(error, SMTPResponseException) and 400 <= error.code < 500:
            return f"{endpoint} takes no mail for now: {_format_reply(error.message)}"
        if isinstance(error, SMTPAuthenticationError):
            if error.message.startswith(("5.7.139 ", "5.7.30 ")):
                return (
                    f"{endpoint} rejects the login: {_format_reply(error.message)}"
                    " If Microsoft 365 has turned off passwords for SMTP, use an SMTP relay."
                    " Hearth does not support OAuth."
                )
            return (
                f"{endpoint} rejected the username or password: {_format_reply(error.message)}"
                " Check mail.user and mail.password. Some providers require an app password."
            )
        if isinstance(error, SMTPSenderRefused):
            rejection = classify_smtp_reply(error.code, error.message, at_recipient=False)
            reply = _format_reply(error.message)
            if rejection in (QUOTA, LOGIN):
                return f"{endpoint} does not accept mail: {reply} {rejection.remedy}"
            return (
                f"{endpoint} does not accept mail from {settings.sender}: {reply} Set mail.sender"
                " to the account's address."
            )
        for cause in causes:
            if isinstance(cause, ssl.SSLCertVerificationError):
                return (
                    f"The certificate of {endpoint} is not valid:"
                    f" {_format_reply(cause.verify_message)} Set mail.server to the name in the"
                    " certificate."
                )
        if any(isinstance(cause, ssl.SSLError) for cause in causes):
            return f'{endpoint} does not use implicit TLS. Set mail.tls to "starttls".'
        if any(isinstance(cause, socket.gaierror) for cause in causes):
            return f"Cannot resolve {settings.server}. Check mail.server."
        has_timed_out = any(isinstance(cause, TimeoutError) for cause in causes)
        # A server that waits for a TLS handshake accepts the connection, and stays silent.
        if has_timed_out and settings.tls != "tls" and "ready message" in str(error):
            return (
                f'{endpoint} sends no greeting. If it expects SSL or TLS, set mail.tls to "tls".'
                " Otherwise, check mail.port."
            )
        if has_timed_out:
            return (
                f"{endpoint} is not responding. Check mail.server, mail.port and mail.tls, and"
                " whether a firewall blocks the port."
            )
        if any(isinstance(cause, ConnectionRefusedError) for cause in causes):
            return f"No mail server is listening on {endpoint}. Check mail.server and mail.port."
        if isinstance(error, SMTPResponseException):
            return f"{endpoint} refuses the connection: {_format_reply(error.message)}"
        if "STARTTLS" in str(error):
            return (
                f'{endpoint} offers no encryption. Set mail.tls to "tls", or to "none" for a mail'
                " server on this machine."
            )
        if isinstance(error, SMTPNotSupported) or "AUTH" in str(error):
            return (
                f"{endpoint} offers no login. Remove mail.user and mail.password,"
                " or check mail.port."
            )
        return f"The connection to {endpoint} failed: {_format_reply(str(error))}"


def _is_message_error(reply: SMTPResponseException) -> bool:
    """Return whether the error is specific to this email."""
    if isinstance(reply, SMTPSenderRefused):
        return reply.code == 552  # MAIL FROM announces the size.
    return isinstance(reply, SMTPRecipientRefused | SMTPDataError) and reply.code != SMTP_CLOSING


def _classify_connection_error(error: Exception) -> FailureKind:
    """Classify a failure of the connection, the login or the sender."""
    for cause in _exception_chain(error):
        if isinstance(cause, SMTPResponseException):
            return FailureKind.OPERATOR if cause.code >= 500 else FailureKind.TEMPORARY
        if isinstance(cause, ssl.SSLError) and not isinstance(cause, ssl.SSLEOFError):
            return FailureKind.OPERATOR
    return FailureKind.TEMPORARY if isinstance(error, OSError) else FailureKind.OPERATOR


def _header_address(text: str, name: str = "") -> Address:
    """Return an address for a header. Raises ValueError; Python's parser has other errors too."""
    if not text.isascii() and email_address_problem(text) is None:
        return Address(name, *text.split("@"))  # The parser predates RFC 6532.
    try:
        return Address(name, addr_spec=text)
    except (HeaderParseError, IndexError, AttributeError) as error:
        raise ValueError("no email address") from error


def _undeliverable(reason: str) -> DeliveryResult:
    logger.warning("email rejected kind=%s reason=%s", FailureKind.ITEM, reason)
    return DeliveryResult(result="refused", reason=reason)


async def _has_smtputf8(client: SMTP) -> bool:
    if client.is_ehlo_or_helo_needed:
        with suppress(SMTPHeloError):
            await client.ehlo()
    return client.supports_extension("smtputf8")


async def _disconnect(client: SMTP) -> None:
    """Close a connection. The email's outcome is already known, so errors are ignored."""
    with suppress(SMTPException, OSError):
        if client.is_connected:
            async with asyncio.timeout(1.0):
                await client.quit()
    client.close()


def _exception_chain(error: BaseException | None) -> list[BaseException]:
    chain: list[BaseException] = []
    while error is not None and len(chain) < 10:
        chain.append(error)
        error = error.__cause__ or error.__context__
    return chain


def _format_reply(text: str) -> str:
    """Format a server reply as one line ending in a period."""
    return truncate_line(text, 300).rstrip(".") + "."


def redact_addresses(text: str) -> str:
    """Remove email addresses from text, for logging."""
    return _ADDRESS.sub("…", text)
