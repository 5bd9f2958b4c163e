"""Each way of recovery ends what an intruder has planted, and spares the owner.

`test_access.py` has a probe for every kind of access. This file has the rules between the cells.
"""

import pytest
from msgspec.structs import replace

from hearth.actions.users.auth.grants import Grant
from hearth.actions.users.auth.one_time_links import create_one_time_link, hash_link_code
from hearth.actions.users.auth.password_reset import set_password, take_account_back
from hearth.actions.users.email_queue import send_due_emails
from hearth.core.errors import ACCOUNT_DISABLED, INVALID_LINK, SSO_REQUIRED, ApiError
from hearth.core.ids import created_ms
from hearth.core.notifications.email.models import KnownDevice
from hearth.core.oauth.models import Authorization, AuthorizationCode
from hearth.core.operations import SYSTEM
from hearth.core.users.auth.access import RECENT_DAYS, Access
from hearth.core.users.auth.models import NewPassword
from hearth.core.users.models import Credential, User
from hearth.core.users.usernames import skeleton
from hearth.runtime.dispatch import dispatch
from tests.support.actions.accounts import (
    add_passkey,
    call_with_token,
    enable_totp,
    expect_error,
    log_in,
    passkey_login_body,
    register,
    totp_code,
)
from tests.support.actions.app import ANN, BOB, GUILD, TEXT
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
from tests.support.actions.oauth import APP, add_bot, create_application
from tests.support.actions.sso import club, user_id
from tests.support.harness import poll_until
from tests.support.services.smtp import link_in

__all__ = ["box", "club"]

SECURE = PROOF | {"new_password": NEW_PASSWORD}
MONTH_S = (RECENT_DAYS + 1) * DAY_S
SETTLED_S = 4 * DAY_S
EVIL = "evil@mail.test"
WAYS = ["email", "link", "take back", "secure", "operator secure", "operator remove"]


async def new_session(app, name="dan"):
    app.clock.seconds += 60
    reply = await log_in(app, name)
    if "ticket" in reply and not reply.get("token"):
        body = {"ticket": reply["ticket"], "code": totp_code(app)}
        reply = await call_with_token(app, None, "login_with_totp", body)
    return reply["token"]


async def reset(app, code, *, with_totp=False):
    body = {"token": code, "password": NEW_PASSWORD}
    if with_totp:
        app.clock.seconds += 60
        body["code"] = totp_code(app)
    return await call_with_token(app, None, "reset_password", body)


async def link(app, kind, id):
    return (await create_one_time_link(app.leader, kind, id)).partition("=")[2]


async def is_usable(app, code):
    return bool((await call_with_token(app, None, "check_reset_link", {"token": code}))["username"])


async def rename(app, token, name):
    for runtime in app.entry, *app.leaders:
        runtime.settings.scale = 1000
    await call_with_token(app, token, "update_my_user", PROOF | {"username": name})


async def name_of(app, id):
    return (await app.leader.metadata.users([id]))[0].username


async def recover(app, box, way, id, token, *, with_totp=False):
    """Recover an account that has a confirmed address, and return what has ended."""
    name = await name_of(app, id)
    match way:
        case "email" | "link":
            code = await link(app, "forgot" if way == "email" else "reset", id)
            result = await reset(app, code, with_totp=with_totp)
        case "take back":
            await call_with_token(app, token, "update_my_user", PROOF | {"email": None})
            result = await reset(app, await take_back_code(app, box), with_totp=with_totp)
        case "secure":
            result = await call_with_token(app, token, "secure_my_account", SECURE)
        case "operator secure":
            result = await run_admin(app, "secure_user", user=name)
        case _:
            result = await run_admin(app, "recover_user", user=name, remove={})
    return {(item["type"], item["name"]) for item in result["ended"]}


async def own_guild(app):
    dan = await user_id(app)
    await app.join(dan)
    await run_admin(app, "transfer_guild", guild="Den", user="dan")
    return dan


async def set_up_everything(app, token, name):
    """Add a bot with a redirect URL, a webhook and an invite. Return them as items."""
    id = int((await call_with_token(app, token, "create_application", {"name": name}))["id"])
    await call_with_token(app, token, "reset_application_token", PROOF, application_id=id)
    url = f"https://{name}.example/back"
    body = {"redirect_uris": [url]}
    await call_with_token(app, token, "update_application", body, application_id=id)
    await call_with_token(app, token, "create_webhook", {"name": name}, channel_id=TEXT)
    body = {"max_age": 0, "unique": True}
    invite = await call_with_token(app, token, "create_channel_invite", body, channel_id=TEXT)
    return {("bot", name), ("application_url", url), ("webhook", name), ("invite", invite["code"])}


@pytest.mark.parametrize("way", WAYS)
async def test_a_recovery_ends_the_intruders_additions_and_keeps_the_signups(app, box, club, way):
    club.configure()
    owner = await register_confirmed(app, box, "daniel")
    await rename(app, owner, "dan")
    dan = await own_guild(app)
    owner = (await enable_totp(app, owner))["token"]
    await set_up_everything(app, owner, "own")
    intruder = await new_session(app)
    planted = await set_up_everything(app, intruder, "spy")
    await add_passkey(app, intruder)
    await club.confirm(intruder, "link")
    for name in "first", "second":
        await rename(app, intruder, name)
    await app.leader.write([KnownDevice(user_id=dan, hash=b"intruder", seen_at_ms=1)])
    app.clock.seconds += 2 * DAY_S
    app.take_events()

    ended = await recover(app, box, way, dan, owner, with_totp=True)

    assert {type for type, _ in ended - planted} == {"passkey", "identity", "username"}
    assert planted <= ended
    metadata = app.leader.metadata
    assert await name_of(app, dan) == (await app.snapshot()).users[dan].username == "dan"
    assert await metadata.passkeys(dan) == await metadata.identities(dan) == []
    assert await metadata.list_known_devices(dan) == []
    assert [row.name for row in await metadata.list_webhooks_by_user(dan)] == ["own"]
    assert len(await metadata.list_invites_by_user(dan)) == 1
    urls = [row.user_urls for row in await metadata.owned_applications(dan)]
    assert urls == [["https://own.example/back"], []]
    assert await metadata.second_factor(dan)
    history = (await run_admin(app, "list_user_history", user="dan"))["events"]
    details = {event["type"]: event["detail"] for event in history}
    assert set(details["access_ended"].split()) == {type for type, _ in ended}
    assert details["username_restored"] == "dan"
    await app.run_job(send_due_emails)
    email = await box.next("was secured")
    text = " ".join(email.get_body(("plain",)).get_content().split())
    assert email["To"] == ADDRESS
    assert "passkeys, linked accounts, a recently changed username" in text
    assert ("the old password" in text) == (way != "operator remove")


@pytest.mark.parametrize("way", ["email", "link", "operator remove"])
async def test_a_reset_keeps_the_signups_passkey_and_link(app, box, club, way):
    club.configure()
    owner = await register_confirmed(app, box)
    device, _ = await add_passkey(app, owner)
    await club.confirm(owner, "link")
    await add_passkey(app, await new_session(app))
    app.clock.seconds += 2 * DAY_S
    await add_passkey(app, owner)  # A thief may have copied the first session by now.
    dan = await user_id(app)
    await recover(app, box, way, dan, owner)
    assert len(await app.leader.metadata.passkeys(dan)) == 1
    assert await club.log_in()
    await call_with_token(app, None, "login_with_passkey", await passkey_login_body(app, device))


async def test_a_reset_keeps_the_provider_of_the_signup(app, club):
    club.configure()
    await club.log_in()
    assert (await reset(app, await link(app, "reset", await user_id(app))))["ended"] == []


async def test_the_first_link_of_a_new_account_is_its_signup(app):
    await run_admin(app, "create_user", username="dan")
    dan = await user_id(app)
    for ended in [], [], ["passkey"]:
        result = await reset(app, await link(app, "reset", dan))
        assert [item["type"] for item in result["ended"]] == ended
        await add_passkey(app, result["token"], NEW_PASSWORD)


@pytest.mark.parametrize("state", ["password", "passkey", "provider", "a day old"])
async def test_a_reset_of_any_other_account_is_no_signup(app, club, state):
    club.configure()
    metadata = app.leader.metadata
    if state == "provider":
        await club.log_in()
    elif state == "a day old":
        await run_admin(app, "create_user", username="dan")
        app.clock.seconds += DAY_S + 1
    else:
        token = await register(app, "dan")
    dan = await user_id(app)
    if state == "passkey":  # As after a sign-up with a passkey, which has no entry in the history.
        await add_passkey(app, token)
        entries = await metadata.security_changes(dan, ["passkey_added"], 0)
        await app.leader.write([Credential(user_id=dan, password_hash="")], entries)
    token = (await reset(app, await link(app, "reset", dan)))["token"]
    await add_passkey(app, token, NEW_PASSWORD)
    ended = (await reset(app, await link(app, "reset", dan)))["ended"]
    assert [item["type"] for item in ended] == ["passkey"]
    history = (await run_admin(app, "list_user_history", user="dan"))["events"]
    assert [event["detail"] for event in history].count("signup") == 1


@pytest.mark.parametrize(("age_s", "kept"), [(60, 0), (MONTH_S, 1)])
async def test_an_entry_that_names_no_passkey_may_be_about_any_recent_one(app, age_s, kept):
    owner = await register(app, "dan")
    dan = await user_id(app)
    await add_passkey(app, await new_session(app))
    app.clock.seconds += age_s
    await add_passkey(app, owner)
    entries = await app.leader.metadata.security_changes(dan, ["passkey_added"], 0)
    await app.leader.write([], entries)
    await app.leader.write([replace(entry, target_id=None) for entry in entries])
    await reset(app, await link(app, "reset", dan))
    assert len(await app.leader.metadata.passkeys(dan)) == kept


def test_access_is_suspect_if_any_session_but_the_first_may_have_added_it():
    first_id = 1
    now_ms = created_ms(first_id)
    grant = Grant(access=Access.PASSKEY, added_at_ms=now_ms, session_ids={first_id, 2})
    assert grant.is_suspect(first_id, now_ms)


@pytest.mark.parametrize("way", ["secure", "operator secure"])
async def test_securing_on_the_first_day_suspects_the_first_session(app, box, way):
    token = await register_confirmed(app, box)
    token = (await enable_totp(app, token))["token"]
    ended = await recover(app, box, way, await user_id(app), token)
    assert ended == {("email", ADDRESS), ("second_factor", "")}
    await app.run_job(send_due_emails)
    text = " ".join((await box.next("was secured")).get_body(("plain",)).get_content().split())
    assert "the old password, two-factor authentication, the email address" in text


async def test_a_communitys_links_stay_if_nobody_has_logged_in_before_them(app, box):
    owner = await register_confirmed(app, box)
    dan = await own_guild(app)
    await new_session(app)
    app.clock.seconds += MONTH_S
    await call_with_token(app, owner, "create_webhook", {"name": "CI"}, channel_id=TEXT)
    await call_with_token(app, owner, "create_channel_invite", channel_id=TEXT)
    await new_session(app)
    assert await recover(app, box, "email", dan, owner) == set()


async def test_a_recovery_ends_a_lone_secret_and_invites_that_have_yet_to_expire(app, box):
    await register(app, "dan")
    dan = await own_guild(app)
    intruder = await new_session(app)
    id = int((await call_with_token(app, intruder, "create_application", {"name": "spy"}))["id"])
    await call_with_token(app, intruder, "reset_application_secret", PROOF, application_id=id)
    planted = {("bot", "spy")}
    for max_age in 600, 3600:
        body = {"max_age": max_age}
        invite = await call_with_token(
            app, intruder, "create_channel_invite", body, channel_id=TEXT
        )
        planted.add(("invite", invite["code"]))
    assert await recover(app, box, "link", dan, None) == planted
    assert (await app.leader.metadata.get_application(id)).secret_hash is None
    assert await app.leader.metadata.list_invites_by_user(dan) == []


@pytest.mark.parametrize("is_deleted", [False, True])
async def test_a_recovery_keeps_what_gives_an_intruder_nothing(app, box, is_deleted):
    await register(app, "dan")
    dan = await own_guild(app)
    intruder = await new_session(app)
    app.principals[dan] = await app.entry.tokens.authenticate(intruder)
    await create_application(app, owner_id=dan)  # Its redirect URLs are older than the history.
    await add_bot(app, dan, 0)
    hook = await call_with_token(app, intruder, "create_webhook", {"name": "News"}, channel_id=TEXT)
    snapshot = await app.snapshot()
    without_url = replace(snapshot.webhooks[int(hook["id"])], token_hash=b"")
    taken_over = replace(snapshot.integrations[APP], user_id=ANN)
    aggregate = await app.leader.load_aggregate(GUILD)
    async with aggregate.call_state.lock:
        await app.leader.commit(aggregate, save=[without_url, taken_over])
    if is_deleted:
        await run_admin(app, "delete_guild_as_operator", guild="Den")
    assert await recover(app, box, "link", dan, None) == set()


async def test_a_planted_redirect_url_takes_the_logins_that_it_collected_along(app):
    owner = await register(app, "dan")
    id = int((await call_with_token(app, owner, "create_application", {"name": "wiki"}))["id"])
    own, planted = "https://wiki.example/back", "https://evil.example/back"
    body = {"redirect_uris": [own], "custom_install_url": "https://wiki.example/add"}
    await call_with_token(app, owner, "update_application", body, application_id=id)
    app.clock.seconds += MONTH_S
    body = {"redirect_uris": [own, planted]}
    await call_with_token(app, owner, "update_application", body, application_id=id)
    eve = (await app.entry.tokens.authenticate(await register(app, "eve"))).user_id
    now_ms = app.leader.wall_ms()
    rows = []
    for user, at_ms, url in (ANN, 1, own), (BOB, 1, planted), (eve, now_ms + 1000, own):
        fields = {"user_id": user, "application_id": id, "scopes": ("identify",)}
        rows.append(Authorization(**fields, created_at_ms=at_ms))
        rows.append(
            AuthorizationCode(**fields, hash=b"%d" % user, expires_at_ms=1, redirect_uri=url)
        )
    await app.leader.write(rows)

    await call_with_token(app, owner, "secure_my_account", SECURE)

    metadata = app.leader.metadata
    assert (await metadata.get_application(id)).user_urls == [own, "https://wiki.example/add"]
    assert [user for user in (ANN, BOB, eve) if await metadata.get_authorization(user, id)] == [ANN]


async def test_a_planted_url_leaves_the_owners_other_application_alone(app):
    owner = await register(app, "dan")
    body = {"redirect_uris": ["https://wiki.example/back"]}
    ids = []
    for name in "old", "new":
        app.clock.seconds += MONTH_S
        id = int((await call_with_token(app, owner, "create_application", {"name": name}))["id"])
        await call_with_token(app, owner, "update_application", body, application_id=id)
        ids.append(id)
    now_ms = app.leader.wall_ms()
    login = Authorization(
        user_id=ANN, application_id=ids[0], scopes=("identify",), created_at_ms=now_ms + 1000
    )
    await app.leader.write([login])
    await call_with_token(app, owner, "secure_my_account", SECURE)
    metadata = app.leader.metadata
    assert [len((await metadata.get_application(id)).user_urls) for id in ids] == [1, 0]
    assert await metadata.get_authorization(ANN, ids[0]) == login


async def test_a_new_password_is_no_recovery_and_keeps_the_known_devices(app):
    token = await register(app, "dan")
    device = KnownDevice(user_id=await user_id(app), hash=b"laptop", seen_at_ms=1)
    await app.leader.write([device])
    await call_with_token(app, token, "update_my_user", SECURE)
    assert device in await app.leader.metadata.list_known_devices(device.user_id)


async def test_an_operator_removes_a_managed_link_only_by_choice(app, club):
    await club.log_in()
    for runtime in app.entry, *app.leaders:
        runtime.settings.sso_only = True
    assert (await run_admin(app, "secure_user", user="dan"))["ended"] == []
    removed = await run_admin(app, "recover_user", user="dan", remove={"identities": True})
    assert [item["type"] for item in removed["ended"]] == ["identity"]


async def test_an_operator_removes_an_old_authenticator_by_choice(app):
    await enable_totp(app, await register(app, "dan"))
    app.clock.seconds += MONTH_S
    await run_admin(app, "recover_user", user="dan", remove={"second_factor": True})
    assert await app.leader.metadata.second_factor(await user_id(app)) is None


@pytest.mark.parametrize("reason", ["suspended", "SSO only", "SSO only, from the console"])
async def test_a_refused_reset_changes_nothing(app, reason):
    await register(app, "dan")
    code = await link(app, "forgot", await user_id(app))
    if "console" in reason:
        console = await ConsoleClient.open(app, "olga")
        code = (await console.call("create_reset_link", user="dan"))["link"].partition("=")[2]
    if reason == "suspended":
        await run_admin(app, "suspend_user", user="dan")
    for runtime in app.entry, *app.leaders:
        runtime.settings.sso_only = reason != "suspended"
    error = ACCOUNT_DISABLED if reason == "suspended" else SSO_REQUIRED
    body = {"token": code, "password": NEW_PASSWORD}
    await expect_error(app, error, None, "reset_password", body)
    assert await is_usable(app, code)


@pytest.mark.parametrize("state", ["disabled", "suspended"])
async def test_a_suspended_account_gets_no_reset_link(app, box, state):
    token = await register_confirmed(app, box)
    if state == "disabled":
        await call_with_token(app, token, "disable_my_account", PROOF)
    else:
        await run_admin(app, "suspend_user", user="dan")
    await call_with_token(app, None, "forgot_password", {"login": "dan"})
    for leader in app.leaders:
        await leader.tasks.wait("forgot-mail")
    assert bool(await app.leader.metadata.one_time_links("forgot")) == (state == "disabled")


@pytest.mark.parametrize("handler", [set_password, take_account_back])
async def test_a_reset_that_waited_for_the_lock_checks_its_link_again(app, box, handler):
    await confirm_address(app, box, await register_confirmed(app, box), EVIL)
    dan = await user_id(app)
    code = await take_back_code(app, box)
    if handler is set_password:
        code = await link(app, "reset", dan)
    request = NewPassword(link=hash_link_code(code), password_hash="planted", code=None)

    async def expect_refusal(id):
        with pytest.raises(ApiError) as caught:
            await dispatch(app.entry, handler, SYSTEM, {"user_id": id}, request)
        assert caught.value.error is INVALID_LINK

    await expect_refusal(BOB)
    await reset(app, code)
    await expect_refusal(dan)


# The second factor


@pytest.mark.parametrize("kind", ["forgot", "reset"])
@pytest.mark.parametrize("is_planted", [True, False])
async def test_planted_backup_codes_are_replaced(app, box, kind, is_planted):
    enabled = await enable_totp(app, await register_confirmed(app, box))
    codes = enabled["backup_codes"]
    if is_planted:
        body = PROOF | {"regenerate": True}
        made = await call_with_token(app, await new_session(app), "regenerate_backup_codes", body)
        codes = made["backup_codes"]
    result = await reset(app, await link(app, kind, await user_id(app)), with_totp=True)

    async def accepts(code):
        body = {"ticket": (await log_in(app, "dan", NEW_PASSWORD))["ticket"], "code": code["code"]}
        return await succeeds(call_with_token(app, None, "login_with_backup_code", body))

    assert await accepts(codes[0]) != is_planted
    assert ("backup_codes" in result) == is_planted
    if is_planted:
        assert await accepts(result["backup_codes"][0])
        again = await reset(app, await link(app, kind, await user_id(app)), with_totp=True)
        assert again["backup_codes"]


@pytest.mark.parametrize(("age_s", "needs_code"), [(60, False), (SETTLED_S, True)])
async def test_a_mailbox_only_undoes_a_factor_that_is_not_established(app, box, age_s, needs_code):
    await register_confirmed(app, box)
    dan = await user_id(app)
    await enable_totp(app, await new_session(app))
    app.clock.seconds += age_s
    assert ("token" not in await reset(app, await link(app, "forgot", dan))) == needs_code
    assert bool(await app.leader.metadata.second_factor(dan)) == needs_code
    if needs_code:
        await reset(app, await link(app, "forgot", dan), with_totp=True)
        assert await app.leader.metadata.second_factor(dan)


async def test_an_intruders_mailbox_cannot_undo_the_owners_new_factor(app, box):
    owner = await register_confirmed(app, box)
    app.clock.seconds += 2 * DAY_S
    owner = (await enable_totp(app, owner))["token"]
    await confirm_address(app, box, owner, EVIL)
    assert (await reset(app, await link(app, "forgot", await user_id(app))))["mfa"]


@pytest.mark.parametrize("address", [None, EVIL])
async def test_an_address_from_before_a_new_factor_cannot_undo_it(app, box, address):
    owner = await register_confirmed(app, box, address=EVIL)
    await confirm_address(app, box, owner, ADDRESS)
    app.clock.seconds += 2 * DAY_S
    owner = (await enable_totp(app, owner))["token"]
    if address is None:
        await call_with_token(app, owner, "update_my_user", PROOF | {"email": None})
    else:
        await confirm_address(app, box, owner, address)
    assert (await reset(app, await link(app, "forgot", await user_id(app))))["mfa"]


@pytest.mark.parametrize("factor", ["none", "planted", "without codes"])
async def test_only_a_factor_that_stays_gets_backup_codes(app, factor):
    token = await register(app, "dan")
    dan = await user_id(app)
    if factor == "planted":
        token = (await enable_totp(app, await new_session(app)))["token"]
        await call_with_token(app, token, "regenerate_backup_codes", PROOF | {"regenerate": True})
    elif factor == "without codes":
        await enable_totp(app, token)
        await app.leader.write([], await app.leader.metadata.recovery_codes(dan))
    result = await reset(app, await link(app, "reset", dan))
    assert ("backup_codes" in result) == (factor == "without codes")


async def add_recovery_key(app, token):
    """Replace the password with a passkey and a key. Return the key, a token and its proof."""
    device, _ = await add_passkey(app, token)
    proof = await prove_with_passkey(app, token, device)
    body = {"password": proof["proof"], "keep_method_id": proof["method_id"]}
    secured = await call_with_token(app, token, "secure_my_account", body)
    return secured["recovery_key"], secured["token"], device


@pytest.mark.parametrize(("age_s", "needs_code"), [(2 * DAY_S, True), (MONTH_S, False)])
async def test_only_an_old_recovery_key_undoes_a_new_factor(app, age_s, needs_code):
    key, token, device = await add_recovery_key(app, await register(app, "dan"))
    app.clock.seconds += age_s
    await enable_totp(app, token, (await prove_with_passkey(app, token, device))["proof"])
    assert ("token" not in await reset(app, key)) == needs_code


# The link that takes an account back


async def replace_recent_address(app, box):
    """Return the first session, a later one, and the link of the address that it has replaced."""
    first = await register(app, "dan")
    await confirm_address(app, box, await new_session(app), ADDRESS)
    app.clock.seconds += SETTLED_S
    later = await new_session(app)
    await confirm_address(app, box, later, EVIL)
    return first, later, await take_back_code(app, box)


@pytest.mark.parametrize("way", ["review", "secure", "email", "key", "take back"])
async def test_whoever_came_after_an_address_cannot_cancel_its_link(app, box, way):
    _, intruder, code = await replace_recent_address(app, box)
    if way == "review":
        items = (await call_with_token(app, intruder, "review_my_account"))["items"]
        [item] = [item for item in items if item["type"] == "former_email"]
        assert not item["removable"]
        body = PROOF | {"type": item["type"], "id": item["id"]}
        assert not await succeeds(call_with_token(app, intruder, "remove_review_item", body))
    elif way == "key":
        await reset(app, (await add_recovery_key(app, intruder))[0])
    else:
        app.clock.seconds += SETTLED_S
        await recover(app, box, way, await user_id(app), intruder)
    token = (await reset(app, code))["token"]
    assert (await call_with_token(app, token, "get_my_user"))["email"] == ADDRESS


@pytest.mark.parametrize("way", ["review", "secure", "link", "operator secure"])
async def test_an_older_session_or_an_operator_cancels_the_link(app, box, way):
    owner, _, code = await replace_recent_address(app, box)
    if way == "review":
        items = (await call_with_token(app, owner, "review_my_account"))["items"]
        [item] = [item for item in items if item["type"] == "former_email"]
        body = PROOF | {"type": item["type"], "id": item["id"]}
        await call_with_token(app, owner, "remove_review_item", body)
    else:
        await recover(app, box, way, await user_id(app), owner)
    assert not await is_usable(app, code)


async def test_taking_an_account_back_reports_the_intruders_address(app, box):
    _, _, code = await replace_recent_address(app, box)
    ended = (await reset(app, code))["ended"]
    assert ("email", EVIL) in [(item["type"], item["name"]) for item in ended]


async def test_securing_ends_a_recent_address_that_has_no_entry_in_the_history(app, box):
    await register_confirmed(app, box)
    dan = await user_id(app)
    metadata = app.leader.metadata
    await app.leader.write([], await metadata.security_changes(dan, ["email_changed"], 0))
    app.clock.seconds += SETTLED_S
    assert await recover(app, box, "secure", dan, await new_session(app)) == {("email", ADDRESS)}
    assert await metadata.former_addresses(dan) == []


async def test_a_reset_by_email_keeps_its_own_recent_address(app, box):
    await register(app, "dan")
    await confirm_address(app, box, await new_session(app), ADDRESS)
    assert await recover(app, box, "email", await user_id(app), None) == set()
    await app.run_job(send_due_emails)
    await box.next("password was changed")


# The username


async def test_a_former_username_is_reserved_for_a_month(app):
    token = await register(app, "dan1")
    await rename(app, token, "other")
    eve = await register(app, "eve")
    for name in "dan1", "danl":
        assert not await succeeds(register(app, name))
        assert not await succeeds(rename(app, eve, name))
    await rename(app, token, "dan1")
    await rename(app, token, "other")
    app.clock.seconds += MONTH_S
    await rename(app, eve, "dan1")


async def test_deleting_an_account_frees_its_former_username(app):
    await rename(app, await register(app, "dan"), "other")
    await run_admin(app, "delete_user", user="other")
    await register(app, "dan")


async def test_the_former_username_gets_the_reset_email_and_is_shown_with_the_link(app, box):
    await register_confirmed(app, box)
    await rename(app, await new_session(app), "other")
    await call_with_token(app, None, "forgot_password", {"login": "dan"})
    await poll_until(lambda: app.run_job(send_due_emails))
    code = link_in(await box.next("Set a new password")).partition("=")[2]
    assert await call_with_token(app, None, "check_reset_link", {"token": code}) == {
        "username": "dan",
        "user_id": str(await user_id(app, "other")),
    }


@pytest.mark.parametrize("renamer", ["first", "old", "recent", "intruder"])
async def test_an_earlier_rename_stays_if_it_is_the_owners(app, renamer):
    sessions = {"first": await register(app, "dan")}
    dan = await user_id(app)
    if renamer != "first":
        sessions["old"] = sessions["intruder"] = await new_session(app)
    app.clock.seconds += 2 * DAY_S if renamer == "first" else MONTH_S
    sessions["recent"] = await new_session(app)
    last = sessions["intruder"] if renamer == "intruder" else await new_session(app)
    await rename(app, sessions[renamer], "daniel")
    await rename(app, last, "other")
    for _ in range(2):  # The second recovery has nothing left to undo.
        await reset(app, await link(app, "reset", dan))
        assert await name_of(app, dan) == ("daniel" if renamer in ("first", "old") else "dan")


async def test_the_first_days_rename_stays_if_the_first_session_is_stolen_later(app):
    token = await register(app, "dan")
    dan = await user_id(app)
    await rename(app, token, "daniel")
    app.clock.seconds += 2 * DAY_S
    await rename(app, token, "other")
    await reset(app, await link(app, "reset", dan))
    assert await name_of(app, dan) == "daniel"


async def test_securing_on_the_first_day_undoes_the_first_sessions_rename(app, box):
    token = await register(app, "dan")
    dan = await user_id(app)
    await rename(app, token, "other")
    assert await recover(app, box, "secure", dan, token) == {("username", "dan")}


async def test_a_recovery_undoes_no_old_rename_and_nobody_elses(app):
    await register(app, "dan")
    dan = await user_id(app)
    token = await new_session(app)
    await rename(app, token, "daniel")
    app.clock.seconds += MONTH_S
    await rename(app, token, "other")
    await rename(app, await register(app, "eve"), "evelyn")
    await reset(app, await link(app, "reset", dan))
    assert await name_of(app, dan) == "daniel"


async def test_a_second_recovery_undoes_a_second_rename(app):
    token = await register(app, "dan")
    dan = await user_id(app)
    app.clock.seconds += 2 * DAY_S
    await rename(app, token, "first")
    token = (await reset(app, await link(app, "reset", dan)))["token"]
    body = {"password": NEW_PASSWORD, "username": "second"}
    await call_with_token(app, token, "update_my_user", body)
    await reset(app, await link(app, "reset", dan))
    assert await name_of(app, dan) == "dan"


@pytest.mark.parametrize("case", ["taken", "lookalike", "renamed back"])
async def test_a_recovery_works_if_there_is_no_username_to_restore(app, case):
    await register(app, "dan")
    dan = await user_id(app)
    intruder = await new_session(app)
    await rename(app, intruder, "other")
    if case == "renamed back":
        await rename(app, intruder, "dan")
    else:
        name = "dan" if case == "taken" else "Dan"
        holder = User(id=app.leader.make_id(), username=name, skeleton=skeleton("dan"))
        await app.leader.save([holder])
    assert (await reset(app, await link(app, "reset", dan)))["ended"] == []
