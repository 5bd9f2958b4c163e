"""The replies of email providers: which emails are kept, and when the operators get an alert."""

import asyncio

import pytest
from msgspec.structs import replace

from hearth.core.notifications.email.ports import OutgoingEmail
from hearth.core.service_health import OUTAGE_THRESHOLD_S
from hearth.net.outbound import smtp
from hearth.net.outbound.smtp import DIGEST_PAUSE_S, MAX_REJECTED, SmtpMailer, SmtpSettings

HELLO = OutgoingEmail(to="dan@mail.test", subject="Hello", text="Hello\n")
RETRY, DROP = ("later", ""), ("refused", "")
LIMIT, LOGIN, SENDER, ASK = (
    ("later", advice)
    for advice in ("Raise the sending limit", "password", "Set mail.sender", "provider")
)

REPLIES = [
    # RFC 5321, RFC 4954, Postfix and Exim
    ("greeting", "421 Too busy", RETRY),
    ("greeting", "554 No service for you", ("later", "No service")),
    ("AUTH", "454 4.7.0 Temporary failure", RETRY),
    ("AUTH", "535 5.7.8 Wrong", LOGIN),
    ("MAIL", "451 4.3.0 Later", RETRY),
    ("MAIL", "530 5.7.0 Authentication required", LOGIN),
    ("MAIL", "552 5.3.4 Size", DROP),
    ("MAIL", "553 5.7.1 Not yours", SENDER),
    ("RCPT", "421 4.3.2 Shutting down", RETRY),
    ("RCPT", "450 4.2.0 Greylisted", RETRY),
    ("RCPT", "452 4.2.2 Over quota", RETRY),
    ("RCPT", "550 5.1.1 <unverified@mail.test> unknown in relay recipient table", DROP),
    ("RCPT", "550 Unrouteable", DROP),
    ("RCPT", "552 5.2.2 Quota exceeded", DROP),
    ("RCPT", "454 4.7.1 <dan@mail.test>: Relay access denied", LOGIN),
    ("RCPT", "550 relay not permitted", LOGIN),
    ("RCPT", "553 5.7.1 Sender address rejected", SENDER),
    ("RCPT", "554 5.7.1 Client host blocked by a spam list", ASK),
    (".", "452 4.3.1 No storage", RETRY),
    (".", "554 5.6.0 Malformed", DROP),
    (".", "554 5.7.1 Spam", DROP),
    (".", "554 No", ASK),
    ("RCPT", "504 5.5.2 <den>: Helo command rejected", SENDER),
    ("RCPT", "550 5.1.0 Sender rejected", SENDER),
    ("RCPT", "550 SMTP AUTH is required", LOGIN),
    ("RCPT", "503 This server requires authentication", LOGIN),
    ("RCPT", "550 Host is not permitted to relay", LOGIN),
    ("RCPT", "553 Not in rcpthosts (#5.7.1)", LOGIN),
    ("RCPT", "554 5.7.1 Listed by Spamhaus", ASK),
    ("RCPT", "550 5.2.1 This account is suspended", DROP),
    # Zoho
    (".", "550 5.4.6 Unusual sending activity", ASK),
    ("RCPT", "553 Relaying disallowed", SENDER),
    # Gmail
    ("RCPT", "550 5.2.1 The user is receiving mail at a rate that is too high", RETRY),
    ("AUTH", "534 5.7.9 Use an app password", LOGIN),
    ("DATA", "550-5.4.5 Enough\r\n550 5.4.5 for today", LIMIT),
    ("MAIL", "550 5.4.5 Enough", LIMIT),
    (".", "550 5.7.26 Unauthenticated", SENDER),
    # Microsoft 365
    ("AUTH", "535 5.7.139 Basic authentication is off", ("later", "OAuth")),
    ("RCPT", "550 5.4.1 Access denied", DROP),
    ("RCPT", "550 5.1.8 Bad outbound sender", SENDER),
    (".", "432 4.3.2 Concurrent connections limit", RETRY),
    (".", "554 5.2.0 SubmissionQuotaExceededException", LIMIT),
    (".", "554 5.2.0 OutboundSpamException", ASK),
    (".", "554 5.2.252 SendAsDenied", SENDER),
    (".", "550 5.2.122 Recipient's per hour limit", RETRY),
    (".", "550 5.7.501 Spam abuse", ASK),
    # Amazon SES, SendGrid and GMX
    (".", "454 Maximum sending rate exceeded", RETRY),
    (".", "454 Daily message quota exceeded", LIMIT),
    (".", "554 Address is not verified", SENDER),
    (".", "550 No verified Sender Identity", SENDER),
    ("RCPT", "550 Try again later", RETRY),
]

USUAL = {
    "greeting": "220 Hello", "EHLO": "250-Hello\r\n250 AUTH PLAIN", "AUTH": "235 OK",
    "DATA": "354 Go on", "QUIT": "221 Bye",
}  # fmt: skip


class Provider:
    """A mail server with scripted replies, its client, and the client's alert."""

    def __init__(self):
        self.replies, self.now, self.alert, self.delay_s = {}, 0.0, None, 0.0

    def connect(self, port):
        account = SmtpSettings(server="127.0.0.1", port=port, tls="none", name="Den",
                              sender="den@mail.test", user="den", password="hush")  # fmt: skip
        self.smtp = SmtpMailer(account, lambda: self.now)
        self.smtp.health.connect(lambda problem: setattr(self, "alert", problem))

    async def send(self, **fields):
        return (await self.smtp.send(replace(HELLO, **fields))).result

    async def serve(self, reader, writer):
        step = "greeting"
        while step:
            reply = (USUAL | self.replies).get(step, "250 OK")
            writer.write(f"{reply}\r\n".encode())
            if reply.startswith("354"):
                await reader.readuntil(b"\r\n.\r\n")
                await asyncio.sleep(self.delay_s)
                step = "."
            else:
                step = "" if step == "QUIT" else (await reader.readline())[:4].decode()
        writer.close()


@pytest.fixture
async def provider():
    created = Provider()
    async with await asyncio.start_server(created.serve, "127.0.0.1", 0) as server:
        created.connect(server.sockets[0].getsockname()[1])
        yield created


@pytest.mark.parametrize(("step", "reply", "expected"), REPLIES)
async def test_each_reply_has_its_meaning(provider, step, reply, expected):
    result, advice = expected
    provider.replies = {step: reply}
    assert (await provider.send(), bool(provider.alert)) == (result, bool(advice))
    assert advice in str(provider.alert)
    assert "dan@" not in str(provider.alert)
    provider.replies, provider.now = {}, 60
    assert (await provider.send(), provider.alert) == ("sent", None)


@pytest.mark.parametrize(("step", "alerts"), [("greeting", True), (".", True), ("RCPT", False)])
async def test_a_long_outage_raises_an_alert(provider, step, alerts):
    provider.replies = {step: "451 Later"}
    await provider.send()
    provider.now = OUTAGE_THRESHOLD_S
    assert (await provider.send(), bool(provider.alert)) == ("later", alerts)


async def test_an_alert_follows_its_cause_but_not_request_ids(provider):
    async def alert_after(step, reply):
        provider.replies, provider.now = {step: reply}, provider.now + OUTAGE_THRESHOLD_S
        await provider.send()
        return provider.alert

    await alert_after("greeting", "421 Busy")
    outage = await alert_after("greeting", "421 Busy")
    assert await alert_after("greeting", "421 Restarting") == outage
    rejection = await alert_after("AUTH", "535 5.7.8 Wrong a1-bc")
    assert "password" in rejection.text
    assert await alert_after("AUTH", "535 5.7.8 Wrong d2-ef") == rejection
    assert "Set mail.sender" in (await alert_after("MAIL", "553 Not yours")).text


async def test_rejections_of_everybody_raise_an_alert(provider):
    provider.replies = {"RCPT": "550 No"}
    for number in range(MAX_REJECTED):
        assert provider.alert is None
        await provider.send(to=f"{number}@mail.test")
    assert provider.alert is not None


async def test_digests_leave_a_scarce_quota_to_other_mail(provider):
    provider.replies = {"DATA": "550 5.4.5 Enough"}
    await provider.send()
    provider.replies = {}
    assert await provider.send(unsubscribe="https://den.test") == "later"
    assert await provider.send() == "sent"
    provider.now = DIGEST_PAUSE_S
    assert await provider.send(unsubscribe="https://den.test") == "sent"


@pytest.mark.slow
async def test_a_confirmation_may_take_longer_than_the_login(provider, monkeypatch):
    monkeypatch.setattr(smtp, "CONNECT_TIMEOUT_S", 2)
    provider.delay_s = 2.5
    assert await provider.send() == "sent"
