"""Passkeys: adding, logging in, proofs, and the rules that hold for every login."""

import asyncio
import json
from typing import Any

import pytest

from hearth.actions.users.auth import login, passkeys
from hearth.actions.users.auth.attempts import FREE_ATTEMPTS_PER_IP
from hearth.actions.users.auth.passkey_protocol import CHALLENGE_TTL_S, relying_party
from hearth.actions.users.auth.tickets import PROOF_TTL_S
from hearth.core.errors import (
    ACCOUNT_DISABLED,
    INVALID_FORM,
    INVALID_MFA_TICKET,
    RATE_LIMITED,
    ROUTE_NOT_FOUND,
    UNAUTHORIZED,
    ApiError,
)
from hearth.core.operations import OPERATIONS
from hearth.core.serialization import decode
from hearth.core.users.auth.totp import PERIOD_S
from hearth.runtime.dispatch import dispatch_operation
from tests.support.actions.accounts import (
    BASE32,
    PASSWORD,
    add_passkey,
    call_with_token,
    enable_totp,
    expect_error,
    field_error,
    log_in,
    operate,
    passkey_login_body,
    register,
    totp_code,
)
from tests.support.actions.app import AppHarness
from tests.support.passkey_authenticator import PRESENT, SYNCED, VERIFIED, Authenticator

LOGIN = "login_with_passkey"


async def test_a_passkey_is_added_named_used_and_deleted(app: AppHarness) -> None:
    token = await register(app, "dan")
    for body in ({}, {"password": "wrong horse"}):
        assert await field_error(app, token, "create_passkey", body) == "PASSWORD_DOES_NOT_MATCH"
    device, id = await add_passkey(app, token)
    done = await call_with_token(app, None, LOGIN, await passkey_login_body(app, device))
    assert (await call_with_token(app, done["token"], "get_my_user"))["username"] == "dan"
    await call_with_token(app, token, "update_passkey", {"name": " Old \n phone"}, passkey_id=id)
    (shown,) = await call_with_token(app, token, "list_passkeys")
    assert (shown["name"], shown["type"], shown["usable"]) == ("Old phone", 1, True)
    assert shown["last_used"] is not None
    requested = await call_with_token(app, token, "create_passkey", {"password": PASSWORD})
    (excluded,) = json.loads(requested["challenge"])["publicKey"]["excludeCredentials"]
    assert excluded["id"] == shown["cred_id"]

    other = await register(app, "eve")
    for name in ("update_passkey", "delete_passkey"):
        body = {"name": "Mine", "password": PASSWORD}
        await expect_error(app, ROUTE_NOT_FOUND, other, name, body, passkey_id=id)
    await field_error(app, token, "delete_passkey", {"password": "wrong horse"}, passkey_id=id)
    await call_with_token(app, token, "delete_passkey", {"password": PASSWORD}, passkey_id=id)
    assert (
        await field_error(app, None, LOGIN, await passkey_login_body(app, device))
        == "UNKNOWN_PASSKEY"
    )


async def test_a_challenge_works_once_and_expires(app: AppHarness) -> None:
    token = await register(app, "dan")
    device, _ = await add_passkey(app, token)
    body = await passkey_login_body(app, device)
    both = await asyncio.gather(
        *(call_with_token(app, None, LOGIN, body) for _ in "ab"), return_exceptions=True
    )
    assert {type(result) for result in both} == {ApiError, dict}
    late = await passkey_login_body(app, device)
    app.clock.seconds += CHALLENGE_TTL_S
    assert await field_error(app, None, LOGIN, late) == "INVALID_TICKET"
    app.clock.seconds += 2 * CHALLENGE_TTL_S
    done = await call_with_token(app, None, LOGIN, await passkey_login_body(app, device))
    assert len(await app.leader.metadata.used_challenges(int(done["user_id"]))) == 1


async def test_wrong_answers_are_rejected(app: AppHarness) -> None:
    app.leader.settings.scale = 100
    device, _ = await add_passkey(
        app, await register(app, "dan"), device=Authenticator(counts=True)
    )
    await call_with_token(app, None, LOGIN, await passkey_login_body(app, device))
    for name, value in (
        ("origin", "http://localhost:81"),
        ("flags", PRESENT),
        ("key", Authenticator().key),
    ):
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(device, name, value)
            body = await passkey_login_body(app, device)
        assert await field_error(app, None, LOGIN, body) == "INVALID_PASSKEY", name
    good = await passkey_login_body(app, device)
    half = json.dumps({**json.loads(good["credential"]), "response": {}})
    others = (await passkey_login_body(app, device))["credential"]
    for text in ("", "[]", '{"rawId": 1}', '{"rawId": "ä"}', "[" * 30_000, half, others):
        assert (
            await field_error(app, None, LOGIN, {**good, "credential": text}) == "INVALID_PASSKEY"
        )
    await call_with_token(app, None, LOGIN, good)


async def test_a_synced_passkey_needs_no_counter_and_no_constant_flags(app: AppHarness) -> None:
    device = Authenticator()
    device.count = 7
    await add_passkey(app, await register(app, "dan"), device=device)
    # A keychain sets the flags after its first sync, and two apps with one vault can disagree.
    for flags, count in (SYNCED, 9), (SYNCED, 9), (SYNCED, 0), (SYNCED, 3), (0, 0), (SYNCED, 0):
        device.flags = PRESENT | VERIFIED | flags
        device.count = count
        body = await passkey_login_body(app, device)
        assert "token" in await call_with_token(app, None, LOGIN, body)


@pytest.mark.parametrize("count", [0, 6, 7])
async def test_a_device_bound_passkey_must_count_up(app: AppHarness, count: int) -> None:
    device = Authenticator()
    device.count = 7
    await add_passkey(app, await register(app, "dan"), device=device)
    device.count = count
    body = await passkey_login_body(app, device)
    assert await field_error(app, None, LOGIN, body) == "STALE_PASSKEY_COUNTER"
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(device, "key", Authenticator().key)
        body = await passkey_login_body(app, device)
    assert await field_error(app, None, LOGIN, body) == "INVALID_PASSKEY"
    device.count = 8
    assert "token" in await call_with_token(app, None, LOGIN, await passkey_login_body(app, device))


async def test_a_new_passkey_belongs_to_one_session_and_account(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    token, other = await register(app, "dan"), await register(app, "eve")
    device, create = Authenticator(), "create_passkey"
    requested = await call_with_token(app, token, create, {"password": PASSWORD})
    body = {"name": "Key", **device.create(requested)}
    second = (await log_in(app, "dan"))["token"]
    for wrong in (other, second):
        assert await field_error(app, wrong, create, body) == "INVALID_TICKET"
    assert await field_error(app, token, create, {**body, "credential": "{}"}) == "INVALID_PASSKEY"
    assert await field_error(app, token, create, device.create(requested)) == "BASE_TYPE_REQUIRED"
    await call_with_token(app, token, create, body)
    again = {"name": "Key", **Authenticator().create(requested)}
    assert await field_error(app, token, create, again) == "INVALID_TICKET"
    requested = await call_with_token(app, other, create, {"password": PASSWORD})
    assert (
        await field_error(app, other, create, body | device.create(requested)) == "PASSKEY_EXISTS"
    )
    monkeypatch.setattr(passkeys, "MAX_PASSKEYS", 1)
    assert await field_error(app, token, create, {"password": PASSWORD}) == "TOO_MANY_PASSKEYS"


async def test_second_factor_and_disabled_accounts_hold(app: AppHarness) -> None:
    token = await register(app, "dan")
    device, _ = await add_passkey(app, token)
    await call_with_token(app, token, "disable_my_account", {"password": PASSWORD})
    await expect_error(app, ACCOUNT_DISABLED, None, LOGIN, await passkey_login_body(app, device))
    back = await call_with_token(
        app, None, LOGIN, {**await passkey_login_body(app, device), "undelete": True}
    )
    await enable_totp(app, back["token"])
    requested = await call_with_token(app, None, LOGIN, await passkey_login_body(app, device))
    assert "token" not in requested
    app.clock.seconds += PERIOD_S
    await call_with_token(
        app, None, "login_with_totp", {"ticket": requested["ticket"], "code": totp_code(app)}
    )
    await operate(app, "suspend_user", {"user": "dan"})
    body = {**await passkey_login_body(app, device), "undelete": True}
    await expect_error(app, ACCOUNT_DISABLED, None, LOGIN, body)
    await operate(app, "delete_user", {"user": "dan"})
    assert (
        await field_error(app, None, LOGIN, await passkey_login_body(app, device))
        == "UNKNOWN_PASSKEY"
    )


async def test_failures_count_for_the_address_like_wrong_passwords(app: AppHarness) -> None:
    await register(app, "dan")
    for _ in range(FREE_ATTEMPTS_PER_IP):
        body = await passkey_login_body(app, Authenticator())
        await expect_error(app, INVALID_FORM, None, LOGIN, body, address="203.0.113.9")
    body = {"login": "dan", "password": PASSWORD}
    await expect_error(app, RATE_LIMITED, None, "login", body, address="203.0.113.9")


async def test_a_proof_stands_for_the_password_in_one_session(app: AppHarness) -> None:
    token, other = await register(app, "dan"), await register(app, "eve")
    (device, _), (others, _) = await add_passkey(app, token), await add_passkey(app, other)
    prove = "prove_with_passkey"
    assert (
        await field_error(app, token, prove, await passkey_login_body(app, device))
        == "INVALID_TICKET"
    )
    requested = await call_with_token(app, token, "start_passkey_proof")
    assert await field_error(app, token, prove, others.get(requested)) == "UNKNOWN_PASSKEY"
    proof = {"password": (await call_with_token(app, token, prove, device.get(requested)))["proof"]}
    await call_with_token(app, token, "update_my_user", {**proof, "username": "daniel"})
    await expect_error(app, INVALID_FORM, None, "login", {**proof, "login": "daniel"})
    for wrong in (other, (await log_in(app, "daniel"))["token"]):
        await field_error(app, wrong, "delete_my_account", proof)
    app.clock.seconds += PROOF_TTL_S
    await field_error(app, token, "delete_my_account", proof)


async def test_the_operator_removes_what_is_lost(app: AppHarness) -> None:
    token = await register(app, "dan")
    device, _ = await add_passkey(app, token)
    token = (await enable_totp(app, token))["token"]
    await operate(app, "recover_user", {"user": "dan", "remove": {"second_factor": True}})
    await asyncio.sleep(0)
    assert await app.entry.tokens.authenticate(token) is None
    assert "token" in await call_with_token(app, None, LOGIN, await passkey_login_body(app, device))
    created = await operate(app, "recover_user", {"user": "dan", "remove": {"passkeys": True}})
    assert (
        await field_error(app, None, LOGIN, await passkey_login_body(app, device))
        == "UNKNOWN_PASSKEY"
    )
    body = {"token": created.link.partition("#reset=")[2], "password": "another horse"}
    assert "token" in await call_with_token(app, None, "reset_password", body)


async def test_calls_that_waited_for_a_recovery_change_nothing(app: AppHarness) -> None:
    token = await register(app, "dan")
    device, _ = await add_passkey(app, token)
    requested = await call_with_token(app, token, "start_passkey_proof")
    proof = (await call_with_token(app, token, "prove_with_passkey", device.get(requested)))[
        "proof"
    ]
    requested = await call_with_token(app, token, "create_passkey", {"password": proof})
    # A call knows its caller before it waits for the lock that the recovery holds.
    who = await app.entry.tokens.authenticate(token)
    assert who is not None
    remove = {"passkeys": True, "password": True}
    await operate(app, "recover_user", {"user": "dan", "remove": remove})
    for name, body in (
        ("update_my_user", {"password": proof, "new_password": "stolen horse"}),
        ("create_passkey", {"name": "Key", **Authenticator().create(requested)}),
    ):
        operation = OPERATIONS[name]
        form = decode(operation.body, json.dumps(body).encode())
        with pytest.raises(ApiError) as caught:
            await dispatch_operation(app.entry, operation, who, {}, form)
        assert caught.value.error is UNAUTHORIZED


@pytest.mark.parametrize("way", ["passkeys", "password"])
async def test_a_log_in_during_a_recovery_gets_no_session(
    app: AppHarness, way: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    device, _ = await add_passkey(app, await register(app, "dan"))
    give_token = login.issue_token

    async def late(*given: Any, **options: Any) -> str:
        """Let the recovery come between the check of the login and its token."""
        await operate(app, "recover_user", {"user": "dan", "remove": {way: True}})
        return await give_token(*given, **options)

    monkeypatch.setattr(login, "issue_token", late)
    name, body = "login", {"login": "dan", "password": PASSWORD}
    if way == "passkeys":
        name, body = LOGIN, await passkey_login_body(app, device)
    with pytest.raises(ApiError, match=str(INVALID_FORM.code)):
        await call_with_token(app, None, name, body)
    user = await app.leader.metadata.user_by_name("dan")
    assert user is not None
    assert not await app.leader.metadata.user_tokens(user.id)


async def test_a_removed_passkey_finishes_no_log_in(app: AppHarness) -> None:
    token = await register(app, "dan")
    device, _ = await add_passkey(app, token)
    await enable_totp(app, token)
    requested = await call_with_token(app, None, LOGIN, await passkey_login_body(app, device))
    await operate(app, "recover_user", {"user": "dan", "remove": {"passkeys": True}})
    app.clock.seconds += PERIOD_S
    body = {"ticket": requested["ticket"], "code": totp_code(app)}
    await expect_error(app, INVALID_MFA_TICKET, None, "login_with_totp", body)


async def test_new_passkeys_leave_no_old_challenges(app: AppHarness) -> None:
    token = await register(app, "dan")
    await add_passkey(app, token)
    app.clock.seconds += 3 * CHALLENGE_TTL_S
    await add_passkey(app, token)
    me = int((await call_with_token(app, token, "get_my_user"))["id"])
    assert len(await app.leader.metadata.used_challenges(me)) == 1


async def test_passkeys_stay_with_their_domain(app: AppHarness) -> None:
    token = await register(app, "dan")
    await add_passkey(app, token)
    app.leader.settings.origin = "https://chat.example.org"
    assert [item["usable"] for item in await call_with_token(app, token, "list_passkeys")] == [
        False
    ]
    app.leader.settings.origin = "https://192.168.1.5"
    assert (await call_with_token(app, None, "get_registration"))["passkey_origin"] is None
    assert await field_error(app, None, "start_passkey_login", None) == "NO_PASSKEYS_HERE"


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
    assert relying_party(origin) == site


async def test_the_link_for_authenticators_names_server_and_user(app: AppHarness) -> None:
    token = await register(app, "dan")
    app.leader.settings.name = "Den: A&B"
    drawn = await call_with_token(app, token, "draw_totp_secret", {"secret": BASE32.lower()})
    name = "Den%20A%26B"
    assert drawn["url"] == f"otpauth://totp/{name}:dan?secret={BASE32}&issuer={name}"
    assert drawn["image"].startswith("data:image/svg+xml")
    assert await field_error(app, token, "draw_totp_secret", {"secret": "x&y"}) == "INVALID_SECRET"
