"""The provider decides who has access: groups, periodic checks, outages, and SSO-only servers."""

import asyncio
import re
from pathlib import Path

import pytest
from yarl import URL

from hearth import actions
from hearth.actions.operator import sso_checks
from hearth.actions.operator.sso_checks import recheck_identities
from hearth.actions.users.auth.one_time_links import create_one_time_link
from hearth.core.errors import ACCOUNT_DISABLED, SSO_GROUP_REQUIRED, SSO_REQUIRED, ApiError
from hearth.core.users.auth.login_methods import SsoIdentity
from tests.support.actions.accounts import (
    PASSWORD,
    add_passkey,
    call_with_token,
    expect_error,
    field_error,
    log_in,
    operate,
    passkey_login_body,
    register,
)
from tests.support.actions.app import ANN, GUILD, MODS
from tests.support.actions.console import ConsoleClient
from tests.support.actions.digests import has_address, post
from tests.support.actions.exports import export, folder
from tests.support.actions.oauth import create_application, obtain_tokens, use_token
from tests.support.actions.push import DeviceEnv
from tests.support.actions.sso import GROUPS, HOUR_S, LOGIN, MEMBER, club, one_process, user_id

__all__ = ["club", "folder", "post"]


async def link_code(app, kind, *user, **more):
    return (await create_one_time_link(app.coordinator, kind, *user, **more)).partition("=")[2]


@pytest.mark.parametrize("remaining", [{}, {"dan": {}}], ids=["disabled", "left"])
async def test_a_removed_user_returns_only_through_the_provider(app, club, remaining):
    token = await register(app, "dan")
    device, _ = await add_passkey(app, token)
    link, dan = int((await club.confirm(token, "link"))["id"]), await user_id(app)
    password = {"login": "dan", "password": PASSWORD, "undelete": True}
    await expect_error(app, SSO_REQUIRED, token, "unlink_identity", password, identity_id=link)
    assert await club.keeps(token)
    (stored,), (secret,) = await app.leader.metadata.identities(dan), club.tokens
    assert secret.encode() not in stored.refresh_token

    club.users = {**remaining}
    assert not await club.keeps(token)
    assert await app.leader.sanctions.is_suspended(dan)
    for name, body in (
        ("login", password),
        ("login_with_passkey", await passkey_login_body(app, device)),
        ("reset_password", {**password, "token": await link_code(app, "forgot", dan)}),
    ):
        await expect_error(app, SSO_REQUIRED, None, name, body)
    club.users["dan"] = {"groups": ["former members"]}
    await expect_error(app, SSO_GROUP_REQUIRED, None, LOGIN, await club.callback("dan"))
    await club.log_in()
    assert await club.keeps((await log_in(app, "dan"))["token"])


@one_process
async def test_a_login_does_not_lift_the_operators_lock(app, club):
    for name in "before", "after":
        token = await club.log_in(name)
        del club.users[name]
        if name == "after":
            assert not await club.keeps(token)
        await operate(app, "suspend_user", {"user": name})
        await club.keeps(token)
        club.users[name] = MEMBER
        await expect_error(app, ACCOUNT_DISABLED, None, LOGIN, await club.callback(name))


async def test_groups_grant_guilds_and_roles(app, club):
    club.configure(groups=GROUPS)
    token = await club.log_in(claims={"groups": ["board"]})
    dan = await user_id(app)
    at = {"guild_id": GUILD, "user_id": dan}

    async def roles_with(*groups):
        club.users["dan"] = {"groups": groups}
        assert await club.keeps(token)
        member = (await app.leader.load_membership(GUILD, [dan])).members.get(dan)
        return member and {*member.roles}

    assert (await app.call("get_guild_member", ANN, **at))["roles"] == [str(MODS)]
    own = int((await app.call("create_guild_role", ANN, guild_id=GUILD))["id"])
    await app.call("add_guild_member_role", ANN, role_id=own, **at)
    assert await roles_with("members") == {own}
    assert club.alert.startswith(f"sso.club.groups has unknown IDs: {GUILD}/7, 8.")
    assert await roles_with("members", "board") == {own, MODS}
    assert await roles_with() is None
    await app.call("ban_user_from_guild", ANN, **at)
    await club.log_in()
    assert await roles_with("members") is None
    await app.call("unban_user_from_guild", ANN, **at)
    assert await roles_with("members") == {own}
    await app.call("delete_guild_member", ANN, **at)
    assert await roles_with("members", "board") is None

    club.configure(groups=f'{{ board = ["{GUILD}/{MODS}"] }}')
    assert await roles_with() is None
    assert await roles_with("board") == {MODS}
    assert await roles_with() == set()


@one_process
async def test_no_failure_logs_anyone_out(app, club, monkeypatch):
    monkeypatch.setattr("hearth.net.outbound.oidc.RETRY_DELAY_S", 0)
    club.claims_in = {"userinfo"}
    token = await club.log_in()
    for path in (
        "/.well-known/openid-configuration",
        "/token",
        "refresh_token",
        "/keys",
        "/userinfo",
    ):
        for failure in (
            *((status, "<h1>Sorry</h1>") for status in (0, 200, 302, 400, 404, 502)),
            (401, {"error": "invalid_client"}),
            (403, {"error": "access_denied"}),
            (500, {"error": "invalid_grant"}),
        ):
            club.failures = {path: failure}
            assert await club.keeps(token, 25 * HOUR_S), club.failures
    assert "does not describe the user" in club.alert
    club.failures, club.users = {"/token": (502, "")}, {}
    assert await club.keeps(token)
    club.failures = {}
    assert not await club.keeps(token)


@one_process
@pytest.mark.parametrize("cause", ["lost", "crash", "expired", "old link", "no tokens"])
async def test_an_account_that_cannot_be_checked_has_a_grace_period(app, club, cause):
    if cause == "old link":
        club.configure()
    club.omitted = {"refresh_token"} if cause == "no tokens" else set()
    club.extra = {"refresh_expires_in": 600} if cause == "expired" else {}
    token = await register(app, "dan")
    await club.confirm(token, "link")
    club.configure(required_group="members")
    if cause == "lost":
        club.failures, club.processes_failures = {"refresh_token": (0, "")}, True
        assert await club.keeps(token)
    elif cause == "crash":
        app.coordinator.auth.sso_providers["club"]._build_profile = lambda *_: 1 / 0
        with pytest.raises(ZeroDivisionError):
            await club.keeps(token)
        club.configure(required_group="members")
    elif cause == "expired":
        club.tokens.clear()
    club.failures = {}
    assert await club.keeps(token)
    assert await club.keeps(token, 23 * HOUR_S)
    assert (await call_with_token(app, token, "get_ways_in"))["identities"][0]["confirm_by"]
    club.failures = dict.fromkeys(("/token", "/.well-known/openid-configuration"), (404, ""))
    assert await club.keeps(token, 2 * HOUR_S)
    club.failures = {}
    assert await club.keeps(token)  # Nobody could log in during the outage.
    assert not await club.keeps(token, HOUR_S)
    assert await app.leader.sanctions.is_suspended(await user_id(app))  # This pauses their bots.
    body = {"login": "dan", "password": PASSWORD, "undelete": True}
    await expect_error(app, SSO_REQUIRED, None, "login", body)
    token = await club.log_in()
    assert await club.keeps(token, 23 * HOUR_S)
    await club.confirm(token, "proof")
    assert await club.keeps(token, 23 * HOUR_S)


async def test_two_coordinators_use_a_token_once(app, club):
    token = await club.log_in()
    await asyncio.gather(*map(recheck_identities, [app.coordinator, *app.leaders]))
    assert await club.keeps(token)
    assert await club.keeps(token, 25 * HOUR_S)


@one_process
@pytest.mark.parametrize("how", ["deleted", "left"])
async def test_losing_everyone_leaves_time_to_fix_a_mistake_but_not_an_hour(app, club, how):
    token, *_ = await club.log_in_three()
    club.configure(required_group="membrs")
    assert await club.keeps(token)
    assert ".required_group. They are locked after 20 minutes" in club.alert
    club.configure(
        required_group="members", groups=f'{{ members = ["{GUILD}"] }}', recheck_s="1800"
    )
    assert await club.keeps(token, 25 * HOUR_S)
    assert not club.alert
    club.users = {name: {} for name in club.users if how == "left"}
    assert await club.keeps(token, 1800)
    wait_s = await recheck_identities(app.coordinator)
    assert wait_s < 1800
    assert not await club.keeps(token, wait_s)
    assert GUILD in await app.leader.metadata.user_guild_ids(await user_id(app))


@one_process
async def test_losing_all_groups_takes_roles_before_memberships(app, club):
    club.configure(groups=GROUPS)
    token, *_ = await club.log_in_three({"groups": ["board"]})
    club.users = {name: {} for name in club.users}
    assert await club.keeps(token)
    assert ((await club.member()).roles, "mapped roles" in club.alert) == ((MODS,), True)
    assert await club.keeps(token, 25 * HOUR_S)
    assert ((await club.member()).roles, "confirm-removals" in club.alert) == ((), True)


@one_process
async def test_tokens_that_expire_in_an_outage_log_nobody_out(app, club):
    dan, eve, fay = await club.log_in_three()
    gone = 400, {"error": "invalid_grant", "error_description": "Offline user session not found"}
    club.refusals["fay"] = gone  # The other tokens survive this outage, so hers was revoked.
    assert not await club.keeps(fay, 2 * HOUR_S)
    club.refusals |= {"dan": gone, "eve": gone}
    assert await club.keeps(dan, 2 * HOUR_S)
    del club.refusals["dan"]
    await club.confirm(dan, "proof")
    assert await club.keeps(eve)
    club.refusals, club.users = {}, {"dan": MEMBER}
    assert not await club.keeps(eve, HOUR_S)


@one_process
async def test_one_failed_lock_does_not_spare_the_others(app, club, monkeypatch):
    tokens, original = (
        [await club.log_in(name) for name in ("dan", "eve")],
        sso_checks.set_account_state,
    )

    async def fail_once(*args, **kwargs):
        monkeypatch.setattr(sso_checks, "set_account_state", original)
        raise ApiError(ACCOUNT_DISABLED)

    monkeypatch.setattr(sso_checks, "set_account_state", fail_once)
    club.users = {}
    assert await club.keeps(tokens[0]) != bool(await app.entry.tokens.authenticate(tokens[1]))


@one_process
async def test_a_slow_check_shortens_the_wait_and_then_alerts(app, club):
    await club.log_in()

    provider = app.coordinator.auth.sso_providers["club"]

    async def stall(*args, refresh=provider.refresh, **kwargs):
        app.clock.seconds += delay_s
        return await refresh(*args, **kwargs)

    provider.refresh = stall
    club.failures, delay_s = {"/keys": (404, "")}, 600  # The keys from the login suffice.
    assert (await recheck_identities(app.coordinator), club.alert) == (pytest.approx(300), "")
    delay_s = 2000
    await recheck_identities(app.coordinator)
    assert "more than an hour" in club.alert


@one_process
async def test_a_former_provider_grants_nothing(app, club):
    club.configure(groups=GROUPS)
    token, dan = await club.log_in(), await user_id(app)
    old = SsoIdentity(id=1, user_id=dan, issuer="old", subject="d", grants=(f"{GUILD}/{MODS}",))
    await app.leader.write([old])
    assert await club.keeps(token)
    assert (await app.call("get_guild_member", ANN, guild_id=GUILD, user_id=dan))["roles"] == []


@one_process
async def test_an_alert_names_users_whom_no_provider_can_remove(app, club):
    token = await register(app, "dan")
    await operate(app, "create_bot", {"username": "helper", "owner": "dan"})
    app.leader.settings.sso_only = True
    assert await club.keeps(token)
    assert ": dan." in club.alert
    await club.confirm(token, "link")
    assert await club.keeps(token)
    assert not club.alert


@one_process
@pytest.mark.low_thresholds
async def test_a_lock_ends_pushes_emails_grants_and_bots(app, club, post):
    token, dan, phones = await club.log_in(), await user_id(app), DeviceEnv(app)
    await operate(app, "add_member", {"guild": str(GUILD), "user": "dan"})
    bot = (await operate(app, "create_bot", {"username": "helper", "owner": "dan"})).token
    await phones.add(dan)
    await has_address(app.leader, dan, "dan")
    await create_application(app)
    grant = await obtain_tokens(app, dan, "identify")
    for has_access in True, False:
        assert await club.keeps(token) is has_access
        await post.say(ANN, f"<@{dan}>")
        assert bool(await phones.new(60)) is has_access
        assert bool(await post.later(70)) is has_access
        assert await use_token(app, grant) is has_access
        assert bool(await app.entry.tokens.authenticate(bot)) is has_access
        club.users["dan"] = {}


@one_process
async def test_the_refresh_token_is_deleted_and_never_exported(app, club, folder):
    await club.log_in()
    dan = await user_id(app)
    exported = str(await export(app, dan))
    assert club.issuer in exported
    assert "refresh_token" not in exported
    await operate(app, "delete_user", {"user": "dan"})
    assert not await app.leader.metadata.identities(dan)


@one_process
async def test_groups_come_in_many_forms(app, club):
    for claim, claims in (
        ("realm_access.roles", {"realm_access": {"roles": [7, None, "members"]}}),
        ("https://a.example/groups", {"https://a.example/groups": "members"}),
        ("roles", {"roles": {"members": {"1": "club"}}}),
        ("groups", {"groups": ["/members"]}),
        ("groups", {"groups": ["/members/Teams/First Team"]}),
    ):
        club.configure(required_group="members", groups_claim=claim)
        assert await club.keeps(token := await club.log_in(claims=claims))
    club.claims_in = {"id_token"}
    token, club.omitted = await club.log_in(), {"id_token"}
    assert await club.keeps(token)
    assert "only at login" in club.alert
    club.users["dan"], club.omitted = {"_claim_names": {"groups": "src1"}}, set()
    assert await club.keeps(token)
    assert "too many groups" in club.alert
    assert await field_error(app, None, LOGIN, await club.callback("dan")) == "PROVIDER_FAILED"
    for groups in "former", ["former members"], ["/other/members", "/members2", "members/former"]:
        club.users["dan"] = {"groups": groups}
        await expect_error(app, SSO_GROUP_REQUIRED, None, LOGIN, await club.callback("dan"))


@one_process
async def test_a_provider_without_rules_only_identifies_users(app, club):
    query = URL((await club.start(force_login=True))["url"]).query
    assert query["scope"] == "openid profile groups offline_access"
    assert query["prompt"] == "login consent"
    club.configure(recheck_s="900", prompt_consent="false")
    assert "prompt" not in URL((await club.start())["url"]).query
    club.configure()
    query = URL((await club.start())["url"]).query
    assert (query["scope"], query.get("prompt")) == ("openid profile", None)
    token, club.users = await club.log_in(claims={}), {}
    assert await club.keeps(token, 25 * HOUR_S)
    assert (await app.leader.metadata.identities(await user_id(app)))[0].refresh_token is None


async def test_sso_only_leaves_the_provider_and_the_cli(app, club):
    console = await ConsoleClient.open(app)
    device, _ = await add_passkey(app, console.token)
    for runtime in app.entry, *app.leaders:
        runtime.settings.sso_only = True
    form, dan = {"login": "dan", "username": "eve", "password": PASSWORD}, console.id
    claim = await link_code(app, "claim", dan)
    for name, body in (
        ("login", {}),
        ("login_with_passkey", await passkey_login_body(app, device)),
        ("register", {}),
        ("register", {"claim": claim}),
        ("forgot_password", {}),
        ("reset_password", {"token": await link_code(app, "forgot", dan)}),
        ("reset_password", {"token": await link_code(app, "reset", dan, creator_id=dan)}),
    ):
        await expect_error(app, SSO_REQUIRED, None, name, form | body)
    for name in "create_person", "create_reset_link", "recover_user":
        await console.expect_error(SSO_REQUIRED, name)

    club.configure(new_accounts="closed")
    await club.log_in("fay", claim=claim)
    assert (await app.leader.metadata.account(await user_id(app, "fay"))).operator
    form["token"] = (await operate(app, "create_reset_link", {"user": "dan"})).link.split("=")[1]
    token = (await call_with_token(app, None, "reset_password", form))["token"]
    await (await ConsoleClient.of(app, token)).prove(password=PASSWORD)
    await call_with_token(app, None, "register", {**form, "claim": await link_code(app, "claim")})
    assert (await operate(app, "create_token", {"user": "eve"})).token


def test_only_known_code_issues_tokens_on_an_sso_only_server():
    files = Path(actions.__file__).parent.rglob("*.py")
    assert {
        file.stem
        for file in files
        if re.search(r"(make|format)_token\(|(?s:issue_token.*is_local=)", file.read_text())
    } == {
        *("login", "registration", "password_reset", "provisioning", "tokens"),  # Tested above.
        "login_codes",  # Tested in test_login_codes.py.
        "knocks",  # For guests, if the operator has allowed them. Tested in test_knocks.py.
        "revocation",  # Replaces the token of a session.
        "developer_portal",  # For bots.
    }
