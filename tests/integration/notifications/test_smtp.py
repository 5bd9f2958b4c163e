"""The connection to the mail server, and what Hearth says about each of its failures."""

import asyncio
import json
import ssl
from collections.abc import AsyncGenerator
from pathlib import Path
from socket import socket
from typing import Any

import aiohttp
import pytest

from hearth.core.encryption import seal_ticket
from hearth.core.i18n.negotiation import get_translations
from hearth.core.notifications.email.models import email_address_problem
from hearth.core.notifications.email.ports import OutgoingEmail
from hearth.core.notifications.email.templates import EmailQuote, render_email, truncate_line
from hearth.net.outbound import smtp as outbound_smtp
from hearth.net.outbound.smtp import INITIAL_BACKOFF_S, SmtpMailer, SmtpSettings, redact_addresses
from hearth.store.secret_key import load_secret_key
from tests.support.cli import hearth
from tests.support.harness import PASSWORD, Server, wait_until
from tests.support.services.smtp import Mailbox, link_in, mailbox, text_of

HELLO = OutgoingEmail(to="dan@mail.test", subject="Hello", text="Hello\n")


@pytest.fixture
async def box() -> AsyncGenerator[Mailbox]:
    async with mailbox() as created:
        yield created


def smtp_at(port: int, **more: Any) -> SmtpMailer:
    account: dict[str, Any] = {"server": "127.0.0.1", "tls": "none", "name": "Den"}
    return SmtpMailer(SmtpSettings(port=port, sender="hearth@mail.test", **{**account, **more}))


async def test_names_cannot_add_headers_or_html(box: Mailbox) -> None:
    evil = "Ann\r\nBcc: eve@mail.test\r\n\r\n<script>\u2028\0"
    quote = EmailQuote(
        truncate_line(evil), "<b>bold</b>\r\n.\r\nQUIT", "https://den.test/channels/1/2/3"
    )
    link = "https://den.test/unsubscribe/" + "Ab0-_" * 30
    email = render_email("dan@mail.test", f"Missed: {evil}", [quote], unsubscribe=link)
    assert (await smtp_at(box.port, name=evil).send(email)).result == "sent"
    (found,) = box.letters
    assert box.recipients == ["dan@mail.test"]
    assert found["Bcc"] is None
    assert found["Subject"] == "Missed: Ann Bcc: eve@mail.test <script>"
    assert found["From"].addresses[0].addr_spec == "hearth@mail.test"
    # An encoded URL would be useless to the program that reads the header.
    assert found["List-Unsubscribe"] == f"<{link}>"
    assert found["List-Unsubscribe-Post"] == "List-Unsubscribe=One-Click"
    assert "<b>bold</b>\n.\nQUIT" in text_of(found)
    html = text_of(found, "html")
    assert "<script>" not in html
    assert "&lt;b&gt;bold" in html


async def test_rejections_of_an_email_do_not_stop_the_others(box: Mailbox) -> None:
    smtp = smtp_at(box.port)
    box.answer = "550 dan@mail.test is unknown"
    sent = await smtp.send(HELLO)
    assert (sent.result, "does not accept the recipient" in sent.reason) == ("refused", True)
    assert "dan" not in redact_addresses(sent.reason)
    box.answer = "451 Later"
    assert (await smtp.send(HELLO)).result == "later"
    box.answer = ""
    assert (await smtp.send(HELLO)).result == "sent"
    wrong = OutgoingEmail(to="dan@mail.test\r\nBcc: eve@mail.test", subject="x", text="x")
    assert (await smtp.send(wrong)).result == "refused"


async def test_a_server_that_hangs_is_left_alone_for_a_while(
    box: Mailbox, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(outbound_smtp, "SEND_TIMEOUT_S", 0.3)
    box.hangs = True
    now = [0.0]
    account = SmtpSettings(
        server="127.0.0.1", port=box.port, tls="none", sender="hearth@mail.test", name="Den"
    )
    smtp = SmtpMailer(account, lambda: now[0])
    first, second = await smtp.send(HELLO), await smtp.send(HELLO)
    assert "is not responding" in first.reason
    assert (second.result, second.wait_s, box.tries) == ("later", INITIAL_BACKOFF_S, 1)
    box.hangs = False
    now[0] += INITIAL_BACKOFF_S
    assert (await smtp.send(HELLO)).result == "sent"


async def test_hearth_logs_in_after_starttls(tmp_path: Path) -> None:
    data = tmp_path / "data"
    created = await asyncio.to_thread(
        hearth, "admin", "--json", "--data", data, "cert", "--name", "localhost"
    )
    (data / "metadata.db").touch()  # The command wants the data of a server.
    files = json.loads(created.stdout)
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(files["certificate"], files["key"])
    async with mailbox(tls_context=tls, auth_required=True) as box:
        box.password = "correct horse"
        env = {
            "SSL_CERT_FILE": str(data / "tls" / "ca.pem"),
            "HEARTH_MAIL_SERVER": "localhost",
            "HEARTH_MAIL_PORT": str(box.port),
            "HEARTH_MAIL_SENDER": "hearth@mail.test",
            "HEARTH_MAIL_USER": "hearth",
            "HEARTH_MAIL_PASSWORD": "correct horse",
        }
        args = ("doctor", "mail", "dan@mail.test", "--data", data)
        done = await asyncio.to_thread(hearth, *args, **env)
        assert (done.returncode, done.stderr) == (0, "")
        plain = await asyncio.to_thread(hearth, *args, **env, HEARTH_MAIL_TLS="none")
        assert plain.returncode == 1
        assert len(box.letters) == 1


async def test_a_port_that_waits_for_tls_is_explained(monkeypatch) -> None:
    monkeypatch.setattr("hearth.net.outbound.smtp.CONNECT_TIMEOUT_S", 0.2)
    with socket() as silent:
        silent.bind(("127.0.0.1", 0))
        silent.listen()
        sent = await smtp_at(silent.getsockname()[1], tls="starttls").send(HELLO)
    assert 'set mail.tls to "tls"' in sent.reason


async def test_each_failure_is_explained(box: Mailbox, tmp_path: Path) -> None:
    # A port that is bound and does not listen rejects connections, and stays the test's own.
    closed = socket()
    closed.bind(("127.0.0.1", 0))
    port = closed.getsockname()[1]
    created = await asyncio.to_thread(
        hearth, "admin", "--json", "--data", tmp_path, "cert", "--name", "other.test"
    )
    files = json.loads(created.stdout)
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(files["certificate"], files["key"])
    async with mailbox(tls_context=tls) as secure, mailbox(auth_require_tls=False) as guarded:
        guarded.password = "correct horse"
        failures = {
            "No mail server is listening on": smtp_at(port),
            'Set mail.tls to "starttls"': smtp_at(box.port, tls="tls"),
            "offers no encryption": smtp_at(box.port, tls="starttls"),
            "is not valid: ": smtp_at(secure.port, tls="starttls"),
            "rejected the username or password": smtp_at(
                guarded.port, user="den", password="wrong"
            ),
        }
        for reason, smtp in failures.items():
            sent = await smtp.send(HELLO)
            assert (sent.result, reason in sent.reason) == ("later", True), sent.reason
        right = smtp_at(guarded.port, user="den", password="correct horse")
        assert (await right.send(HELLO)).result == "sent"
    closed.close()


async def test_one_click_ends_digests_and_opening_the_page_does_not(server: Server) -> None:
    ann = server.create_user("ann")
    code = seal_ticket(load_secret_key(server.data), "unsubscribe", str(ann.id).encode(), bytes(16))

    async def digest_frequency() -> str:
        return (await ann.get("/users/@me/notification-preferences")).body["mail"]

    async with aiohttp.ClientSession() as mail_program:
        url = f"{server.url}/unsubscribe/{code}"
        async with mail_program.get(url) as page:
            assert (page.status, "Stop these emails?" in await page.text()) == (200, True)
        async with mail_program.get(url, headers={"Accept-Language": "de"}) as page:
            assert '<html lang="de">' in await page.text()
            assert get_translations("de").unsubscribe.ask in await page.text()
        assert await digest_frequency() == "hourly"
        async with mail_program.post(f"{url}x", data={}) as wrong:
            assert wrong.status == 404
        one_click = {"List-Unsubscribe": "One-Click"}
        async with mail_program.post(url, data=one_click) as done:
            assert (done.status, "no more of these emails" in await done.text()) == (200, True)
    assert await digest_frequency() == "never"
    await ann.close()


async def test_emails_survive_a_kill(box: Mailbox, tmp_path: Path) -> None:
    env = {
        "HEARTH_MAIL_SERVER": "127.0.0.1",
        "HEARTH_MAIL_PORT": str(box.port),
        "HEARTH_MAIL_SENDER": "hearth@mail.test",
        "HEARTH_MAIL_TLS": "none",
    }
    server = Server(tmp_path / "data")
    server.env |= env
    await asyncio.to_thread(server.start)
    dan = await asyncio.to_thread(server.create_user, "dan", PASSWORD)
    box.hangs = True
    body = {"email": "dan@mail.test", "password": PASSWORD}
    assert (await dan.patch("/users/@me", body)).body["verified"] is False
    await wait_until(lambda: box.tries)
    server.kill()
    box.hangs = False
    await asyncio.to_thread(server.start)
    link = link_in(await box.next("Confirm"))
    response = await dan.post("/auth/verify", {"token": link.partition("#verify=")[2]})
    assert response.body == {"user_id": str(dan.id)}
    shown = await asyncio.to_thread(server.admin_call, "show_account", {"user": "dan"})
    assert (shown["email"], shown["verified"]) == ("dan@mail.test", True)
    assert "mail.test" not in server.log.read_text()
    await dan.close()
    assert await asyncio.to_thread(server.stop) == 0


async def test_the_command_sends_a_test_mail_or_says_why_not(box: Mailbox, tmp_path: Path) -> None:
    (tmp_path / "metadata.db").touch()
    args = ("doctor", "mail", "dan@mail.test", "--data", tmp_path)
    off = await asyncio.to_thread(hearth, *args)
    assert (off.returncode, "Email is off" in off.stderr) == (1, True)
    env = {
        "HEARTH_MAIL_SERVER": "127.0.0.1",
        "HEARTH_MAIL_PORT": str(box.port),
        "HEARTH_MAIL_SENDER": "hearth@mail.test",
    }
    wrong = await asyncio.to_thread(hearth, *args, **env)
    assert (wrong.returncode, "offers no encryption" in wrong.stderr) == (1, True)
    assert wrong.stderr.count("\n") == 1
    done = await asyncio.to_thread(hearth, *args, **env, HEARTH_MAIL_TLS="none")
    assert (done.returncode, done.stderr) == (0, "")
    assert "Set http.public_url" in done.stdout
    assert (await box.next("Test email"))["To"] == "dan@mail.test"


async def test_a_non_ascii_mailbox_needs_smtputf8(box: Mailbox) -> None:
    email = OutgoingEmail(to="डाक@bücher.test", subject="Grüße", text="Grüße\n")
    assert email_address_problem(email.to) is None
    smtp = smtp_at(box.port)
    sent = await smtp.send(email)
    assert sent.result == "refused"
    assert "SMTPUTF8" in sent.reason
    assert (await smtp.send(HELLO)).result == "sent"
    async with mailbox(enable_SMTPUTF8=True) as modern:
        assert (await smtp_at(modern.port).send(email)).result == "sent"
        assert modern.recipients == [modern.letters[0]["To"]] == ["डाक@xn--bcher-kva.test"]
