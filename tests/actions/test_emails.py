"""E-mail addresses, password resets and warnings, with a real mail server on loopback."""

from collections.abc import AsyncGenerator
from sqlite3 import IntegrityError
from typing import Any

import pytest

from hearth.actions.people.emails import CONFIRM_HOURS
from hearth.actions.people.letters import MOST_TO_ADDRESS, deliver
from hearth.core.account_errors import INVALID_MFA_CODE
from hearth.core.errors import FEATURE_DISABLED, INVALID_FORM, INVALID_LINK
from hearth.net.outside.mail import MailAccount, Smtp
from tests.actions.accounts import (
    PASSWORD,
    add_passkey,
    code,
    code_of,
    do,
    enable,
    join,
    log_in,
    operate,
    refused,
)
from tests.actions.house import House
from tests.harness import until, until_yes
from tests.mailbox import Mailbox, link_in, mailbox, text_of

ADDRESS = "dan@mail.test"
FIREFOX = {"agent": "Mozilla/5.0 (X11; Linux x86_64) Firefox/153.0", "address": "203.0.113.9"}


@pytest.fixture
async def box(house: House) -> AsyncGenerator[Mailbox]:
    """Run a mail server, and let both worlds use it."""
    async with mailbox() as made:
        account = MailAccount(
            server="127.0.0.1", port=made.port, tls="none", sender="hearth@mail.test", name="Den"
        )
        for world in (house.owner, house.entry):
            world.mail.mailer = Smtp(account, world.clock.now)
        yield made


async def confirmed(house: House, box: Mailbox, name: str = "dan", address: str = ADDRESS) -> str:
    """Register a person with a confirmed address, and return the token."""
    token = await join(house, name)
    await do(house, token, "update_my_user", {"email": address, "password": PASSWORD})
    await deliver(house.owner)
    link = link_in(await box.next("Confirm"))
    await do(house, None, "verify_email", {"token": link.partition("#verify=")[2]})
    return token


async def forgotten(house: House, box: Mailbox, login: str) -> str:
    """Ask for a new password, and return the code in the mail."""
    await do(house, None, "forgot_password", {"login": login})
    await until_yes(lambda: deliver(house.owner))
    return link_in(await box.next("Set a new password")).partition("#reset=")[2]


async def test_an_address_is_confirmed_by_its_link(house: House, box: Mailbox) -> None:
    token = await join(house, "dan")
    body = {"email": f" {ADDRESS} ", "password": PASSWORD}
    shown = await do(house, token, "update_my_user", body)
    assert (shown["email"], shown["verified"]) == (ADDRESS, False)
    await deliver(house.owner)
    letter = await box.next("Confirm")
    assert letter["To"] == ADDRESS
    assert letter["From"] == "Den <hearth@mail.test>"
    link = link_in(letter).partition("#verify=")[2]
    assert link in text_of(letter, "html")
    house.told()
    for _ in range(2):  # Mail programs may open a link before the person does.
        await do(house, None, "verify_email", {"token": link})
    assert house.told() == ["USER_UPDATE"]
    me = await do(house, token, "get_my_user")
    assert (me["email"], me["verified"]) == (ADDRESS, True)
    stored = repr(await house.owner.directory.mail_address(int(me["id"])))
    assert ADDRESS not in stored


async def test_a_new_passkey_and_its_log_in_are_reported(house: House, box: Mailbox) -> None:
    device, _ = await add_passkey(house, await confirmed(house, box))
    await deliver(house.owner)
    assert link_in(await box.next("new way to log in")).endswith("/settings/security")
    body = device.get(await do(house, None, "start_passkey_login"))
    await do(house, None, "login_with_passkey", body, **FIREFOX)
    await until_yes(lambda: deliver(house.owner))
    assert "Firefox" in text_of(await box.next("New log-in"))


async def test_the_operator_takes_an_account_back(house: House, box: Mailbox) -> None:
    await confirmed(house, box)
    mailed = await forgotten(house, box, "dan")
    await operate(house, "recover_user", {"user": "dan", "remove": {"password": True}})
    await refused(house, INVALID_FORM, None, "login", {"login": "dan", "password": PASSWORD})
    body = {"token": mailed, "password": PASSWORD}
    await refused(house, INVALID_LINK, None, "reset_password", body)
    assert (await operate(house, "show_account", {"user": "dan"})).email is None


async def test_a_new_address_needs_the_password(house: House, box: Mailbox) -> None:
    token = await join(house, "dan")
    for more in ({}, {"password": "wrong horse"}):
        await refused(house, INVALID_FORM, token, "update_my_user", {"email": ADDRESS, **more})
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
        house.clock.seconds += 60
        body = {"email": wrong, "password": PASSWORD}
        error = await refused(house, INVALID_FORM, token, "update_my_user", body)
        assert error.more["errors"]["email"]["_errors"][0]["code"] == "EMAIL_TYPE_INVALID_EMAIL"
    # Clients that send the whole account with another change need no password.
    await do(house, token, "update_my_user", {"email": None, "global_name": "Dan"})
    assert await deliver(house.owner) == 0


async def test_the_old_address_hears_of_a_change(house: House, box: Mailbox) -> None:
    token = await confirmed(house, box)
    reset = await forgotten(house, box, "dan")
    await do(house, token, "update_my_user", {"email": "new@mail.test", "password": PASSWORD})
    await deliver(house.owner)
    assert (await box.next("was changed"))["To"] == ADDRESS
    newer = await box.next("Confirm")
    assert newer["To"] == "new@mail.test"
    # A link that was mailed to the old address is worth nothing now.
    body = {"token": reset, "password": "another horse"}
    await refused(house, INVALID_LINK, None, "reset_password", body)
    await do(house, token, "update_my_user", {"email": None, "password": PASSWORD})
    link = link_in(newer).partition("#verify=")[2]
    await refused(house, INVALID_LINK, None, "verify_email", {"token": link})
    assert (await do(house, token, "get_my_user"))["email"] is None


async def test_confirmation_links_expire_and_can_be_sent_again(house: House, box: Mailbox) -> None:
    token = await join(house, "dan")
    await refused(house, INVALID_FORM, token, "resend_verification", None)
    await do(house, token, "update_my_user", {"email": ADDRESS, "password": PASSWORD})
    await deliver(house.owner)
    first = link_in(await box.next("Confirm")).partition("#verify=")[2]
    house.clock.seconds += CONFIRM_HOURS * 3600
    await refused(house, INVALID_LINK, None, "verify_email", {"token": first})
    await refused(house, INVALID_LINK, None, "verify_email", {"token": "x"})
    await do(house, token, "resend_verification")
    await deliver(house.owner)
    again = link_in(await box.next("Confirm")).partition("#verify=")[2]
    await do(house, None, "verify_email", {"token": again})
    await do(house, token, "resend_verification")
    assert await deliver(house.owner) == 0


async def test_a_password_is_reset_by_mail(house: House, box: Mailbox) -> None:
    token = await confirmed(house, box)
    for login in (ADDRESS.upper(), "DAN"):
        reset = await forgotten(house, box, login)
    body = {"token": reset, "password": "another horse"}
    fresh = (await do(house, None, "reset_password", body))["token"]
    assert await house.entry.tokens.authenticate(token) is None
    assert await house.entry.tokens.authenticate(fresh) is not None
    await refused(house, INVALID_LINK, None, "reset_password", body)
    await deliver(house.owner)
    assert (await box.next("password was changed"))["To"] == ADDRESS
    # A link of the operator sets a password too, and voids the links in mails.
    mailed = await forgotten(house, box, "dan")
    me = int((await do(house, fresh, "get_my_user"))["id"])
    operators = await code_of(house.owner, "reset", me)
    await do(house, None, "reset_password", {"token": operators, "password": "third horse"})
    await refused(house, INVALID_LINK, None, "reset_password", {**body, "token": mailed})


async def test_unknown_names_get_the_same_answer(house: House, box: Mailbox) -> None:
    await join(house, "eve")
    for login in ("eve", "nobody", "nobody@mail.test", "a\nb", "\0"):
        assert await do(house, None, "forgot_password", {"login": login}) is None
    await until(lambda: not len(house.entry.tasks))
    assert await deliver(house.owner) == 0


async def test_a_mailed_link_does_not_replace_the_second_factor(house: House, box: Mailbox) -> None:
    token = await confirmed(house, box)
    await enable(house, token)
    reset = await forgotten(house, box, "dan")
    body: dict[str, Any] = {"token": reset, "password": "another horse"}
    asked = await do(house, None, "reset_password", body)
    assert (asked["mfa"], asked["totp"], "token" in asked) == (True, True, False)
    wrong = {**body, "code": "000000"}
    await refused(house, INVALID_MFA_CODE, None, "reset_password", wrong)
    house.clock.seconds += 30
    assert (await do(house, None, "reset_password", {**body, "code": code(house)}))["token"]


async def test_an_address_can_stand_for_the_username(house: House, box: Mailbox) -> None:
    await confirmed(house, box)
    assert (await log_in(house, ADDRESS.upper()))["token"]
    await refused(house, INVALID_FORM, None, "login", {"login": ADDRESS, "password": "wrong horse"})
    # An address of two accounts names neither.
    await confirmed(house, box, "eve")
    await refused(house, INVALID_FORM, None, "login", {"login": ADDRESS, "password": PASSWORD})


async def test_a_log_in_from_a_new_device_is_reported_once(house: House, box: Mailbox) -> None:
    await confirmed(house, box)
    for _ in range(2):
        await log_in(house, "dan", **FIREFOX)
        await until(lambda: not len(house.entry.tasks))
    assert await deliver(house.owner) == 1
    text = text_of(await box.next("New log-in"))
    assert "Firefox on Linux, from the address 203.0.113.9" in text


async def test_mails_are_in_the_language_of_the_account(house: House, box: Mailbox) -> None:
    german = {"language": "de-AT,de;q=0.9,en;q=0.5"}
    token = await confirmed(house, box)
    # The browser decides until the account has a language.
    await do(house, None, "forgot_password", {"login": "dan"}, **german)
    await until_yes(lambda: deliver(house.owner))
    letter = await box.next("Neues Passwort festlegen")
    assert "Du kannst ein neues Passwort für dein Konto dan auf Hearth festlegen." in text_of(
        letter
    )
    assert '<html lang="de">' in text_of(letter, "html")
    await log_in(house, "dan", **FIREFOX, **german)
    await until_yes(lambda: deliver(house.owner))
    assert "Firefox auf Linux, von der Adresse" in text_of(await box.next("Neue Anmeldung"))
    assert (await do(house, token, "get_my_user"))["locale"] == "de"
    house.told()
    await do(house, token, "update_user_settings", {"locale": "en-GB"})
    assert house.told() == ["USER_SETTINGS_UPDATE", "USER_UPDATE"]
    await log_in(house, "dan", **FIREFOX, **german)
    await do(house, None, "forgot_password", {"login": "dan"}, **german)
    await until_yes(lambda: deliver(house.owner))
    assert text_of(await box.next("Set a new password")).startswith("You can set")


async def test_new_accounts_have_the_language_of_their_browser(house: House) -> None:
    house.entry.settings.registration = "open"
    for header, locale in (("de-DE,en;q=0.9", "de"), ("fr,en-GB;q=0.8", "en-GB"), ("fr", "en-US")):
        body = {"username": f"dan_{locale.lower().replace('-', '_')}", "password": PASSWORD}
        token = (await do(house, None, "register", body, language=header))["token"]
        assert (await do(house, token, "get_my_user"))["locale"] == locale
        assert (await do(house, token, "get_user_settings"))["locale"] == locale


async def test_a_device_stays_known_at_another_address(house: House, box: Mailbox) -> None:
    await confirmed(house, box)
    facts: list[tuple[dict[str, str], int]] = [
        ({"fingerprint": "laptop"}, 1),
        ({"fingerprint": "laptop", "address": "198.51.100.7"}, 0),
        ({"fingerprint": "tablet"}, 1),
        # Programs without an ID are known by their network.
        ({}, 1),
        ({"address": "203.0.7.7"}, 0),
        ({"address": "198.51.100.7"}, 1),
    ]
    for more, mails in facts:
        await log_in(house, "dan", **{**FIREFOX, **more})
        await until(lambda: not len(house.entry.tasks))
        assert await deliver(house.owner) == mails, more


async def test_nobody_can_flood_an_address(house: House, box: Mailbox) -> None:
    await confirmed(house, box)
    for _ in range(MOST_TO_ADDRESS + 3):
        await do(house, None, "forgot_password", {"login": "dan"})
        await until(lambda: not len(house.entry.tasks))
    assert await deliver(house.owner) == MOST_TO_ADDRESS


async def test_without_a_mail_server_addresses_are_ignored(house: House) -> None:
    token = await join(house, "dan")
    assert (await do(house, None, "get_registration"))["mail"] is False
    shown = await do(house, token, "update_my_user", {"email": ADDRESS, "global_name": "Dan"})
    assert (shown["email"], shown["verified"]) == (None, True)
    await refused(house, FEATURE_DISABLED, None, "forgot_password", {"login": "dan"})
    await refused(house, FEATURE_DISABLED, token, "resend_verification", None)


# The queue


async def test_letters_wait_for_a_server_that_is_away(house: House, box: Mailbox) -> None:
    token = await join(house, "dan")
    box.answer = "451 Try again later"
    await do(house, token, "update_my_user", {"email": ADDRESS, "password": PASSWORD})
    assert await deliver(house.owner) == await deliver(house.owner) == 0
    assert box.tries == 1, "the second attempt waits"
    box.answer = ""
    house.clock.seconds += 30
    assert await deliver(house.owner) == 1
    assert await house.owner.directory.due_letters(1 << 60, 10) == []


async def test_a_sending_limit_keeps_the_letter_and_its_id(house: House, box: Mailbox) -> None:
    token = await join(house, "dan")
    box.data_answer = "550 5.4.5 Daily limit"
    await do(house, token, "update_my_user", {"email": ADDRESS, "password": PASSWORD})
    assert await deliver(house.owner) == 0
    box.data_answer = ""
    house.clock.seconds += 30
    assert await deliver(house.owner) == 1
    first, second = box.letters
    assert first["Message-ID"] == second["Message-ID"]


async def test_refused_and_expired_letters_leave_the_queue(house: House, box: Mailbox) -> None:
    token = await join(house, "dan")
    for answer, wait_s in (("550 No such user", 0), ("451 Later", CONFIRM_HOURS * 3600)):
        box.answer = answer
        body = {"email": f"{len(answer)}@mail.test", "password": PASSWORD}
        await do(house, token, "update_my_user", body)
        assert await deliver(house.owner) == 0
        house.clock.seconds += wait_s
        await deliver(house.owner)
        assert await house.owner.directory.due_letters(1 << 60, 10) == []


async def test_a_letter_that_stays_in_the_queue_is_sent_once(house: House, box: Mailbox) -> None:
    """A full disk can refuse to delete a letter that was sent."""
    token = await join(house, "dan")
    await do(house, token, "update_my_user", {"email": ADDRESS, "password": PASSWORD})

    async def run(sql: str) -> None:
        await house.owner.directory._database.write(lambda c: c.execute(sql))  # type: ignore[attr-defined]

    await run("CREATE TRIGGER stay BEFORE DELETE ON letters BEGIN SELECT RAISE(ABORT, ''); END")
    for _ in range(2):
        with pytest.raises(IntegrityError):
            await deliver(house.owner)
    await run("DROP TRIGGER stay")
    assert await deliver(house.owner) == 0
    assert await house.owner.directory.due_letters(1 << 60, 10) == []
    assert len(box.letters) == 1


async def test_an_internationalized_domain_works_in_both_spellings(
    house: House, box: Mailbox
) -> None:
    await confirmed(house, box, address="dan@Straße.test")
    assert await forgotten(house, box, "dan@xn--strae-oqa.test")
    assert box.recipients == ["dan@xn--strae-oqa.test"] * 2
