"""A logged-in device logs in another one, and nobody else gains anything from its code."""

import asyncio

import pytest

from hearth.actions.users.auth import login_codes
from hearth.actions.users.auth.attempts import FREE_ATTEMPTS_PER_IP
from hearth.actions.users.auth.login_codes import CODE_TTL_S, TICKET_TTL_S, prune_login_codes
from hearth.core.errors import (
    ACCOUNT_DISABLED,
    INVALID_LOGIN_CODE,
    RATE_LIMITED,
    SSO_REQUIRED,
    UNAUTHORIZED,
    USERS_ONLY,
    ApiError,
)
from hearth.core.operations import OPERATIONS, BearerGrant, Principal
from hearth.core.users.auth.login_codes import LoginCodeCreate
from hearth.core.users.auth.models import SUSPENDED, Account
from hearth.core.users.events import SecurityEventCreate
from hearth.runtime.dispatch import dispatch_operation
from hearth.store.metadata import SqlMetadataStore
from tests.support.actions.accounts import (
    PASSWORD,
    add_passkey,
    call_with_token,
    expect_error,
    field_error,
    log_in,
    operate,
    register,
)
from tests.support.actions.sso import club, one_process

__all__ = ["club"]

PROOF = {"password": PASSWORD}
HOME = {"address": "203.0.113.9"}
PHONE = HOME | {"agent": "Mozilla/5.0 (Android 15) Firefox/153.0"}
CHECK, CLAIM, APPROVE, FINISH = (
    "check_login_code",
    "claim_login_code",
    "approve_login_code",
    "login_with_code",
)


async def show(app, token, proof=PROOF):
    """Create a code, and return the claims of its short and its long form."""
    shown = await call_with_token(app, token, "create_login_code", proof, **HOME)
    codes = shown["code"], shown["url"].partition("#")[2]
    return [{"code": code, "secret": "p" * 32} for code in codes]


async def claim(app, token, proof=PROOF):
    """Return the ticket and the number of a phone that has scanned a new code."""
    return await call_with_token(app, None, CLAIM, (await show(app, token, proof))[1], **PHONE)


async def state(app, token):
    return (await call_with_token(app, token, "get_login_code"))["state"]


async def sessions(app, token):
    return (await call_with_token(app, token, "list_auth_sessions"))["user_sessions"]


async def test_a_device_is_named_approved_and_logged_in_despite_lost_responses(app):
    laptop = await register(app, "dan")
    typed, _ = await show(app, laptop)
    typed["code"] = f" {typed['code'].lower().replace('0', 'o')} "
    assert await call_with_token(app, None, CHECK, typed) == {"username": "dan"}
    assert await state(app, laptop) == "waiting"

    lost, waiting = [await call_with_token(app, None, CLAIM, typed, **PHONE) for _ in range(2)]
    assert lost["number"] == waiting["number"]
    described = {"state": "claimed", "os": "Android", "platform": "Firefox", "same_network": True}
    assert await call_with_token(app, laptop, "get_login_code") == described
    assert await call_with_token(app, None, FINISH, waiting) == {}
    assert len(await sessions(app, laptop)) == 1

    for _ in range(2):
        await call_with_token(app, laptop, APPROVE, waiting)
    assert await state(app, laptop) == "approved"
    for _ in range(2):
        await call_with_token(app, laptop, "delete_login_code")
    app.clock.seconds += TICKET_TTL_S - 1  # The phone sleeps.
    first, second = [await call_with_token(app, None, FINISH, waiting) for _ in range(2)]
    assert first == second
    systems = [each["client_info"]["os"] for each in await sessions(app, first["token"])]
    assert sorted(systems, key=str) == ["Android", None]
    app.clock.seconds += 1
    await expect_error(app, INVALID_LOGIN_CODE, None, FINISH, waiting)


async def test_a_transfer_comes_only_with_the_token_and_goes_with_the_code(app):
    laptop = await register(app, "dan")
    waiting = await claim(app, laptop)
    approval = waiting | {"transfer": "a2V5"}
    assert await field_error(app, laptop, APPROVE, approval | {"number": "0"}) == "WRONG_NUMBER"
    assert await call_with_token(app, None, FINISH, waiting) == {}
    await call_with_token(app, laptop, APPROVE, approval)
    await call_with_token(app, laptop, "delete_login_code")  # The dialog closes.
    first, second = [await call_with_token(app, None, FINISH, waiting) for _ in range(2)]
    assert first["transfer"] == second["transfer"] == "a2V5"

    await call_with_token(app, first["token"], "logout")
    await expect_error(app, INVALID_LOGIN_CODE, None, FINISH, waiting)
    app.clock.seconds += TICKET_TTL_S + 1
    await prune_login_codes(app.coordinator)
    assert await app.leader.metadata.list_login_codes(1 << 50) == []


async def test_an_approval_during_a_poll_brings_its_transfer(app, monkeypatch):
    laptop = await register(app, "dan")
    waiting = await claim(app, laptop)
    read_code = SqlMetadataStore.login_code

    async def read_then_approve(store, link_hash):
        row = await read_code(store, link_hash)
        monkeypatch.undo()
        await call_with_token(app, laptop, APPROVE, waiting | {"transfer": "a2V5"})
        return row

    monkeypatch.setattr(SqlMetadataStore, "login_code", read_then_approve)
    assert (await call_with_token(app, None, FINISH, waiting))["transfer"] == "a2V5"


async def test_a_code_needs_a_proof_which_the_new_session_lacks(app):
    laptop = await register(app, "dan")
    device, _ = await add_passkey(app, laptop)
    answer = device.get(await call_with_token(app, laptop, "start_passkey_proof"))
    proof = (await call_with_token(app, laptop, "prove_with_passkey", answer))["proof"]
    waiting = await claim(app, laptop, {"password": proof})
    await call_with_token(app, laptop, APPROVE, waiting)
    phone = (await call_with_token(app, None, FINISH, waiting))["token"]
    for token, password in (laptop, "wrong horse"), (phone, proof), (phone, waiting["ticket"]):
        error = await field_error(app, token, "create_login_code", {"password": password})
        assert error == "PASSWORD_DOES_NOT_MATCH"


async def test_only_the_first_claim_counts_and_only_its_number_approves(app):
    laptop, elsewhere = await register(app, "dan"), (await log_in(app, "dan"))["token"]
    typed, scanned = await show(app, laptop)
    await expect_error(app, INVALID_LOGIN_CODE, laptop, APPROVE, {"number": "123"})
    calls = [
        call_with_token(app, None, CLAIM, scanned | {"secret": name * 32}, address=name)
        for name in "abcd"
    ]
    results = await asyncio.gather(*calls, return_exceptions=True)
    (stranger,) = [result for result in results if not isinstance(result, ApiError)]
    for name in CHECK, CLAIM:
        await expect_error(app, INVALID_LOGIN_CODE, None, name, typed, **PHONE)
    assert (await call_with_token(app, laptop, "get_login_code"))["same_network"] is False

    for number in "", "１", str(int(stranger["number"]) + 1):  # noqa: RUF001
        assert await field_error(app, laptop, APPROVE, {"number": number}) == "WRONG_NUMBER"
    await expect_error(app, INVALID_LOGIN_CODE, elsewhere, APPROVE, stranger)
    assert await call_with_token(app, None, FINISH, stranger) == {}
    await call_with_token(app, laptop, "delete_login_code")
    await expect_error(app, INVALID_LOGIN_CODE, None, FINISH, stranger)


@pytest.mark.parametrize("address", ["172.17.0.1", "127.0.0.1", "fd00::/64", ""])
async def test_the_address_of_a_proxy_says_nothing_about_the_network(app, address):
    laptop = await register(app, "dan")
    shown = await call_with_token(app, laptop, "create_login_code", PROOF, address=address)
    body = {"code": shown["code"], "secret": "p" * 32}
    await call_with_token(app, None, CLAIM, body, address=address)
    assert (await call_with_token(app, laptop, "get_login_code"))["same_network"] is None


async def test_scanning_a_strangers_code_leaks_nothing_of_the_own_account(app):
    dan, eve = await register(app, "dan"), await register(app, "eve")
    waiting = await call_with_token(app, dan, CLAIM, (await show(app, eve))[1])
    await call_with_token(app, eve, APPROVE, waiting)
    token = (await call_with_token(app, None, FINISH, waiting))["token"]
    assert (await call_with_token(app, token, "get_my_user"))["username"] == "eve"
    assert len(await sessions(app, dan)) == 1


@pytest.mark.parametrize("seconds", [CODE_TTL_S, -CODE_TTL_S])
async def test_codes_and_claims_expire_even_with_a_wrong_clock(app, seconds):
    laptop = await register(app, "dan")
    replaced, forms = await show(app, laptop), await show(app, laptop)
    await expect_error(app, INVALID_LOGIN_CODE, None, CLAIM, replaced[0])
    app.clock.seconds += seconds
    await expect_error(app, INVALID_LOGIN_CODE, None, CLAIM, forms[1])

    _, scanned = await show(app, laptop)
    app.clock.seconds += CODE_TTL_S - 1
    waiting = await call_with_token(app, None, CLAIM, scanned)
    app.clock.seconds += 2
    assert await state(app, laptop) == "claimed"
    app.clock.seconds += seconds - 2
    assert await state(app, laptop) == "none"
    await expect_error(app, INVALID_LOGIN_CODE, laptop, APPROVE, waiting)
    await expect_error(app, INVALID_LOGIN_CODE, None, FINISH, waiting)


async def test_the_database_leaks_no_secret_and_forgets_the_device(app):
    laptop = await register(app, "dan")
    typed, scanned = await show(app, laptop)
    await call_with_token(app, None, CLAIM, typed, **PHONE)
    await prune_login_codes(app.coordinator)
    (row,) = await app.leader.metadata.list_login_codes(1 << 52)
    for secret in typed["code"][:4], scanned["code"], typed["secret"], *PHONE.values():
        assert secret not in repr(row)
    app.clock.seconds += TICKET_TTL_S + 1
    await prune_login_codes(app.coordinator)
    assert await app.leader.metadata.list_login_codes(1 << 52) == []


async def test_the_link_has_the_public_url_and_its_code_in_the_fragment(app):
    laptop = await register(app, "dan")
    for runtime in app.leaders:
        runtime.settings.origin = "https://chat.example.org"
    shown = await call_with_token(app, laptop, "create_login_code", PROOF)
    assert shown["url"].partition("#")[0] == "https://chat.example.org/login/code"


async def log_out_everywhere(app, _):
    tablet = (await log_in(app, "dan"))["token"]
    hashes = [each["id_hash"] for each in await sessions(app, tablet)]
    await call_with_token(app, tablet, "logout_auth_sessions", {"session_id_hashes": hashes})


ENDINGS = {
    "log out everywhere": log_out_everywhere,
    "password": lambda app, token: call_with_token(
        app, token, "update_my_user", PROOF | {"new_password": "another horse"}
    ),
    "suspension": lambda app, _: operate(app, "suspend_user", {"user": "dan"}),
    "deletion": lambda app, token: call_with_token(app, token, "delete_my_account", PROOF),
}


@pytest.mark.parametrize("ending", ENDINGS)
async def test_whatever_ends_sessions_ends_each_stage(app, ending):
    laptop = await register(app, "dan")
    unused, _ = await show(app, (await log_in(app, "dan"))["token"])
    approved = await claim(app, laptop)
    await call_with_token(app, laptop, APPROVE, approved)
    claimed = await claim(app, laptop)
    await ENDINGS[ending](app, laptop)
    for name, body in (CLAIM, unused), (FINISH, claimed), (FINISH, approved):
        await expect_error(app, INVALID_LOGIN_CODE, None, name, body)


async def test_a_session_that_ends_while_its_call_waits_gets_no_code(app):
    laptop = await register(app, "dan")
    caller = await app.entry.tokens.authenticate(laptop)
    await log_out_everywhere(app, laptop)
    create = OPERATIONS["create_login_code"]
    with pytest.raises(ApiError) as caught:
        await dispatch_operation(app.entry, create, caller, {}, LoginCodeCreate(**PROOF))
    assert caught.value.error is UNAUTHORIZED
    assert await app.leader.metadata.list_login_codes(1 << 52) == []


async def test_a_suspended_account_approves_no_device_even_if_a_session_is_left(app):
    laptop = await register(app, "dan")
    caller = await app.entry.tokens.authenticate(laptop)
    waiting = await claim(app, laptop)
    await app.leader.metadata.commit([Account(user_id=caller.user_id, disabled=SUSPENDED)], [])
    await expect_error(app, ACCOUNT_DISABLED, laptop, APPROVE, waiting)
    assert await call_with_token(app, None, FINISH, waiting) == {}


async def test_a_ticket_does_not_revive_a_session(app):
    laptop = await register(app, "dan")
    waiting = await claim(app, laptop)
    await call_with_token(app, laptop, APPROVE, waiting)
    phone = (await call_with_token(app, None, FINISH, waiting))["token"]
    await call_with_token(app, phone, "logout")
    await call_with_token(app, laptop, APPROVE, waiting)
    await expect_error(app, INVALID_LOGIN_CODE, None, FINISH, waiting)


async def test_a_providers_lock_ends_the_new_session(app, club):
    laptop = await club.log_in()
    waiting = await claim(app, laptop, {"password": (await club.confirm(laptop, "proof"))["proof"]})
    await call_with_token(app, laptop, APPROVE, waiting)
    phone = (await call_with_token(app, None, FINISH, waiting))["token"]
    assert await club.keeps(phone)
    club.users = {}
    assert not await club.keeps(phone)
    await expect_error(app, INVALID_LOGIN_CODE, None, FINISH, waiting)


async def test_a_server_with_only_single_sign_on_has_no_login_codes(app):
    laptop = await register(app, "dan")
    _, scanned = await show(app, laptop)
    waiting = await call_with_token(app, None, CLAIM, scanned)
    for runtime in app.leaders:
        runtime.settings.sso_only = True
    steps = {"create_login_code": PROOF, CHECK: scanned, CLAIM: scanned, APPROVE: waiting}
    for name, body in (steps | {FINISH: waiting}).items():
        await expect_error(app, SSO_REQUIRED, laptop, name, body)


@pytest.mark.parametrize("name", ["create_login_code", "get_login_code", APPROVE])
async def test_bots_and_applications_have_no_login_codes(app, name):
    application = Principal(kind="user", user_id=1001, bearer=BearerGrant(1, ("identify",), 0))
    bot = Principal(kind="bot", user_id=1001)
    for caller, text in (application, "Unauthorized"), (bot, USERS_ONLY.text):
        with pytest.raises(ApiError, match=text):
            await dispatch_operation(app.entry, OPERATIONS[name], caller, {})


@one_process
async def test_guessing_is_limited_across_addresses_but_blocks_no_scan(app, monkeypatch):
    laptop = await register(app, "dan")
    typed, scanned = await show(app, laptop)
    app.entry.settings.scale = 1
    monkeypatch.setattr(login_codes, "FREE_GUESSES", FREE_ATTEMPTS_PER_IP + 2)

    async def guess(error, number, address):
        body = typed | {"code": f"UUUU-{number:04}"}
        await expect_error(app, error, None, (CHECK, CLAIM)[number % 2], body, address=address)

    for _ in range(3):  # Right codes don't count.
        await call_with_token(app, None, CHECK, typed, address="a")
    for number in range(FREE_ATTEMPTS_PER_IP):
        await guess(INVALID_LOGIN_CODE, number, "a")
    await guess(RATE_LIMITED, 20, "a")
    await guess(INVALID_LOGIN_CODE, 21, "b")
    await guess(INVALID_LOGIN_CODE, 22, "c")
    await guess(RATE_LIMITED, 23, "d")
    await expect_error(app, RATE_LIMITED, None, CHECK, typed, address="e")
    await call_with_token(app, None, CLAIM, scanned, address="e")


async def test_only_the_approving_device_knows_a_login_as_approved(app):
    laptop = await register(app, "dan")
    tablet = (await log_in(app, "dan"))["token"]
    waiting = await claim(app, laptop)
    app.commits.clear()
    await call_with_token(app, laptop, APPROVE, {"number": waiting["number"]})

    async def newest(token):
        app.principals[0] = await app.entry.tokens.authenticate(token)
        return (await app.call("get_security_history", 0, query={}))["events"][0]

    assert (await newest(laptop)).items() >= {"approved": True, "current": False}.items()
    assert (await newest(tablet))["alert"]
    assert "approved" not in await newest(tablet)
    events = [event for commit in app.commits for event in commit.events]
    (alert,) = [event for event in events if type(event) is SecurityEventCreate]
    # A thief may have a copy of the laptop's token, so only the new device is spared the push.
    assert alert.login != (await app.entry.tokens.authenticate(laptop)).token
