"""Accounts that begin with a passkey: registration's gates, recovery, and a new domain."""

import asyncio

import msgspec
import pytest
from msgspec.structs import replace

from hearth.actions.operator.passkey_accounts import update_passkey_alert
from hearth.actions.users.auth.passkey_protocol import CHALLENGE_TTL_S
from hearth.actions.users.auth.registration import FREE_ACCOUNTS_PER_IP
from hearth.commands.doctor import passkeys as doctor
from hearth.config import Config
from hearth.core.errors import (
    ACCOUNT_DISABLED,
    INVALID_LINK,
    RATE_LIMITED,
    REGISTRATION_CLOSED,
    SSO_REQUIRED,
    UNKNOWN_INVITE,
    ApiError,
)
from hearth.core.serialization import timestamp
from tests.support.actions.accounts import (
    PASSWORD,
    add_passkey,
    call_with_token,
    create_link_code,
    enable_totp,
    expect_error,
    field_error,
    log_in,
    operate,
    passkey_login_body,
    register,
    totp_code,
)
from tests.support.actions.app import ANN, GUILD, TEXT
from tests.support.actions.sso import club, one_process, user_id
from tests.support.passkey_authenticator import Authenticator

__all__ = ["club"]

START, FINISH = "start_passkey_signup", "register_with_passkey"


def configure(app, **settings):
    for runtime in {app.entry, *app.leaders}:
        for name, value in settings.items():
            setattr(runtime.settings, name, value)


async def prepare(app, device, username="dan", **more):
    """Return the body that creates an account."""
    asked = await call_with_token(app, None, START, {"username": username, **more})
    return device.create(asked) | {"name": "Phone", **more}


async def sign_up(app, username="dan"):
    configure(app, registration="open")
    device = Authenticator()
    account = await call_with_token(app, None, FINISH, await prepare(app, device, username))
    return device, account["token"], account["recovery_key"]


async def prove(app, token, device):
    answer = device.get(await call_with_token(app, token, "start_passkey_proof"))
    return {"password": (await call_with_token(app, token, "prove_with_passkey", answer))["proof"]}


async def owner_of(app, key):
    return (await call_with_token(app, None, "check_reset_link", {"token": key}))["username"]


async def test_an_invite_survives_a_canceled_prompt_and_a_lost_response_leaves_a_login(app):
    configure(app, registration="invite")
    invite = (await app.call("create_channel_invite", ANN, {"max_uses": 1}, channel_id=TEXT))[
        "code"
    ]
    before = await app.state()
    await prepare(app, Authenticator(), invite=invite)
    await app.assert_unchanged(before, START)

    device = Authenticator()
    body = await prepare(app, device, "Dan", invite=invite, global_name="Dan Lee")
    await call_with_token(app, None, FINISH, body)
    await expect_error(app, UNKNOWN_INVITE, None, FINISH, body)
    answer = await passkey_login_body(app, device)
    token = (await call_with_token(app, None, "login_with_passkey", answer))["token"]
    me = await call_with_token(app, token, "get_my_user")
    assert (me["username"], me["global_name"]) == ("dan", "Dan Lee")
    await app.call("get_guild_member", ANN, guild_id=GUILD, user_id=int(me["id"]))
    ways = await call_with_token(app, token, "get_ways_in")
    assert (ways["password"], ways["recovery_key"]) == (False, True)


@pytest.mark.parametrize(
    ("error", "settings", "more"),
    [
        (REGISTRATION_CLOSED, {"registration": "closed"}, {}),
        (REGISTRATION_CLOSED, {"registration": "invite"}, {}),
        (UNKNOWN_INVITE, {"registration": "invite"}, {"invite": "gone"}),
        (INVALID_LINK, {}, {"claim": "gone"}),
        (SSO_REQUIRED, {"sso_only": True}, {}),
    ],
)
async def test_both_calls_pass_the_gates_of_a_password_signup(app, error, settings, more):
    configure(app, registration="open")
    body = await prepare(app, Authenticator()) | {"username": "dan", "password": PASSWORD} | more
    configure(app, **settings)
    for name in "register", START, FINISH:
        await expect_error(app, error, None, name, body)


@one_process
async def test_both_kinds_of_signup_share_the_limit_per_address(app):
    configure(app, registration="open", scale=1)
    body = await prepare(app, Authenticator())
    for number in range(FREE_ACCOUNTS_PER_IP):
        form = {"username": f"user{number}", "password": PASSWORD}
        await call_with_token(app, None, START, form, address="a")
        await call_with_token(app, None, "register", form, address="a")
    for name in START, FINISH:
        await expect_error(app, RATE_LIMITED, None, name, body | {"username": "dan"}, address="a")


async def test_a_community_with_approval_gets_an_applicant_and_no_member(app):
    configure(app, registration="invite")
    question = {"field_type": "TEXT_INPUT", "label": "Why?", "required": True}
    gate = {"enabled": True, "form_fields": [question]}
    await app.call("update_member_verification", ANN, gate, guild_id=GUILD)
    invite = (await app.call("create_channel_invite", ANN, {}, channel_id=TEXT))["code"]
    body = await prepare(app, Authenticator(), invite=invite)
    token = (await call_with_token(app, None, FINISH, body))["token"]
    assert await app.leader.metadata.user_guild_ids(await user_id(app)) == []
    accepted = await call_with_token(app, token, "accept_invite", code=invite)
    assert accepted["show_verification_form"]


async def test_a_claim_link_makes_an_operator(app):
    body = await prepare(app, Authenticator(), claim=await create_link_code(app.leader, "claim"))
    await call_with_token(app, None, FINISH, body)
    assert [each.username for each in (await operate(app, "list_operators")).operators] == ["dan"]


async def test_a_bad_answer_or_a_taken_name_creates_nothing(app):
    first, _, _ = await sign_up(app, "eve")
    assert await field_error(app, None, START, {"username": "eve"}) == "USERNAME_ALREADY_TAKEN"
    phished = await prepare(app, Authenticator("https://other.example"))
    assert await field_error(app, None, FINISH, phished) == "INVALID_PASSKEY"
    assert await field_error(app, None, FINISH, await prepare(app, first)) == "PASSKEY_EXISTS"
    body = await prepare(app, Authenticator())
    await register(app, "dan")
    assert await field_error(app, None, FINISH, body) == "USERNAME_ALREADY_TAKEN"
    app.clock.seconds += CHALLENGE_TTL_S
    assert await field_error(app, None, FINISH, body) == "INVALID_TICKET"
    configure(app, origin="http://192.168.1.5")
    assert await field_error(app, None, START, {"username": "fay"}) == "NO_PASSKEYS_HERE"


async def test_a_ticket_creates_one_account_once(app):
    configure(app, registration="open")
    asked = await call_with_token(app, None, START, {"username": "dan"})
    bodies = [Authenticator().create(asked) | {"name": "Phone"} for _ in range(3)]
    calls = [call_with_token(app, None, FINISH, body) for body in bodies[:2]]
    results = await asyncio.gather(*calls, return_exceptions=True)
    assert sum(isinstance(result, ApiError) for result in results) == 1
    await operate(app, "delete_user", {"user": "dan"})
    assert await field_error(app, None, FINISH, bodies[2]) == "INVALID_TICKET"


async def test_a_passkey_confirms_every_change_and_stays_while_it_is_the_last(app):
    device, token, key = await sign_up(app)
    (passkey,) = await call_with_token(app, token, "list_passkeys")
    proof = await prove(app, token, device)
    error = await field_error(app, token, "delete_passkey", proof, passkey_id=int(passkey["id"]))
    assert error == "LAST_WAY_IN"
    await call_with_token(app, token, "update_my_user", proof | {"username": "daniel"})
    await add_passkey(app, token, proof["password"])
    token = (await enable_totp(app, token, proof["password"]))["token"]
    await call_with_token(app, token, "delete_my_account", await prove(app, token, device))
    assert await owner_of(app, key) is None


async def test_a_recovery_key_sets_a_password_once_on_any_domain(app):
    _, old_token, key = await sign_up(app)
    assert key.replace("-", "") not in repr(await app.state())
    configure(app, origin="https://new.example.org")
    app.clock.seconds += 10 * 365 * 86_400
    body = {"token": key.lower().replace("-", " "), "password": PASSWORD}
    assert await owner_of(app, body["token"]) == "dan"
    token = (await call_with_token(app, None, "reset_password", body))["token"]
    assert await app.entry.tokens.authenticate(old_token) is None
    assert "token" in await log_in(app, "dan")
    await expect_error(app, INVALID_LINK, None, "reset_password", body)
    assert await field_error(app, token, "create_recovery_key", body) == "HAS_PASSWORD"


async def test_a_recovery_key_passes_the_gates_of_a_login(app):
    device, token, key = await sign_up(app)
    await enable_totp(app, token, (await prove(app, token, device))["password"])
    body = {"token": key, "password": PASSWORD}
    assert "token" not in await call_with_token(app, None, "reset_password", body)
    body["code"] = totp_code(app, 1)
    configure(app, sso_only=True)
    await expect_error(app, SSO_REQUIRED, None, "reset_password", body)
    configure(app, sso_only=False)
    await operate(app, "suspend_user", {"user": "dan"})
    await expect_error(app, ACCOUNT_DISABLED, None, "reset_password", body)
    await operate(app, "restore_user", {"user": "dan"})
    assert "token" in await call_with_token(app, None, "reset_password", body)


async def test_a_server_with_only_single_sign_on_issues_no_recovery_key(app):
    device, token, _ = await sign_up(app)
    proof = await prove(app, token, device)
    configure(app, sso_only=True)
    await expect_error(app, SSO_REQUIRED, token, "create_recovery_key", proof)


async def test_a_providers_lock_holds_against_a_recovery_key(app, club):
    token = await club.log_in()
    proof = {"password": (await club.confirm(token, "proof"))["proof"]}
    key = (await call_with_token(app, token, "create_recovery_key", proof))["recovery_key"]
    club.users = {}
    assert not await club.keeps(token)
    body = {"token": key, "password": PASSWORD}
    await expect_error(app, SSO_REQUIRED, None, "reset_password", body)


async def test_the_owner_can_tell_that_somebody_has_replaced_the_key(app):
    device, token, _ = await sign_up(app)
    app.clock.seconds += 86_400
    await call_with_token(app, token, "create_recovery_key", await prove(app, token, device))
    ways = await call_with_token(app, token, "get_ways_in")
    assert ways["recovery_key_created_at"] == timestamp(app.leader.wall_ms())


@pytest.mark.parametrize("ending", ["new password", "password", "passkeys", "identities"])
async def test_a_recovery_key_is_replaced_and_voided(app, ending):
    device, token, first = await sign_up(app)
    error = await field_error(app, token, "create_recovery_key", {"password": first})
    assert error == "PASSWORD_DOES_NOT_MATCH"
    proof = await prove(app, token, device)
    key = (await call_with_token(app, token, "create_recovery_key", proof))["recovery_key"]
    assert [await owner_of(app, first), await owner_of(app, key)] == [None, "dan"]
    if ending == "new password":
        await call_with_token(app, token, "update_my_user", proof | {"new_password": PASSWORD})
    else:
        await operate(app, "recover_user", {"user": "dan", "remove": {ending: True}})
    assert await owner_of(app, key) is None


async def test_a_recovery_key_outlasts_a_lost_authenticator(app):
    _, _, key = await sign_up(app)
    await operate(app, "recover_user", {"user": "dan", "remove": {"second_factor": True}})
    assert await owner_of(app, key) == "dan"


async def test_the_operator_learns_how_many_accounts_a_new_domain_locks_out(app):
    await add_passkey(app, await register(app, "fay"))
    _, _, key = await sign_up(app)
    await sign_up(app, "eve")
    await operate(app, "recover_user", {"user": "eve", "remove": {"password": True}})

    async def count(domain):
        counted = await operate(app, "count_passkey_accounts", {"domain": domain})
        return counted.accounts, counted.without_recovery_key

    async def alerts():
        await update_passkey_alert(app.coordinator)
        return [alert.text for alert in (await operate(app, "list_alerts")).alerts]

    assert [await count(each) for each in (None, "new.test", "localhost")] == [
        (2, 1),
        (2, 1),
        (0, 0),
    ]
    assert await alerts() == []
    configure(app, origin="https://new.test")
    assert (await alerts())[0].endswith("new.test. Accounts: 2. Without a recovery key: 1.")
    link = (await operate(app, "create_reset_link", {"user": "eve"})).link
    for code in key, link.partition("=")[2]:
        await call_with_token(app, None, "reset_password", {"token": code, "password": PASSWORD})
    assert await alerts() == []


@one_process
@pytest.mark.parametrize("is_running", [True, False])
async def test_the_doctor_warns_of_a_new_domain_before_the_restart(app, monkeypatch, is_running):
    loop = asyncio.get_running_loop()

    def query_server(_, name, body):
        call = asyncio.run_coroutine_threadsafe(operate(app, name, body), loop)
        return msgspec.to_builtins(call.result())

    def read_offline(_, read):
        return asyncio.run_coroutine_threadsafe(read(app.leader.metadata), loop).result()

    monkeypatch.setattr(doctor, "query_server", query_server if is_running else lambda *_: None)
    monkeypatch.setattr(doctor, "read_offline", read_offline)
    assert await asyncio.to_thread(doctor.check_passkeys, Config()) == []
    await sign_up(app)
    states = {"http://localhost": "ok", "https://new.test": "warning", "http://10.0.0.5": "warning"}
    for url, state in states.items():
        config = Config()
        config = replace(config, http=replace(config.http, public_url=url))
        (finding,) = await asyncio.to_thread(doctor.check_passkeys, config)
        assert finding.state == state
        assert finding.text.endswith("Accounts: 1. Without a recovery key: 0.")
