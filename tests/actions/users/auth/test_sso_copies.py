"""Unconfirmed data leaves refresh tokens to the original, and keeps no removed user for good."""

import pytest
from msgspec.structs import replace

from hearth.actions.operator.stamps import confirm_data, watch_stamps
from hearth.core.operations import OPERATOR
from hearth.core.operator.stamps import DOUBT_CURSOR, FOREIGN_STAMP, KEYSPACE_STAMPS, Doubt
from hearth.core.users.auth.login_methods import RESTORED
from hearth.core.users.auth.models import SUSPENDED
from hearth.runtime.dispatch import dispatch
from hearth.runtime.stamps import StampLedger, StoreGuard
from tests.support.actions.app import MODS
from tests.support.actions.sso import GROUPS, HOUR_S, club, one_process, user_id
from tests.support.fakes.keyspace import FakeKeyspace

__all__ = ["club"]

pytestmark = one_process


def restart(app):
    app.clock.seconds += 1
    app.coordinator.stamps.started_at = app.clock.wall()


async def record_doubt(runtime, doubt):
    await runtime.metadata.set_cursors({DOUBT_CURSOR: doubt.value})
    await watch_stamps(runtime)


def is_alerted(app):
    return "other-copy" in [alert.key for alert in app.coordinator.alerts.active()]


@pytest.mark.parametrize("cause", ["moved", "restored", "outdated"])
async def test_unconfirmed_data_spends_only_its_own_tokens_and_fails_closed(app, club, cause):
    dan, _, _ = await club.log_in_three()
    inherited, runtime = {*club.tokens}, app.coordinator
    restart(app)
    if cause == "outdated":
        ledger = StampLedger(runtime.metadata, KEYSPACE_STAMPS)
        runtime.stamps.keyspace = StoreGuard(FakeKeyspace(FOREIGN_STAMP), ledger)
        await watch_stamps(runtime)
    else:
        await record_doubt(runtime, Doubt[cause.upper()])
    for name in club.users if cause == "restored" else ():
        (identity,) = await runtime.metadata.identities(await user_id(app, name))
        await runtime.write([replace(identity, sent_at_ms=RESTORED)])
    assert (await club.keeps(dan), is_alerted(app)) == (True, True)
    assert ("not confirmed 3 of" in club.alert) == (cause == "restored")
    assert not await club.keeps(dan, 25 * HOUR_S)
    eve = await club.log_in("eve")
    assert await club.keeps(eve)
    assert inherited <= club.tokens.keys()
    del club.users["eve"]
    assert not await club.keeps(eve)


async def test_no_outage_or_restart_extends_the_wait(app, club, monkeypatch):
    async def find_outage():
        return "The last login failed."

    dan, _, _ = await club.log_in_three()
    monkeypatch.setattr(app.coordinator.auth.sso_providers["club"], "find_outage", find_outage)
    await record_doubt(app.coordinator, Doubt.MOVED)
    for is_kept in True, True, False:
        restart(app)
        assert await club.keeps(dan, 13 * HOUR_S) == is_kept


async def test_checks_continue_after_a_confirmation(app, club):
    dan, eve, _ = await club.log_in_three()
    restart(app)
    await record_doubt(app.coordinator, Doubt.MOVED)
    await club.keeps(dan)
    await dispatch(app.coordinator, confirm_data, OPERATOR, {})
    del club.users["dan"]
    assert not await club.keeps(dan)
    assert await club.keeps(eve, 25 * HOUR_S)
    assert (club.alert, is_alerted(app)) == ("", False)


async def test_a_restart_delays_no_removal(app, club):
    dan, eve, _ = await club.log_in_three()
    del club.users["dan"]
    restart(app)
    assert not await club.keeps(dan, 60)
    assert await club.keeps(eve, 25 * HOUR_S)


async def test_a_provider_that_lost_its_sessions_raises_no_doubt(app, club):
    dan, _, _ = await club.log_in_three()
    restart(app)
    club.tokens.clear()
    assert [await club.keeps(dan, seconds) for seconds in (1000, 25 * HOUR_S)] == [True, True]
    assert (await app.coordinator.stamps.read_status()).may_destroy


async def test_the_spent_token_of_a_snapshot_is_no_removal(app, club):
    dan = await club.log_in()
    club.tokens.clear()
    app.clock.seconds += 1
    club.configure(recheck_s="900", rejected_token="lock")
    assert await club.keeps(dan)
    assert not await club.keeps(dan, 25 * HOUR_S)


@pytest.mark.parametrize("policy", [{}, {"rejected_token": "lock"}], ids=["default", "strict"])
@pytest.mark.parametrize("spent", [["dan"], ["dan", "eve", "fay"]], ids=["one", "all"])
async def test_tokens_that_an_exact_clone_has_spent_cost_only_a_login(app, club, policy, spent):
    club.configure(required_group="members", groups=GROUPS, **policy)
    dan, _, _ = await club.log_in_three({"groups": ["members", "board"]})
    id, member = await user_id(app), await club.member()
    assert MODS in member.roles
    await club.keeps(dan)
    # The clone has the tokens' successors, which this server never sees.
    club.tokens = {f"{t}2" if name in spent else t: name for t, name in club.tokens.items()}
    await club.keeps(dan)
    await club.log_in("eve", {"groups": ["members"]})  # Shows that the provider works.
    for _ in range(3):
        await club.keeps(dan, 25 * HOUR_S)
    assert not await club.keeps(dan), "no access outlasts the grace period"
    assert (await app.coordinator.metadata.account(id)).disabled == SUSPENDED
    assert await club.member() == member

    dan = await club.log_in("dan", {"groups": ["members", "board"]})
    assert await club.keeps(dan, 25 * HOUR_S)
    assert (await user_id(app), await club.member()) == (id, member)
    del club.users["dan"]
    assert not await club.keeps(dan), "the checks work again"
