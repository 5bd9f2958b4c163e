"""Securing an account, its review, and the address that can take it back."""

import asyncio
from unittest.mock import AsyncMock

import pytest
from msgspec.structs import replace

from hearth.actions.bots import applications
from hearth.actions.users.auth.history import prune_security_history
from hearth.actions.users.auth.tokens import session_id_hash
from hearth.actions.users.email_queue import send_due_emails
from hearth.core.errors import (
    ACCOUNT_RECOVERABLE,
    INVALID_LINK,
    INVALID_MFA_CODE,
    SSO_REQUIRED,
    UNAUTHORIZED,
    ApiError,
)
from hearth.core.operations import OPERATIONS
from hearth.core.users.auth.access import RECENT_DAYS
from hearth.core.users.auth.security import TAKE_BACK_DAYS, SecureAccountForm
from hearth.core.users.models import Token
from hearth.runtime.dispatch import dispatch_operation
from tests.support.actions.accounts import (
    PASSWORD,
    add_passkey,
    call_with_token,
    enable_totp,
    expect_error,
    field_error,
    log_in,
    passkey_login_body,
    register,
    totp_code,
)
from tests.support.actions.app import ANN, BOB, GUILD, MODS, TEXT
from tests.support.actions.console import ConsoleClient, run_admin
from tests.support.actions.email import ADDRESS, box, register_confirmed
from tests.support.actions.intruder import (
    DAY_S,
    NEW_PASSWORD,
    PROOF,
    confirm_address,
    prove_with_passkey,
    succeeds,
    take_back_code,
)
from tests.support.actions.oauth import APP, create_application, obtain_tokens, use_token
from tests.support.actions.oauth import add_bot as install_bot
from tests.support.actions.sso import club, user_id
from tests.support.services.smtp import link_in

__all__ = ["box", "club"]

SECURE = PROOF | {"new_password": NEW_PASSWORD}
MONTH_S = (RECENT_DAYS + 1) * DAY_S
SETTLED_S = 4 * DAY_S
EVIL = "evil@mail.test"


async def is_valid(app, token):
    return await app.entry.tokens.authenticate(token) is not None


async def second_session(app, password=PASSWORD):
    app.clock.seconds += 1
    return (await log_in(app, "dan", password))["token"]


async def log_in_with(app, device):
    body = await passkey_login_body(app, device)
    return (await call_with_token(app, None, "login_with_passkey", body))["token"]


async def review(app, token):
    return (await call_with_token(app, token, "review_my_account"))["items"]


async def remove(app, token, item, password=PASSWORD):
    body = {"type": item["type"], "id": item["id"], "password": password}
    await call_with_token(app, token, "remove_review_item", body)


async def add_bot(app, token, name):
    id = int((await call_with_token(app, token, "create_application", {"name": name}))["id"])
    made = await call_with_token(app, token, "reset_application_token", PROOF, application_id=id)
    return id, made["token"]


async def reset(app, link, **more):
    body = {"token": link, "password": NEW_PASSWORD, **more}
    return await call_with_token(app, None, "reset_password", body)


async def address_of(app, token):
    return (await call_with_token(app, token, "get_my_user"))["email"]


# No lockout


async def test_a_request_without_a_working_way_in_changes_nothing(app):
    token = await register(app, "dan")
    device, passkey = await add_passkey(app, token)
    _, strangers = await add_passkey(app, await register(app, "eve"))
    app.clock.seconds += 3600
    _, idle = await add_passkey(app, token)
    app.clock.seconds += 3600
    proof = {"password": (await prove_with_passkey(app, token, device))["proof"]}
    app.take_events()
    for body, code in (
        (PROOF, "BASE_TYPE_REQUIRED"),
        (PROOF | {"new_password": PASSWORD}, "PASSWORD_UNCHANGED"),
        (SECURE | {"password": "wrong"}, "PASSWORD_DOES_NOT_MATCH"),
        (PROOF | {"keep_method_id": passkey}, "METHOD_NOT_PROVEN"),
        (proof | {"keep_method_id": idle}, "METHOD_NOT_PROVEN"),
        (proof | {"keep_method_id": strangers}, "METHOD_NOT_PROVEN"),
    ):
        assert await field_error(app, token, "secure_my_account", body) == code


async def test_a_passkey_of_another_domain_is_no_way_back_in(app):
    token = await register(app, "dan")
    device, id = await add_passkey(app, token)
    proof = await prove_with_passkey(app, token, device)
    [passkey] = await app.leader.metadata.passkeys(await user_id(app))
    await app.leader.write([replace(passkey, domain="old.test")])
    app.take_events()
    body = {"password": proof["proof"], "keep_method_id": id}
    assert await field_error(app, token, "secure_my_account", body) == "METHOD_NOT_PROVEN"


async def test_only_a_link_to_a_configured_provider_is_a_way_back_in(app, club):
    club.configure()
    token = await club.log_in()
    proof = await club.confirm(token, "proof")
    body = {"password": proof["proof"], "keep_method_id": "1"}
    app.take_events()
    assert await field_error(app, token, "secure_my_account", body) == "METHOD_NOT_PROVEN"
    [identity] = await app.leader.metadata.identities(await user_id(app))
    await app.leader.write([], [identity])
    await app.leader.write([replace(identity, issuer="https://gone.test")])
    body["keep_method_id"] = proof["method_id"]
    assert await field_error(app, token, "secure_my_account", body) == "METHOD_NOT_PROVEN"


async def test_a_passkey_is_no_way_back_in_with_sso_only(app):
    token = await register(app, "dan")
    device, id = await add_passkey(app, token)
    body = {
        "password": (await prove_with_passkey(app, token, device))["proof"],
        "keep_method_id": id,
    }
    for runtime in app.entry, *app.leaders:
        runtime.settings.sso_only = True
    app.take_events()
    await expect_error(app, SSO_REQUIRED, token, "secure_my_account", body)


async def test_the_proven_passkey_and_a_new_recovery_key_replace_the_password(app):
    token = await register(app, "dan")
    own, _ = await add_passkey(app, token)
    planted, _ = await add_passkey(app, await second_session(app))
    proof = await prove_with_passkey(app, token, own)
    body = {"password": proof["proof"], "keep_method_id": proof["method_id"]}
    secured = await call_with_token(app, token, "secure_my_account", body)
    assert [item["type"] for item in secured["ended"]] == ["passkey"]
    assert not await succeeds(log_in(app, "dan"))
    assert not await succeeds(log_in_with(app, planted))
    assert await is_valid(app, await log_in_with(app, own))
    assert await is_valid(app, (await reset(app, secured["recovery_key"]))["token"])


async def test_an_old_authenticator_stays_and_gets_new_backup_codes(app):
    token = (await enable_totp(app, await register(app, "dan")))["token"]
    app.clock.seconds += MONTH_S
    code = (await call_with_token(app, token, "secure_my_account", SECURE))["backup_codes"][0]
    ticket = (await log_in(app, "dan", NEW_PASSWORD))["ticket"]
    body = {"ticket": ticket, "code": code["code"]}
    assert (await call_with_token(app, None, "login_with_backup_code", body))["token"]


async def test_a_managed_provider_stays_and_is_the_only_way_in_with_sso_only(app, club):
    token = await club.log_in()
    for runtime in app.entry, *app.leaders:
        runtime.settings.sso_only = True
    proof = await club.confirm(token, "proof")
    body = {"password": proof["proof"], "new_password": NEW_PASSWORD}
    app.take_events()
    await expect_error(app, SSO_REQUIRED, token, "secure_my_account", body)
    body = {"password": proof["proof"], "keep_method_id": proof["method_id"]}
    secured = await call_with_token(app, token, "secure_my_account", body)
    assert "recovery_key" not in secured
    [item] = await review(app, await club.log_in())
    body = {"type": "identity", "id": item["id"], "password": secured["proof"]}
    app.take_events()
    assert await field_error(app, secured["token"], "remove_review_item", body) == "NOT_REMOVABLE"


async def test_a_call_that_waits_for_the_lock_ends_with_its_token(app):
    owner = await app.entry.tokens.authenticate(await register(app, "dan"))
    intruder = await app.entry.tokens.authenticate(await second_session(app))
    form = SecureAccountForm(password=PASSWORD, new_password=NEW_PASSWORD)
    profile = OPERATIONS["update_my_profile"]
    securing = asyncio.create_task(
        dispatch_operation(app.entry, OPERATIONS["secure_my_account"], owner, {}, form)
    )
    lock = app.leader_of(owner.user_id).user_aggregate(owner.user_id).call_state.lock
    for _ in range(10_000):
        if lock.locked():
            break
        await asyncio.sleep(0)
    with pytest.raises(ApiError) as caught:
        await dispatch_operation(app.entry, profile, intruder, {}, profile.body(bio="hacked"))
    assert caught.value.error is UNAUTHORIZED
    await securing


async def log_out(app, token, other, **proof):
    id = session_id_hash((await app.entry.tokens.authenticate(other)).token)
    await call_with_token(app, token, "logout_auth_sessions", {"session_id_hashes": [id], **proof})


async def test_a_token_alone_cannot_keep_the_owner_from_securing(app):
    thief = await register(app, "dan")
    await log_out(app, thief, await second_session(app))
    owner = (await log_in(app, "dan", address="home"))["token"]
    assert not await succeeds(log_out(app, thief, owner))
    await log_out(app, thief, await second_session(app), **PROOF)
    for runtime in app.entry, *app.leaders:
        runtime.settings.scale = 1
    for _ in range(100):
        await succeeds(
            call_with_token(app, thief, "secure_my_account", {"password": "x"}, address="a")
        )
    assert (await call_with_token(app, owner, "secure_my_account", SECURE, address="home"))["token"]


async def test_logging_out_all_others_also_ends_what_a_departed_session_has_planted(app):
    token = await register(app, "dan")
    await create_application(app)
    intruder, phone, tablet = [await second_session(app) for _ in range(3)]
    app.principals[2] = await app.entry.tokens.authenticate(intruder)
    granted = await obtain_tokens(app, 2, "identify")
    await call_with_token(app, intruder, "logout")
    await log_out(app, token, phone, **PROOF)
    assert await use_token(app, granted)
    await log_out(app, token, tablet, **PROOF)
    assert not await use_token(app, granted)


async def test_a_later_consent_does_not_hide_an_intruders_authorization(app):
    owner = await register(app, "dan")
    await create_application(app)
    intruder = await second_session(app)
    app.principals[2] = await app.entry.tokens.authenticate(intruder)
    granted = await obtain_tokens(app, 2, "identify")
    app.principals[2] = await app.entry.tokens.authenticate(owner)
    await obtain_tokens(app, 2, "identify")
    await log_out(app, owner, intruder, **PROOF)
    assert not await use_token(app, granted)


async def test_a_long_standing_bot_may_move_its_own_endpoint(app, monkeypatch):
    monkeypatch.setattr(applications, "verify_endpoint", AsyncMock())
    token = await register(app, "dan")
    _, bot = await add_bot(app, token, "faithful")
    app.clock.seconds += MONTH_S
    body = {"interactions_endpoint_url": "https://bot.example/"}
    await call_with_token(app, bot, "update_my_application", body)
    assert (await call_with_token(app, token, "secure_my_account", SECURE))["ended"] == []


# The review


async def test_the_review_lists_recent_creations_and_removes_each(app):
    token = await register(app, "dan")
    dan = await user_id(app)
    await app.join(dan)
    await run_admin(app, "transfer_guild", guild="Den", user="dan")
    _, old_bot = await add_bot(app, token, "faithful")
    await call_with_token(app, token, "create_webhook", {"name": "Old"}, channel_id=TEXT)
    app.clock.seconds += MONTH_S
    intruder = await second_session(app)
    new_id, new_bot = await add_bot(app, intruder, "spy")
    await app.call("update_guild_role", dan, {"permissions": 8}, guild_id=GUILD, role_id=MODS)
    promotion = {"guild_id": GUILD, "user_id": BOB, "role_id": MODS}
    await call_with_token(app, intruder, "add_guild_member_role", **promotion)
    await create_application(app)
    app.principals[dan] = await app.entry.tokens.authenticate(intruder)
    await install_bot(app, dan, 8)
    await call_with_token(app, intruder, "create_webhook", {"name": "Spam"}, channel_id=TEXT)
    invite = await call_with_token(app, intruder, "create_channel_invite", channel_id=TEXT)
    await call_with_token(app, intruder, "create_relationship", user_id=ANN)

    items = await review(app, token)
    assert [(item["type"], item["name"], item["place"], item["recent"]) for item in items] == [
        ("bot", "faithful", None, False),
        ("application", "spy", None, True),
        ("integration", "Robot", "Den", True),
        ("role", "bob: mods", "Den", True),
        ("webhook", "Spam", "Den", True),
        ("invite", invite["code"], "Den", True),
        ("friend", "ann", None, True),
    ]
    eve = await register(app, "eve")
    for item in items:
        await remove(app, eve, item)
    assert await review(app, token) == items
    for item in items * 2:
        await remove(app, token, item)
    assert await review(app, token) == []
    assert (await is_valid(app, old_bot), await is_valid(app, new_bot)) == (False, False)
    assert await app.leader.metadata.get_application(new_id) is None
    assert MODS not in (await app.snapshot()).members[BOB].roles
    assert APP not in (await app.snapshot()).members
    assert await app.leader.metadata.invite(invite["code"]) is None
    assert [row.name for row in await app.leader.metadata.list_webhooks_by_user(dan)] == ["Old"]


async def test_the_review_removes_the_planted_ways_in(app, box):
    await register(app, "dan")
    intruder = await second_session(app)
    device, _ = await add_passkey(app, intruder)
    await confirm_address(app, box, intruder, EVIL)
    token = (await enable_totp(app, intruder))["token"]
    assert (await app.entry.tokens.authenticate(token)).mfa
    items = await review(app, token)
    assert [item["type"] for item in items] == ["passkey", "email", "second_factor"]
    for item in items:
        await remove(app, token, item)
    assert await review(app, token) == []
    assert not (await app.entry.tokens.authenticate(token)).mfa
    assert not await succeeds(log_in_with(app, device))
    assert await take_back_code(app, box) == ""


async def test_removing_an_address_ends_no_session(app, box):
    token = await register_confirmed(app, box)
    other = await second_session(app)
    await remove(app, token, (await review(app, token))[0])
    assert await is_valid(app, other)


@pytest.mark.parametrize("way", ["settings", "review", "operator"])
async def test_a_deleted_passkey_ends_the_other_sessions_that_it_opened(app, way):
    first = await register(app, "dan")
    device, id = await add_passkey(app, first)
    own, intruder = await log_in_with(app, device), await log_in_with(app, device)
    renewed = await call_with_token(app, intruder, "create_login_code", PROOF)
    claim = {"code": renewed["code"], "secret": "s" * 32}
    claimed = await call_with_token(app, None, "claim_login_code", claim)
    await call_with_token(app, intruder, "approve_login_code", claimed)
    let_in = (await call_with_token(app, None, "login_with_code", claimed))["token"]
    if way == "settings":
        await call_with_token(app, own, "delete_passkey", PROOF, passkey_id=id)
    elif way == "review":
        await remove(app, own, {"type": "passkey", "id": str(id)})
    else:
        await run_admin(app, "remove_user_item", user="dan", type="passkey", id=str(id))
    valid = [await is_valid(app, token) for token in (first, own, intruder, let_in)]
    assert valid == [True, way != "operator", False, False]


async def test_a_session_keeps_its_passkey_through_a_second_factor(app):
    enabled = await enable_totp(app, await register(app, "dan"))
    device, id = await add_passkey(app, enabled["token"])
    body = await passkey_login_body(app, device)
    ticket = (await call_with_token(app, None, "login_with_passkey", body))["ticket"]
    body = {"ticket": ticket, "code": totp_code(app, 1)}
    intruder = (await call_with_token(app, None, "login_with_totp", body))["token"]
    await call_with_token(app, enabled["token"], "delete_passkey", PROOF, passkey_id=id)
    assert not await is_valid(app, intruder)


async def test_a_session_of_an_earlier_version_ends_if_the_passkey_is_older(app):
    token = await register(app, "dan")
    dan, before_ms = await user_id(app), app.leader.wall_ms() - 1000
    _, id = await add_passkey(app, token)
    old = Token(hash=b"old", user_id=dan, created_at_ms=before_ms)
    await app.leader.save([old, Token(hash=b"new", user_id=dan, created_at_ms=before_ms + 5000)])
    await call_with_token(app, token, "delete_passkey", PROOF, passkey_id=id)
    assert await app.leader.metadata.token(b"old") == old
    assert await app.leader.metadata.token(b"new") is None


async def test_an_unlinked_provider_ends_the_sessions_that_it_opened(app, club):
    club.configure()
    token = await register(app, "dan")
    identity = await club.confirm(token, "link")
    intruder = await club.log_in()
    await call_with_token(app, token, "unlink_identity", PROOF, identity_id=int(identity["id"]))
    assert (await is_valid(app, token), await is_valid(app, intruder)) == (True, False)


async def test_the_review_keeps_the_last_login_method(app, club):
    club.configure()
    token = await club.log_in()
    proof = await club.confirm(token, "proof")
    body = {"type": "identity", "id": proof["method_id"], "password": proof["proof"]}
    app.take_events()
    assert await field_error(app, token, "remove_review_item", body) == "LAST_WAY_IN"


# Operators


@pytest.mark.parametrize("action", ["secure_user", "recover_user"])
async def test_an_operator_secures_an_account_whose_owner_is_locked_out(app, box, action):
    token = await register(app, "dan")
    _, old_bot = await add_bot(app, token, "faithful")
    app.clock.seconds += MONTH_S
    intruder = await second_session(app)
    await add_passkey(app, intruder)
    await confirm_address(app, box, intruder, EVIL)
    _, new_bot = await add_bot(app, intruder, "spy")
    intruder = (await enable_totp(app, intruder))["token"]

    console = await ConsoleClient.open(app, "olga")
    everything = dict.fromkeys(("passkeys", "identities", "second_factor", "password"), True)
    result = await console.call(action, user="dan", remove=everything)
    ended = {item["type"] for item in result["ended"]}
    assert ended == {"passkey", "second_factor", "email", "bot"}
    assert [item["name"] for item in result["items"]] == ["faithful", "spy"]
    assert [await is_valid(app, each) for each in (intruder, new_bot, old_bot)] == [0, 0, 1]
    assert not await succeeds(log_in(app, "dan"))
    assert await is_valid(app, (await reset(app, result["link"].partition("=")[2]))["token"])
    await console.call("remove_user_item", user="dan", **result["items"][0])
    assert not await is_valid(app, old_bot)
    assert not await succeeds(console.call("remove_user_item", user="dan", **result["items"][0]))
    assert not await succeeds(console.call("review_user", user="faithful"))


async def test_the_review_names_the_operators_that_an_account_has_appointed(app):
    console = await ConsoleClient.open(app)
    await console.call("add_operator", user="bob")
    [item] = await review(app, console.token)
    assert (item["type"], item["name"], item["removable"]) == ("operator", "bob", False)


# Taking an account back


@pytest.mark.parametrize("age_s", [1, MONTH_S])
async def test_the_old_address_outruns_all_that_an_intruder_does(app, box, age_s):
    await register_confirmed(app, box)
    app.clock.seconds += age_s
    intruder = await second_session(app)
    await confirm_address(app, box, intruder, EVIL)
    owners = await take_back_code(app, box)
    app.clock.seconds += SETTLED_S
    await confirm_address(app, box, intruder, "worse@mail.test")
    intruders = await take_back_code(app, box)
    assert intruders
    [former] = [item for item in await review(app, intruder) if item["name"] == ADDRESS]
    assert not await succeeds(remove(app, intruder, former))
    body = PROOF | {"new_password": "the intruder's"}
    intruder = (await call_with_token(app, intruder, "secure_my_account", body))["token"]
    device, _ = await add_passkey(app, intruder, "the intruder's")
    intruder = (await enable_totp(app, intruder, "the intruder's"))["token"]
    body = {"password": "the intruder's"}
    await call_with_token(app, intruder, "disable_my_account", body)
    app.clock.seconds += TAKE_BACK_DAYS * DAY_S - SETTLED_S - 60

    checked = await call_with_token(app, None, "check_reset_link", {"token": owners})
    assert checked == {
        "username": "dan",
        "user_id": str(await user_id(app)),
        "restores_email": True,
    }
    token = (await reset(app, owners))["token"]
    assert await address_of(app, token) == ADDRESS
    assert [item["name"] for item in await review(app, token)] == [ADDRESS]
    assert not await succeeds(log_in_with(app, device))
    assert await is_valid(app, (await log_in(app, ADDRESS, NEW_PASSWORD))["token"])
    for code in owners, intruders:
        assert not await succeeds(reset(app, code))


async def test_a_later_address_cannot_beat_an_earlier_one(app, box):
    await register_confirmed(app, box)
    intruder = await second_session(app)
    await confirm_address(app, box, intruder, EVIL)
    owners = await take_back_code(app, box)
    app.clock.seconds += SETTLED_S
    await call_with_token(app, intruder, "update_my_user", PROOF | {"email": None})
    intruder = (await reset(app, await take_back_code(app, box)))["token"]
    assert await address_of(app, intruder) == EVIL
    assert await address_of(app, (await reset(app, owners))["token"]) == ADDRESS


@pytest.mark.parametrize("way", ["at once", "later", "secure", "review"])
async def test_an_address_that_an_intruder_has_added_gets_no_way_back(app, box, way):
    token = await register(app, "dan")
    await confirm_address(app, box, await second_session(app), EVIL)
    app.clock.seconds += 1 if way == "at once" else SETTLED_S
    if way == "at once":
        await confirm_address(app, box, await second_session(app), ADDRESS)
    elif way == "later":
        await confirm_address(app, box, token, ADDRESS)
    elif way == "secure":
        await call_with_token(app, await second_session(app), "secure_my_account", SECURE)
        await app.run_job(send_due_emails)
        assert "#reset=" not in link_in(await box.next("was secured"))
        return
    else:
        await remove(app, token, (await review(app, token))[0])
    assert await take_back_code(app, box) == ""


async def test_the_address_undoes_an_intruders_second_factor(app, box):
    await register_confirmed(app, box)
    app.clock.seconds += MONTH_S
    intruder = (await enable_totp(app, await second_session(app)))["token"]
    assert [item["type"] for item in await review(app, intruder)] == ["email", "second_factor"]
    await app.run_job(send_due_emails)
    token = (await reset(app, link_in(await box.next("Two-factor")).partition("=")[2]))["token"]
    assert (await address_of(app, token), await is_valid(app, intruder)) == (ADDRESS, False)
    assert await is_valid(app, await second_session(app, NEW_PASSWORD))
    await app.run_job(send_due_emails)
    assert not any("address was changed" in email["Subject"] for email in box.letters)


async def test_a_new_members_own_address_and_authenticator_stay(app, box):
    token = (await enable_totp(app, await register_confirmed(app, box)))["token"]
    app.clock.seconds += 2 * DAY_S
    assert (await call_with_token(app, token, "secure_my_account", SECURE))["ended"] == []


async def test_removing_the_owners_address_in_the_review_can_be_taken_back(app, box):
    await register_confirmed(app, box)
    intruder = await second_session(app)
    await remove(app, intruder, (await review(app, intruder))[0])
    token = (await reset(app, await take_back_code(app, box)))["token"]
    assert (await address_of(app, token), await is_valid(app, intruder)) == (ADDRESS, False)


@pytest.mark.parametrize("wait_s", [0, SETTLED_S])
async def test_the_owners_second_factor_also_guards_a_take_back(app, box, wait_s):
    token = await register_confirmed(app, box)
    app.clock.seconds += wait_s
    token = (await enable_totp(app, token))["token"]
    app.clock.seconds += wait_s
    await confirm_address(app, box, token, "new@mail.test")
    code = await take_back_code(app, box)
    assert (await reset(app, code))["mfa"]
    body = {"token": code, "password": NEW_PASSWORD, "code": "000000"}
    app.take_events()
    await expect_error(app, INVALID_MFA_CODE, None, "reset_password", body)
    token = (await reset(app, code, code=totp_code(app, 1)))["token"]
    assert (await app.entry.tokens.authenticate(token)).mfa


async def test_a_replaced_address_expires_and_is_erased(app, box):
    token = await register_confirmed(app, box)
    await confirm_address(app, box, token, "new@mail.test")
    body = {"token": await take_back_code(app, box), "password": NEW_PASSWORD}
    assert ADDRESS not in repr(await app.leader.metadata.former_addresses(await user_id(app)))
    app.clock.seconds += TAKE_BACK_DAYS * DAY_S + 1
    app.take_events()
    await expect_error(app, INVALID_LINK, None, "reset_password", body)
    await prune_security_history(app.coordinator)
    assert await app.leader.metadata.former_addresses(await user_id(app)) == []


@pytest.mark.parametrize("how", ["secure", "review"])
@pytest.mark.parametrize(
    ("adder", "wait_s", "is_later_login", "expected"),
    [
        ("first session", SETTLED_S, True, True),
        ("old login", SETTLED_S, True, True),
        ("new login", SETTLED_S, True, False),
        ("old login", DAY_S, True, False),
        ("old login", SETTLED_S, False, False),
    ],
)
async def test_a_password_alone_does_not_cut_off_the_owners_recent_address(
    app, box, how, adder, wait_s, is_later_login, expected
):
    token = await register(app, "dan")
    if adder == "old login":
        token = await second_session(app)
    app.clock.seconds += 2 * DAY_S if adder == "first session" else MONTH_S
    if adder == "new login":
        token = await second_session(app)
    app.clock.seconds += 1
    await confirm_address(app, box, token, ADDRESS)
    app.clock.seconds += wait_s
    if is_later_login:
        token = await second_session(app)
    if how == "secure":
        await call_with_token(app, token, "secure_my_account", SECURE)
    else:
        await remove(app, token, (await review(app, token))[0])
    assert bool(await app.leader.metadata.former_addresses(await user_id(app))) == expected
    if expected:
        subject = "was secured" if how == "secure" else "address was changed"
        code = await take_back_code(app, box, subject)
        assert not [email for email in box.letters if "address was changed" in email["Subject"]]
        taken = await reset(app, code, password=PASSWORD)
        assert await address_of(app, taken["token"]) == ADDRESS


async def test_a_later_login_cannot_delete_an_account_that_can_be_taken_back(app, box):
    await register_confirmed(app, box)
    intruder = await second_session(app)
    await confirm_address(app, box, intruder, EVIL)
    app.take_events()
    await expect_error(app, ACCOUNT_RECOVERABLE, intruder, "delete_my_account", PROOF)
    app.clock.seconds += TAKE_BACK_DAYS * DAY_S
    await call_with_token(app, intruder, "delete_my_account", PROOF)


async def test_a_session_that_is_older_than_the_address_can_delete_the_account(app, box):
    token = await register(app, "dan")
    for address in (ADDRESS, "new@mail.test"):
        app.clock.seconds += 1
        await confirm_address(app, box, token, address)
    assert await app.leader.metadata.former_addresses(await user_id(app))
    await call_with_token(app, token, "delete_my_account", PROOF)
