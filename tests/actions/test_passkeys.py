"""Passkeys: adding, logging in, proofs, and the rules that hold for every log-in."""

import asyncio
import json
from typing import Any

import pytest

from hearth.actions.people import auth, passkeys
from hearth.actions.people.auth import FREE_OF_ADDRESS
from hearth.actions.people.passkey_rules import CHALLENGE_S, site_of
from hearth.actions.people.tickets import PROOF_S
from hearth.core.account_errors import INVALID_MFA_TICKET
from hearth.core.errors import (
    ACCOUNT_DISABLED,
    INVALID_FORM,
    RATE_LIMITED,
    ROUTE_NOT_FOUND,
    UNAUTHORIZED,
    Refused,
)
from hearth.core.operations import OPERATIONS
from hearth.core.totp import PERIOD_S
from hearth.core.wire import decode
from hearth.world.gate import call
from tests.actions.accounts import (
    BASE32,
    PASSWORD,
    add_passkey,
    answer,
    code,
    do,
    enable,
    join,
    log_in,
    operate,
    problem,
    refused,
)
from tests.actions.house import House
from tests.authenticator import PRESENT, Authenticator

LOGIN = "login_with_passkey"


async def test_a_passkey_is_added_named_used_and_deleted(house: House) -> None:
    token = await join(house, "dan")
    for body in ({}, {"password": "wrong horse"}):
        assert await problem(house, token, "create_passkey", body) == "PASSWORD_DOES_NOT_MATCH"
    device, id = await add_passkey(house, token)
    done = await do(house, None, LOGIN, await answer(house, device))
    assert (await do(house, done["token"], "get_my_user"))["username"] == "dan"
    await do(house, token, "update_passkey", {"name": " Old \n phone"}, passkey_id=id)
    (shown,) = await do(house, token, "list_passkeys")
    assert (shown["name"], shown["type"], shown["usable"]) == ("Old phone", 1, True)
    assert shown["last_used"] is not None
    asked = await do(house, token, "create_passkey", {"password": PASSWORD})
    (excluded,) = json.loads(asked["challenge"])["publicKey"]["excludeCredentials"]
    assert excluded["id"] == shown["cred_id"]

    other = await join(house, "eve")
    for name in ("update_passkey", "delete_passkey"):
        body = {"name": "Mine", "password": PASSWORD}
        await refused(house, ROUTE_NOT_FOUND, other, name, body, passkey_id=id)
    await problem(house, token, "delete_passkey", {"password": "wrong horse"}, passkey_id=id)
    await do(house, token, "delete_passkey", {"password": PASSWORD}, passkey_id=id)
    assert await problem(house, None, LOGIN, await answer(house, device)) == "UNKNOWN_PASSKEY"


async def test_a_challenge_works_once_and_expires(house: House) -> None:
    token = await join(house, "dan")
    device, _ = await add_passkey(house, token)
    body = await answer(house, device)
    both = await asyncio.gather(
        *(do(house, None, LOGIN, body) for _ in "ab"), return_exceptions=True
    )
    assert {type(result) for result in both} == {Refused, dict}
    late = await answer(house, device)
    house.clock.seconds += CHALLENGE_S
    assert await problem(house, None, LOGIN, late) == "INVALID_TICKET"
    house.clock.seconds += 2 * CHALLENGE_S
    done = await do(house, None, LOGIN, await answer(house, device))
    assert len(await house.owner.directory.used_challenges(int(done["user_id"]))) == 1


async def test_wrong_answers_are_refused(house: House) -> None:
    house.owner.settings.scale = 100
    device, _ = await add_passkey(
        house, await join(house, "dan"), device=Authenticator(counts=True)
    )
    await do(house, None, LOGIN, await answer(house, device))
    for name, value in (
        ("origin", "http://localhost:81"),
        ("flags", PRESENT),
        ("key", Authenticator().key),
        ("count", 0),
    ):
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(device, name, value)
            body = await answer(house, device)
        assert await problem(house, None, LOGIN, body) == "INVALID_PASSKEY", name
    good = await answer(house, device)
    half = json.dumps({**json.loads(good["credential"]), "response": {}})
    others = (await answer(house, device))["credential"]
    for text in ("", "[]", '{"rawId": 1}', '{"rawId": "ä"}', "[" * 30_000, half, others):
        assert await problem(house, None, LOGIN, {**good, "credential": text}) == "INVALID_PASSKEY"
    await do(house, None, LOGIN, good)


async def test_a_new_passkey_belongs_to_one_session_and_account(
    house: House, monkeypatch: pytest.MonkeyPatch
) -> None:
    token, other = await join(house, "dan"), await join(house, "eve")
    device, create = Authenticator(), "create_passkey"
    asked = await do(house, token, create, {"password": PASSWORD})
    body = {"name": "Key", **device.create(asked)}
    second = (await log_in(house, "dan"))["token"]
    for wrong in (other, second):
        assert await problem(house, wrong, create, body) == "INVALID_TICKET"
    assert await problem(house, token, create, {**body, "credential": "{}"}) == "INVALID_PASSKEY"
    assert await problem(house, token, create, device.create(asked)) == "BASE_TYPE_REQUIRED"
    await do(house, token, create, body)
    again = {"name": "Key", **Authenticator().create(asked)}
    assert await problem(house, token, create, again) == "INVALID_TICKET"
    asked = await do(house, other, create, {"password": PASSWORD})
    assert await problem(house, other, create, body | device.create(asked)) == "PASSKEY_EXISTS"
    monkeypatch.setattr(passkeys, "MOST_PASSKEYS", 1)
    assert await problem(house, token, create, {"password": PASSWORD}) == "TOO_MANY_PASSKEYS"


async def test_second_factor_and_disabled_accounts_hold(house: House) -> None:
    token = await join(house, "dan")
    device, _ = await add_passkey(house, token)
    await do(house, token, "disable_my_account", {"password": PASSWORD})
    await refused(house, ACCOUNT_DISABLED, None, LOGIN, await answer(house, device))
    back = await do(house, None, LOGIN, {**await answer(house, device), "undelete": True})
    await enable(house, back["token"])
    asked = await do(house, None, LOGIN, await answer(house, device))
    assert "token" not in asked
    house.clock.seconds += PERIOD_S
    await do(house, None, "login_with_totp", {"ticket": asked["ticket"], "code": code(house)})
    await operate(house, "suspend_user", {"user": "dan"})
    body = {**await answer(house, device), "undelete": True}
    await refused(house, ACCOUNT_DISABLED, None, LOGIN, body)
    await operate(house, "delete_user", {"user": "dan"})
    assert await problem(house, None, LOGIN, await answer(house, device)) == "UNKNOWN_PASSKEY"


async def test_failures_count_for_the_address_like_wrong_passwords(house: House) -> None:
    await join(house, "dan")
    for _ in range(FREE_OF_ADDRESS):
        body = await answer(house, Authenticator())
        await refused(house, INVALID_FORM, None, LOGIN, body, address="203.0.113.9")
    body = {"login": "dan", "password": PASSWORD}
    await refused(house, RATE_LIMITED, None, "login", body, address="203.0.113.9")


async def test_a_proof_stands_for_the_password_in_one_session(house: House) -> None:
    token, other = await join(house, "dan"), await join(house, "eve")
    (device, _), (others, _) = await add_passkey(house, token), await add_passkey(house, other)
    prove = "prove_with_passkey"
    assert await problem(house, token, prove, await answer(house, device)) == "INVALID_TICKET"
    asked = await do(house, token, "start_passkey_proof")
    assert await problem(house, token, prove, others.get(asked)) == "UNKNOWN_PASSKEY"
    proof = {"password": (await do(house, token, prove, device.get(asked)))["proof"]}
    await do(house, token, "update_my_user", {**proof, "username": "daniel"})
    await refused(house, INVALID_FORM, None, "login", {**proof, "login": "daniel"})
    for wrong in (other, (await log_in(house, "daniel"))["token"]):
        await problem(house, wrong, "delete_my_account", proof)
    house.clock.seconds += PROOF_S
    await problem(house, token, "delete_my_account", proof)


async def test_the_operator_removes_what_is_lost(house: House) -> None:
    token = await join(house, "dan")
    device, _ = await add_passkey(house, token)
    token = (await enable(house, token))["token"]
    await operate(house, "recover_user", {"user": "dan", "remove": {"second_factor": True}})
    await asyncio.sleep(0)
    assert await house.entry.tokens.authenticate(token) is None
    assert "token" in await do(house, None, LOGIN, await answer(house, device))
    made = await operate(house, "recover_user", {"user": "dan", "remove": {"passkeys": True}})
    assert await problem(house, None, LOGIN, await answer(house, device)) == "UNKNOWN_PASSKEY"
    body = {"token": made.link.partition("#reset=")[2], "password": "another horse"}
    assert "token" in await do(house, None, "reset_password", body)


async def test_calls_that_waited_for_a_recovery_change_nothing(house: House) -> None:
    token = await join(house, "dan")
    device, _ = await add_passkey(house, token)
    asked = await do(house, token, "start_passkey_proof")
    proof = (await do(house, token, "prove_with_passkey", device.get(asked)))["proof"]
    asked = await do(house, token, "create_passkey", {"password": proof})
    # A call knows its caller before it waits for the lock that the recovery holds.
    who = await house.entry.tokens.authenticate(token)
    assert who is not None
    remove = {"passkeys": True, "password": True}
    await operate(house, "recover_user", {"user": "dan", "remove": remove})
    for name, body in (
        ("update_my_user", {"password": proof, "new_password": "stolen horse"}),
        ("create_passkey", {"name": "Key", **Authenticator().create(asked)}),
    ):
        operation = OPERATIONS[name]
        form = decode(operation.body, json.dumps(body).encode())
        with pytest.raises(Refused) as caught:
            await call(house.entry, operation, who, {}, form)
        assert caught.value.error is UNAUTHORIZED


@pytest.mark.parametrize("way", ["passkeys", "password"])
async def test_a_log_in_during_a_recovery_gets_no_session(
    house: House, way: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    device, _ = await add_passkey(house, await join(house, "dan"))
    give_token = auth.give_token

    async def late(*given: Any) -> str:
        """Let the recovery come between the check of the login and its token."""
        await operate(house, "recover_user", {"user": "dan", "remove": {way: True}})
        return await give_token(*given)

    monkeypatch.setattr(auth, "give_token", late)
    name, body = "login", {"login": "dan", "password": PASSWORD}
    if way == "passkeys":
        name, body = LOGIN, await answer(house, device)
    with pytest.raises(Refused, match=str(INVALID_FORM.code)):
        await do(house, None, name, body)
    user = await house.owner.directory.user_named("dan")
    assert user is not None
    assert not await house.owner.directory.tokens_of(user.id)


async def test_a_removed_passkey_finishes_no_log_in(house: House) -> None:
    token = await join(house, "dan")
    device, _ = await add_passkey(house, token)
    await enable(house, token)
    asked = await do(house, None, LOGIN, await answer(house, device))
    await operate(house, "recover_user", {"user": "dan", "remove": {"passkeys": True}})
    house.clock.seconds += PERIOD_S
    body = {"ticket": asked["ticket"], "code": code(house)}
    await refused(house, INVALID_MFA_TICKET, None, "login_with_totp", body)


async def test_new_passkeys_leave_no_old_challenges(house: House) -> None:
    token = await join(house, "dan")
    await add_passkey(house, token)
    house.clock.seconds += 3 * CHALLENGE_S
    await add_passkey(house, token)
    me = int((await do(house, token, "get_my_user"))["id"])
    assert len(await house.owner.directory.used_challenges(me)) == 1


async def test_passkeys_stay_with_their_domain(house: House) -> None:
    token = await join(house, "dan")
    await add_passkey(house, token)
    house.owner.settings.origin = "https://chat.example.org"
    assert [each["usable"] for each in await do(house, token, "list_passkeys")] == [False]
    house.owner.settings.origin = "https://192.168.1.5"
    assert (await do(house, None, "get_registration"))["passkey_origin"] is None
    assert await problem(house, None, "start_passkey_login", None) == "NO_PASSKEYS_HERE"


@pytest.mark.parametrize(
    ("origin", "site"),
    [
        ("https://Chat.Example.org:443", ("https://chat.example.org", "chat.example.org")),
        ("https://bü.example:8443", ("https://xn--b-eha.example:8443", "xn--b-eha.example")),
        ("http://127.0.0.1:8080", ("http://localhost:8080", "localhost")),
        ("http://[::]:8080", ("http://localhost:8080", "localhost")),
        ("http://chat.example.org", None),
        ("https://203.0.113.7", None),
        ("https://a:b", None),
    ],
)
def test_the_site_is_written_as_browsers_write_it(origin: str, site: object) -> None:
    assert site_of(origin) == site


async def test_the_link_for_authenticators_names_server_and_person(house: House) -> None:
    token = await join(house, "dan")
    house.owner.settings.name = "Den: A&B"
    drawn = await do(house, token, "draw_totp_secret", {"secret": BASE32.lower()})
    name = "Den%20A%26B"
    assert drawn["url"] == f"otpauth://totp/{name}:dan?secret={BASE32}&issuer={name}"
    assert drawn["image"].startswith("data:image/svg+xml")
    assert await problem(house, token, "draw_totp_secret", {"secret": "x&y"}) == "INVALID_SECRET"
