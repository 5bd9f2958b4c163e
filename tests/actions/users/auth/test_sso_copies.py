"""A copy of the data leaves refresh tokens to the original, and a snapshot locks nobody at once."""

import shutil

import pytest

from hearth.actions.operator.sso_checks import MAX_SPENT_TOKENS
from hearth.actions.operator.stamps import confirm_data
from hearth.core.operations import OPERATOR
from hearth.runtime.dispatch import dispatch
from hearth.store.location import LocationFile
from tests.support.actions.sso import HOUR_S, club, one_process

__all__ = ["club"]

pytestmark = one_process


@pytest.fixture
def relocate(app, tmp_path):
    def run(*, was_stopped):
        (tmp_path / "old").mkdir()
        original = LocationFile(tmp_path / "old", 0)
        original.set_running(True)
        original.set_running(not was_stopped)
        app.clock.seconds += 1
        data = shutil.copytree(tmp_path / "old", tmp_path / "new")
        app.coordinator.stamps.location = LocationFile(data, app.clock.wall())

    return run


async def test_a_copy_spends_only_its_own_tokens_and_fails_closed(club, relocate):
    dan, _, _ = await club.log_in_three()
    inherited = {*club.tokens}
    relocate(was_stopped=False)
    assert await club.keeps(dan)
    assert "confirm-data" in club.alert
    eve = await club.log_in("eve")
    assert not await club.keeps(dan, 25 * HOUR_S)
    assert await club.keeps(eve)
    assert inherited <= club.tokens.keys()


@pytest.mark.parametrize("was_stopped", [True, False], ids=["moved", "confirmed"])
async def test_checks_continue_in_a_new_place(app, club, relocate, was_stopped):
    dan, eve, _ = await club.log_in_three()
    relocate(was_stopped=was_stopped)
    if not was_stopped:
        await club.keeps(dan)
        await dispatch(app.coordinator, confirm_data, OPERATOR, {})
    del club.users["dan"]
    assert not await club.keeps(dan)
    assert await club.keeps(eve, 25 * HOUR_S)
    assert club.alert == ""


async def test_spent_tokens_reveal_a_copy_that_looked_like_a_move(club, relocate):
    dan, _, _ = await club.log_in_three()
    relocate(was_stopped=True)
    club.tokens.clear()
    for _ in range(2):
        assert await club.keeps(dan)
    assert club.statuses.count(400) == MAX_SPENT_TOKENS
    assert "may be a copy" in club.alert


async def test_the_spent_token_of_a_snapshot_is_no_removal(app, club):
    dan = await club.log_in()
    club.tokens.clear()
    app.clock.seconds += 1
    club.configure(recheck_s="900", rejected_token="lock")
    assert await club.keeps(dan)
    assert not await club.keeps(dan, 25 * HOUR_S)
