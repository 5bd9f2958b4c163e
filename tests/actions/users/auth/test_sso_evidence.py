"""Checks act on evidence: what the responses of nine providers do to one account, and to all.

The responses follow the providers' source code, or Entra's and Google's published errors.
"""

import asyncio

import pytest
from msgspec.structs import replace

from hearth.actions.operator import sso_checks
from hearth.actions.users.auth.sso_groups import change_identity
from hearth.core.users.auth.login_methods import RESTORED, IdentityChange
from tests.support.actions.app import GUILD
from tests.support.actions.sso import GROUPS, HOUR_S, MEMBER, club, one_process, user_id

__all__ = ["club"]

pytestmark = one_process

GRANT, REQUEST, DENIED = "invalid_grant", "invalid_request", "access_denied"

RESPONSES = {
    "Keycloak disabled": ("lock", 400, GRANT, "User disabled"),
    "Keycloak deleted": ("lock", 400, GRANT, "Offline user session not found"),
    "Keycloak deleted, online token": ("lock", 400, GRANT, "Session not active"),
    "Keycloak deleted in LDAP": ("lock", 400, GRANT, "Invalid refresh token"),
    "Keycloak expired": ("grace", 400, GRANT, "Token is not active"),
    "Keycloak consent revoked": ("grace", 400, GRANT, "Session doesn't have required client"),
    "Keycloak realm disabled": ("grace", 403, DENIED, "Realm not enabled"),
    "Authentik deleted or expired": ("grace", 400, GRANT, "The grant is invalid or expired"),
    "Authelia expired": ("grace", 400, GRANT, "The refresh token has expired."),
    "Authelia disabled or directory down": ("grace", 200, None, None),
    "Authelia limited": ("grace", 429, "temporarily_unavailable", None),
    "Pocket ID disabled": ("lock", 400, GRANT, "Bad grant. The user account is disabled."),
    "Pocket ID deleted": ("lock", 400, GRANT, "Bad grant. The user account no longer exists."),
    "Pocket ID group": (
        "lock",
        403,
        "access_denied",
        "You are not allowed to access this service.",
    ),
    "Pocket ID expired": ("grace", 400, GRANT, "Bad grant. The refresh token has expired."),
    "Kanidm disabled or logged out": ("grace", 400, GRANT, None),
    "Kanidm key changed": ("grace", 400, REQUEST, None),
    "Zitadel inactive": ("lock", 400, REQUEST, "Errors.User.NotActive"),
    "Zitadel revoked or expired": ("grace", 400, REQUEST, "Errors.User.RefreshToken.Invalid"),
    "Dex removed or connector down": ("grace", 500, REQUEST, None),
    "Dex expired": ("grace", 400, REQUEST, "Refresh token expired."),
    "Entra disabled": ("lock", 400, GRANT, "AADSTS50057: Disabled."),
    "Entra deleted": ("lock", 400, GRANT, "AADSTS500341: Deleted."),
    "Entra purged": ("lock", 400, GRANT, "AADSTS50034: Unknown."),
    "Entra unassigned": ("lock", 400, GRANT, "AADSTS50105: Not assigned."),
    "Entra password changed": ("grace", 400, GRANT, "AADSTS50173: Revoked."),
    "Entra sign-in frequency": ("grace", 400, GRANT, "AADSTS70043: Expired."),
    "Entra second factor": ("grace", 400, "interaction_required", "AADSTS50076: MFA."),
    "Google deleted": ("lock", 400, GRANT, "Account has been deleted"),
    "Google revoked or expired": ("grace", 400, GRANT, "Token has been expired or revoked."),
    "Hearth disabled": ("lock", 400, GRANT, "The user's account is disabled."),
}


def respond(club, case, *names):
    _, status, error, description = RESPONSES[case]
    if status == 200:
        club.nameless = {*names}
    else:
        body = {"error": error, **({"error_description": description} if description else {})}
        club.refusals = dict.fromkeys(names, (status, body))


@pytest.mark.parametrize("case", RESPONSES)
async def test_a_response_for_one_account(club, case):
    club.configure(groups=GROUPS)
    dan, eve = [await club.log_in(name) for name in ("dan", "eve")]
    respond(club, case, "dan")
    if RESPONSES[case][0] == "grace":
        assert await club.keeps(dan)
        assert not await club.is_asked(dan)  # One failure bothers nobody.
        assert await club.keeps(dan, 23 * HOUR_S)
        assert await club.is_asked(dan)
    assert not await club.keeps(dan, HOUR_S)
    assert await club.member()
    assert not await club.is_asked(eve)


@pytest.mark.parametrize("case", [case for case in RESPONSES if RESPONSES[case][0] == "grace"])
async def test_a_response_for_everybody_is_an_outage(club, case):
    dan, *_ = await club.log_in_three()
    respond(club, case, "dan", "eve", "fay")
    for _ in range(3):
        assert await club.keeps(dan, 25 * HOUR_S)
        assert "Nobody is locked" in club.alert
    club.refusals, club.nameless = {}, set()
    assert await club.keeps(dan, 13 * HOUR_S)
    assert not await club.is_asked(dan)
    assert "Nobody" not in club.alert


@pytest.mark.parametrize("case", ["Keycloak deleted, online token", "Keycloak deleted in LDAP"])
async def test_a_keycloak_that_lost_its_sessions_or_keys_locks_nobody(club, case):
    dan, *_ = await club.log_in_three()
    respond(club, case, "dan", "eve", "fay")
    for after_s in 900, 1800, 25 * HOUR_S:
        assert await club.keeps(dan, after_s)
    assert "Nobody is locked" in club.alert


@pytest.mark.parametrize(("after_s", "stays"), [(900, False), (2 * HOUR_S, True)])
async def test_keycloak_removes_a_sole_account_unless_its_token_was_idle(club, after_s, stays):
    dan = await club.log_in()
    respond(club, "Keycloak deleted in LDAP", "dan")
    assert await club.keeps(dan, after_s) is stays


async def test_the_first_login_after_an_outage_does_not_lock_the_others(club):
    dan, eve, _ = await club.log_in_three()
    respond(club, "Kanidm key changed", "dan", "eve", "fay")
    assert await club.keeps(eve)
    assert await club.keeps(eve, 25 * HOUR_S)
    club.refusals = {}
    await club.confirm(dan, "proof")
    for _ in range(5):
        assert await club.keeps(eve)
    assert not await club.is_asked(eve)


@pytest.mark.parametrize("error_s", [365 * 24 * HOUR_S, -48 * HOUR_S])
async def test_a_wrong_clock_neither_skips_nor_prolongs_the_grace_period(
    app, club, error_s, monkeypatch
):
    club.omitted = {"refresh_token"}
    club.configure()
    token = await club.log_in()
    club.configure(required_group="members")
    with monkeypatch.context() as patch:
        patch.setattr(app.clock, "wall", lambda wall=app.clock.wall: wall() + error_s)
        await sso_checks.recheck_identities(app.coordinator)
    assert await club.keeps(token)
    assert not await club.keeps(token, 25 * HOUR_S)


async def test_a_long_downtime_does_not_prolong_the_grace_period(app, club, monkeypatch):
    monkeypatch.setattr(app.clock, "wall", lambda wall=app.clock.wall: wall() + 365 * 24 * HOUR_S)
    club.omitted = {"refresh_token"}
    club.configure()
    token = await club.log_in()
    club.configure(required_group="members")
    assert await club.keeps(token)
    assert not await club.keeps(token, 25 * HOUR_S)


async def test_a_login_shows_that_the_other_tokens_have_only_expired(club):
    dan, eve, _ = await club.log_in_three()
    club.tokens.clear()
    assert await club.keeps(eve)
    assert await club.keeps(eve)
    assert await club.is_asked(eve)
    await club.confirm(dan, "proof")
    assert not await club.keeps(eve, 24 * HOUR_S)
    assert await club.keeps(dan)


async def test_the_operator_can_count_every_rejection_as_a_removal(club):
    club.configure(recheck_s="900", rejected_token="lock")
    dan, eve, _ = await club.log_in_three()
    respond(club, "Kanidm disabled or logged out", "dan")
    assert not await club.keeps(dan)
    respond(club, "Dex removed or connector down", "eve")
    assert await club.keeps(eve)


@pytest.mark.parametrize("claims_in", [{"userinfo"}, {"userinfo", "id_token"}])
async def test_userinfo_is_read_without_group_rules(club, claims_in):
    club.configure(recheck_s="900")
    club.claims_in = claims_in
    dan, *_ = await club.log_in_three()
    club.nameless = {"dan"}
    assert await club.keeps(dan)
    assert not await club.keeps(dan, 24 * HOUR_S)


@pytest.mark.parametrize("failures", [{}, {"/userinfo": (403, "")}])
async def test_a_provider_needs_no_useful_userinfo(club, failures):
    club.nameless, club.failures = {"dan"}, failures
    token = await club.log_in()
    assert await club.keeps(token)
    assert not club.alert
    club.users["dan"] = {"groups": []}
    assert not await club.keeps(token)


async def test_userinfo_outranks_the_old_groups_in_a_refreshed_id_token(club):
    token = await club.log_in()
    club.stale_claims, club.users["dan"] = MEMBER, {"groups": []}
    assert not await club.keeps(token)


@pytest.mark.parametrize(
    "claims",
    [
        *({"groups": text} for text in ("members,board", "members board", '["members"]')),
        {"groups": ["members; board"]},
        {"groups": [{"name": "members"}]},
        {"groups": True},
        {"_claim_names": {"groups": "src1"}},
        {"hasgroups": True},
    ],
    ids=str,
)
async def test_unreadable_groups_are_reported_and_take_nothing(club, claims, caplog):
    club.configure(groups=GROUPS)
    dan, *_ = await club.log_in_three()
    await club.log_in("dan", claims)
    assert "groups not read" in caplog.text
    assert await club.keeps(dan)
    assert "Let the provider send" in club.alert
    assert await club.member()
    assert not await club.keeps(dan, 24 * HOUR_S)


@pytest.mark.parametrize("case", ["Kanidm disabled or logged out", "Dex removed or connector down"])
async def test_checks_cause_few_failed_requests(club, case):
    dan, _ = [await club.log_in(name) for name in ("dan", "eve")]
    assert await club.keeps(dan)
    assert {*club.statuses} == {200}
    respond(club, case, "dan")
    for _ in range(48):
        assert await club.keeps(dan, 1800)
    assert 3 <= sum(status != 200 for status in club.statuses) <= 5
    club.refusals = {}
    assert await club.keeps(dan, 1800)  # The token gets a last try before the lock.


async def test_checks_honor_retry_after(club, monkeypatch):
    monkeypatch.setattr(sso_checks, "MIN_CONCURRENCY", 1)
    dan, *_ = await club.log_in_three()
    club.failures, club.headers = {"/token": (429, {})}, {"Retry-After": "3600"}
    club.statuses.clear()
    for _ in range(4):
        assert await club.keeps(dan)
        assert club.statuses.count(429) == 1
        assert "limits" in club.alert
    club.failures = {}
    assert await club.keeps(dan)
    assert not club.alert


async def test_many_failing_accounts_hide_no_others(club, monkeypatch):
    monkeypatch.setattr(sso_checks, "MIN_CONCURRENCY", 1)
    monkeypatch.setattr(sso_checks, "MAX_FAILURES", 1)
    monkeypatch.setattr(sso_checks.random, "shuffle", lambda ids: ids.sort(reverse=True))
    _, _, fay = await club.log_in_three()
    respond(club, "Dex removed or connector down", "eve")
    del club.users["fay"]
    assert await club.keeps(fay)
    assert not await club.keeps(fay)


async def test_a_restore_raises_an_alert_until_everyone_is_confirmed_or_locked(app, club):
    dan, eve, fay = await club.log_in_three()
    club.tokens.clear()
    for name in club.users:
        (identity,) = await app.leader.metadata.identities(await user_id(app, name))
        await app.leader.write([replace(identity, sent_at_ms=RESTORED)])
    assert await club.keeps(eve)
    assert "not confirmed 3 of its accounts. They will be locked on" in club.alert
    assert await club.is_asked(eve)
    await club.confirm(dan, "proof")
    assert await club.keeps(fay, 23 * HOUR_S)
    assert "not confirmed 2 of" in club.alert
    assert club.statuses.count(400) == 3
    assert not await club.keeps(fay, HOUR_S)
    assert await club.keeps(dan)
    assert not club.alert


async def test_a_change_of_grants_does_not_cost_a_rotated_token(app, club):
    token = await club.log_in()
    provider = app.coordinator.auth.sso_providers["club"]

    async def grant_meanwhile(*args, refresh=provider.refresh, **kwargs):
        (identity,) = await app.leader.metadata.identities(await user_id(app))
        after = replace(identity, grants=(*identity.grants, str(GUILD)))
        assert await change_identity(app.coordinator, IdentityChange(identity, after))
        return await refresh(*args, **kwargs)

    provider.refresh = grant_meanwhile
    assert await club.keeps(token)
    assert await club.keeps(token)
    assert {*club.statuses} == {200}


async def test_a_stop_does_not_cost_a_rotated_token(app, club):
    token = await club.log_in()
    provider = app.coordinator.auth.sso_providers["club"]

    async def stop_meanwhile(*args, refresh=provider.refresh, **kwargs):
        result = await refresh(*args, **kwargs)
        job.cancel()
        await asyncio.sleep(0)
        return result

    provider.refresh = stop_meanwhile
    job = asyncio.create_task(sso_checks.recheck_identities(app.coordinator))
    await asyncio.wait([job])
    del provider.refresh
    assert job.cancelled()
    assert await club.keeps(token)
    assert {*club.statuses} == {200}


async def test_a_rejected_token_asks_for_a_login_even_if_the_other_accounts_fail(club):
    dan, eve = [await club.log_in(name) for name in ("dan", "eve")]
    respond(club, "Kanidm disabled or logged out", "dan")
    respond(club, "Authelia disabled or directory down", "eve")
    assert await club.keeps(dan)
    assert await club.keeps(dan, 25 * HOUR_S)
    assert (await club.is_asked(dan), await club.is_asked(eve)) == (True, False)
