"""Email addresses, password resets and warnings, with a real mail server on loopback."""

from sqlite3 import IntegrityError
from typing import Any

import pytest

from hearth.actions.users.email_addresses import CONFIRMATION_TTL_HOURS
from hearth.actions.users.email_queue import MAX_HOURLY_PER_ADDRESS, send_due_emails
from hearth.core.errors import FEATURE_DISABLED, INVALID_FORM, INVALID_LINK, INVALID_MFA_CODE
from hearth.core.i18n.negotiation import get_translations
from tests.support.actions.accounts import (
    PASSWORD,
    add_passkey,
    call_with_token,
    create_link_code,
    enable_totp,
    expect_error,
    log_in,
    operate,
    register,
    totp_code,
)
from tests.support.actions.app import AppHarness
from tests.support.actions.email import ADDRESS, box, register_confirmed
from tests.support.harness import poll_until, wait_until
from tests.support.services.smtp import Mailbox, link_in, text_of

__all__ = ["box"]

FIREFOX = {"agent": "Mozilla/5.0 (X11; Linux x86_64) Firefox/153.0", "address": "203.0.113.9"}


async def forgotten(app: AppHarness, box: Mailbox, login: str) -> str:
    """Ask for a new password, and return the code in the email."""
    await call_with_token(app, None, "forgot_password", {"login": login})
    await poll_until(lambda: app.run_job(send_due_emails))
    return link_in(await box.next("Set a new password")).partition("#reset=")[2]


async def test_an_address_is_confirmed_by_its_link(app: AppHarness, box: Mailbox) -> None:
    token = await register(app, "dan")
    body = {"email": f" {ADDRESS} ", "password": PASSWORD}
    shown = await call_with_token(app, token, "update_my_user", body)
    assert (shown["email"], shown["verified"]) == (ADDRESS, False)
    await app.run_job(send_due_emails)
    email = await box.next("Confirm")
    assert email["To"] == ADDRESS
    assert email["From"] == "Den <hearth@mail.test>"
    link = link_in(email).partition("#verify=")[2]
    assert link in text_of(email, "html")
    app.take_events()
    for _ in range(2):  # Email programs may open a link before the user does.
        await call_with_token(app, None, "verify_email", {"token": link})
    assert app.take_events() == ["USER_UPDATE"]
    me = await call_with_token(app, token, "get_my_user")
    assert (me["email"], me["verified"]) == (ADDRESS, True)
    stored = repr(await app.leader.metadata.get_email_address(int(me["id"])))
    assert ADDRESS not in stored


async def test_a_new_passkey_and_its_log_in_are_reported(app: AppHarness, box: Mailbox) -> None:
    device, _ = await add_passkey(app, await register_confirmed(app, box))
    await app.run_job(send_due_emails)
    assert link_in(await box.next("new login method")).endswith("/settings/security")
    body = device.get(await call_with_token(app, None, "start_passkey_login"))
    await call_with_token(app, None, "login_with_passkey", body, **FIREFOX)
    await poll_until(lambda: app.run_job(send_due_emails))
    assert "Firefox" in text_of(await box.next("New login"))


async def test_the_operator_takes_an_account_back(app: AppHarness, box: Mailbox) -> None:
    await register_confirmed(app, box)
    mailed = await forgotten(app, box, "dan")
    await operate(app, "recover_user", {"user": "dan", "remove": {"password": True}})
    await expect_error(app, INVALID_FORM, None, "login", {"login": "dan", "password": PASSWORD})
    body = {"token": mailed, "password": PASSWORD}
    await expect_error(app, INVALID_LINK, None, "reset_password", body)
    assert (await operate(app, "show_account", {"user": "dan"})).email is None


async def test_a_new_address_needs_the_password(app: AppHarness, box: Mailbox) -> None:
    token = await register(app, "dan")
    for more in ({}, {"password": "wrong horse"}):
        await expect_error(app, INVALID_FORM, token, "update_my_user", {"email": ADDRESS, **more})
    for wrong in (
        "dan",
        "d an@x",
        "dan@x\r\nBcc: eve@x",
        "a@b@c",
        "dan@-x",
        ".a@x",
        "@x",
        "=?utf-8?q?eve?=@x",
        "d\u202ean@x",
    ):
        app.clock.seconds += 60
        body = {"email": wrong, "password": PASSWORD}
        error = await expect_error(app, INVALID_FORM, token, "update_my_user", body)
        assert error.extra["errors"]["email"]["_errors"][0]["code"] == "EMAIL_TYPE_INVALID_EMAIL"
    # Clients that send the whole account with another change need no password.
    await call_with_token(app, token, "update_my_user", {"email": None, "global_name": "Dan"})
    assert await app.run_job(send_due_emails) == 0


async def test_the_old_address_hears_of_a_change(app: AppHarness, box: Mailbox) -> None:
    token = await register_confirmed(app, box)
    reset = await forgotten(app, box, "dan")
    await call_with_token(
        app, token, "update_my_user", {"email": "new@mail.test", "password": PASSWORD}
    )
    await app.run_job(send_due_emails)
    assert (await box.next("was changed"))["To"] == ADDRESS
    newer = await box.next("Confirm")
    assert newer["To"] == "new@mail.test"
    # A link that was mailed to the old address is worth nothing now.
    body = {"token": reset, "password": "another horse"}
    await expect_error(app, INVALID_LINK, None, "reset_password", body)
    await call_with_token(app, token, "update_my_user", {"email": None, "password": PASSWORD})
    link = link_in(newer).partition("#verify=")[2]
    await expect_error(app, INVALID_LINK, None, "verify_email", {"token": link})
    assert (await call_with_token(app, token, "get_my_user"))["email"] is None


async def test_confirmation_links_expire_and_can_be_sent_again(
    app: AppHarness, box: Mailbox
) -> None:
    token = await register(app, "dan")
    await expect_error(app, INVALID_FORM, token, "resend_verification", None)
    await call_with_token(app, token, "update_my_user", {"email": ADDRESS, "password": PASSWORD})
    await app.run_job(send_due_emails)
    first = link_in(await box.next("Confirm")).partition("#verify=")[2]
    app.clock.seconds += CONFIRMATION_TTL_HOURS * 3600
    await expect_error(app, INVALID_LINK, None, "verify_email", {"token": first})
    await expect_error(app, INVALID_LINK, None, "verify_email", {"token": "x"})
    await call_with_token(app, token, "resend_verification")
    await app.run_job(send_due_emails)
    again = link_in(await box.next("Confirm")).partition("#verify=")[2]
    await call_with_token(app, None, "verify_email", {"token": again})
    await call_with_token(app, None, "verify_email", {"token": first})  # It only reports success.
    await call_with_token(app, token, "resend_verification")
    assert await app.run_job(send_due_emails) == 0


async def test_a_password_is_reset_by_mail(app: AppHarness, box: Mailbox) -> None:
    token = await register_confirmed(app, box)
    for login in (ADDRESS.upper(), "DAN"):
        reset = await forgotten(app, box, login)
    body = {"token": reset, "password": "another horse"}
    fresh = (await call_with_token(app, None, "reset_password", body))["token"]
    assert await app.entry.tokens.authenticate(token) is None
    assert await app.entry.tokens.authenticate(fresh) is not None
    await expect_error(app, INVALID_LINK, None, "reset_password", body)
    await app.run_job(send_due_emails)
    assert (await box.next("password was changed"))["To"] == ADDRESS
    # A link of the operator sets a password too, and voids the links in emails.
    mailed = await forgotten(app, box, "dan")
    me = int((await call_with_token(app, fresh, "get_my_user"))["id"])
    operators = await create_link_code(app.leader, "reset", me)
    await call_with_token(
        app, None, "reset_password", {"token": operators, "password": "third horse"}
    )
    await expect_error(app, INVALID_LINK, None, "reset_password", {**body, "token": mailed})


async def test_unknown_names_get_the_same_answer(app: AppHarness, box: Mailbox) -> None:
    await register(app, "eve")
    for login in ("eve", "nobody", "nobody@mail.test", "a\nb", "\0"):
        assert await call_with_token(app, None, "forgot_password", {"login": login}) is None
    await wait_until(lambda: not len(app.entry.tasks))
    assert await app.run_job(send_due_emails) == 0


async def test_a_mailed_link_does_not_replace_the_second_factor(
    app: AppHarness, box: Mailbox
) -> None:
    token = await register_confirmed(app, box)
    await enable_totp(app, token)
    reset = await forgotten(app, box, "dan")
    body: dict[str, Any] = {"token": reset, "password": "another horse"}
    requested = await call_with_token(app, None, "reset_password", body)
    assert (requested["mfa"], requested["totp"], "token" in requested) == (True, True, False)
    wrong = {**body, "code": "000000"}
    await expect_error(app, INVALID_MFA_CODE, None, "reset_password", wrong)
    app.clock.seconds += 30
    assert (await call_with_token(app, None, "reset_password", {**body, "code": totp_code(app)}))[
        "token"
    ]


async def test_an_address_can_stand_for_the_username(app: AppHarness, box: Mailbox) -> None:
    await register_confirmed(app, box)
    assert (await log_in(app, ADDRESS.upper()))["token"]
    await expect_error(
        app, INVALID_FORM, None, "login", {"login": ADDRESS, "password": "wrong horse"}
    )
    # An address of two accounts names neither.
    await register_confirmed(app, box, "eve")
    await expect_error(app, INVALID_FORM, None, "login", {"login": ADDRESS, "password": PASSWORD})


async def test_a_log_in_from_a_new_device_is_reported_once(app: AppHarness, box: Mailbox) -> None:
    token = await register_confirmed(app, box)
    await call_with_token(
        app, token, "update_notification_preferences", {"time_zone": "Asia/Tokyo"}
    )
    for _ in range(2):
        await log_in(app, "dan", **FIREFOX)
        await wait_until(lambda: not len(app.entry.tasks))
    assert await app.run_job(send_due_emails) == 1
    text = text_of(await box.next("New login"))
    assert "Firefox on Linux, from the address 203.0.113.9" in text
    assert " JST" in text


async def test_mails_are_in_the_language_of_the_account(app: AppHarness, box: Mailbox) -> None:
    german = {"language": "de-AT,de;q=0.9,en;q=0.5"}
    token = await register_confirmed(app, box)
    # The browser decides until the account has a language.
    await call_with_token(app, None, "forgot_password", {"login": "dan"}, **german)
    await poll_until(lambda: app.run_job(send_due_emails))
    texts = get_translations("de")
    email = await box.next(texts.reset.subject)
    assert texts.reset.text[0].format(user="dan", server="Hearth") in text_of(email)
    assert '<html lang="de">' in text_of(email, "html")
    await log_in(app, "dan", **FIREFOX, **german)
    await poll_until(lambda: app.run_job(send_due_emails))
    device = texts.device.format(client="Firefox", system="Linux")
    assert device in text_of(await box.next(texts.login.subject))
    assert (await call_with_token(app, token, "get_my_user"))["locale"] == "de"
    app.take_events()
    await call_with_token(app, token, "update_user_settings", {"locale": "en-GB"})
    assert app.take_events() == ["USER_SETTINGS_UPDATE", "USER_UPDATE"]
    await log_in(app, "dan", **FIREFOX, **german)
    await call_with_token(app, None, "forgot_password", {"login": "dan"}, **german)
    await poll_until(lambda: app.run_job(send_due_emails))
    assert text_of(await box.next("Set a new password")).startswith("You can set")


async def test_new_accounts_have_the_language_of_their_browser(app: AppHarness) -> None:
    app.entry.settings.registration = "open"
    for header, locale in (("de-DE,en;q=0.9", "de"), ("eo,en-GB;q=0.8", "en-GB"), ("eo", "en-US")):
        body = {"username": f"dan_{locale.lower().replace('-', '_')}", "password": PASSWORD}
        token = (await call_with_token(app, None, "register", body, language=header))["token"]
        assert (await call_with_token(app, token, "get_my_user"))["locale"] == locale
        settings = await call_with_token(app, token, "get_user_settings")
        assert (settings["locale"], settings["locale_confirmed"]) == (locale, header != "eo")
        settings = await call_with_token(app, token, "update_user_settings", {"locale": "en-US"})
        assert settings["locale_confirmed"]


async def test_a_device_stays_known_at_another_address(app: AppHarness, box: Mailbox) -> None:
    await register_confirmed(app, box)
    facts: list[tuple[dict[str, str], int]] = [
        ({"fingerprint": "laptop"}, 1),
        ({"fingerprint": "laptop", "address": "198.51.100.7"}, 0),
        ({"fingerprint": "tablet"}, 1),
        # Programs without an ID are known by their network.
        ({}, 1),
        ({"address": "203.0.7.7"}, 0),
        ({"address": "198.51.100.7"}, 1),
    ]
    for login_details, expected_emails in facts:
        await log_in(app, "dan", **{**FIREFOX, **login_details})
        await wait_until(lambda: not len(app.entry.tasks))
        assert await app.run_job(send_due_emails) == expected_emails, login_details


async def test_nobody_can_flood_an_address(app: AppHarness, box: Mailbox) -> None:
    await register_confirmed(app, box)
    for _ in range(MAX_HOURLY_PER_ADDRESS + 3):
        await call_with_token(app, None, "forgot_password", {"login": "dan"})
        await wait_until(lambda: not len(app.entry.tasks))
    assert await app.run_job(send_due_emails) == MAX_HOURLY_PER_ADDRESS


async def test_without_a_mail_server_addresses_are_ignored(app: AppHarness) -> None:
    token = await register(app, "dan")
    assert (await call_with_token(app, None, "get_registration"))["mail"] is False
    shown = await call_with_token(
        app, token, "update_my_user", {"email": ADDRESS, "global_name": "Dan"}
    )
    assert (shown["email"], shown["verified"]) == (None, True)
    await expect_error(app, FEATURE_DISABLED, None, "forgot_password", {"login": "dan"})
    await expect_error(app, FEATURE_DISABLED, token, "resend_verification", None)


# The queue


@pytest.mark.low_thresholds
async def test_emails_wait_for_a_server_that_is_away(app: AppHarness, box: Mailbox) -> None:
    token = await register(app, "dan")
    box.answer = "451 Try again later"
    await call_with_token(app, token, "update_my_user", {"email": ADDRESS, "password": PASSWORD})
    assert await app.run_job(send_due_emails) == await app.run_job(send_due_emails) == 0
    assert box.tries == 1, "the second attempt waits"
    box.answer = ""
    app.clock.seconds += 30
    assert await app.run_job(send_due_emails) == 1
    assert await app.leader.metadata.list_due_emails(1 << 60, 10) == []


async def test_a_sending_limit_keeps_the_email_and_its_id(app: AppHarness, box: Mailbox) -> None:
    token = await register(app, "dan")
    box.data_answer = "550 5.4.5 Daily limit"
    await call_with_token(app, token, "update_my_user", {"email": ADDRESS, "password": PASSWORD})
    assert await app.run_job(send_due_emails) == 0
    box.data_answer = ""
    app.clock.seconds += 30
    assert await app.run_job(send_due_emails) == 1
    first, second = box.letters
    assert first["Message-ID"] == second["Message-ID"]


async def test_rejected_and_expired_emails_leave_the_queue(app: AppHarness, box: Mailbox) -> None:
    token = await register(app, "dan")
    for answer, wait_s in (("550 No such user", 0), ("451 Later", CONFIRMATION_TTL_HOURS * 3600)):
        box.answer = answer
        body = {"email": f"{len(answer)}@mail.test", "password": PASSWORD}
        await call_with_token(app, token, "update_my_user", body)
        assert await app.run_job(send_due_emails) == 0
        app.clock.seconds += wait_s
        await app.run_job(send_due_emails)
        assert await app.leader.metadata.list_due_emails(1 << 60, 10) == []


async def test_an_email_that_stays_in_the_queue_is_sent_once(app: AppHarness, box: Mailbox) -> None:
    """A full disk can refuse to delete an email that was sent."""
    token = await register(app, "dan")
    await call_with_token(app, token, "update_my_user", {"email": ADDRESS, "password": PASSWORD})

    async def run(sql: str) -> None:
        await app.leader.metadata._database.write(lambda c: c.execute(sql))  # type: ignore[attr-defined]

    await run("CREATE TRIGGER stay BEFORE DELETE ON letters BEGIN SELECT RAISE(ABORT, ''); END")
    for _ in range(2):
        with pytest.raises(IntegrityError):
            await app.run_job(send_due_emails)
    await run("DROP TRIGGER stay")
    assert await app.run_job(send_due_emails) == 0
    assert await app.leader.metadata.list_due_emails(1 << 60, 10) == []
    assert len(box.letters) == 1


async def test_an_internationalized_domain_works_in_both_spellings(
    app: AppHarness, box: Mailbox
) -> None:
    await register_confirmed(app, box, address="dan@Straße.test")
    assert await forgotten(app, box, "dan@xn--strae-oqa.test")
    assert box.recipients == ["dan@xn--strae-oqa.test"] * 2
