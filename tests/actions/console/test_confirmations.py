"""The console confirms the data and the clock only where that is safe, and only with a proof."""

import pytest

from hearth.actions.operator import expiry_alerts
from hearth.core.errors import NOT_IN_CONSOLE, ApiError
from hearth.core.operator.stamps import DOUBT_CURSOR, KEYSPACE_STAMPS, Doubt
from hearth.runtime.stamps import StampLedger, StoreGuard
from tests.support.actions.app import AppHarness
from tests.support.actions.console import ConsoleClient, run_admin
from tests.support.fakes.keyspace import FakeKeyspace


async def open_restored(app: AppHarness) -> ConsoleClient:
    console = await ConsoleClient.open(app)
    await app.coordinator.metadata.set_cursors({DOUBT_CURSOR: Doubt.RESTORED.value})
    return console


async def test_restored_local_data_is_confirmed_with_a_proof(app: AppHarness) -> None:
    console = await open_restored(app)
    without_proof = ConsoleClient(app, console.token, console.who)
    with pytest.raises(ApiError):
        await without_proof.call("confirm_data")
    assert await app.coordinator.metadata.has_doubt()
    await console.call("confirm_data")
    assert not await app.coordinator.metadata.has_doubt()


async def test_storage_that_copies_can_share_needs_the_command(app: AppHarness) -> None:
    console = await open_restored(app)
    keyspace = FakeKeyspace(None)
    for leader in app.leaders:
        leader.stamps.keyspace = StoreGuard(keyspace, StampLedger(leader.metadata, KEYSPACE_STAMPS))
    await console.expect_error(NOT_IN_CONSOLE, "confirm_data")
    assert await app.coordinator.metadata.has_doubt()
    await run_admin(app, "confirm_data")
    assert not await app.coordinator.metadata.has_doubt()


async def test_a_system_time_that_clients_cannot_see_needs_the_command(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    console = await ConsoleClient.open(app)
    await console.call("confirm_clock")
    monkeypatch.setattr(expiry_alerts, "estimate_wall", lambda clock: clock.wall())
    await console.expect_error(NOT_IN_CONSOLE, "confirm_clock")
    await run_admin(app, "confirm_clock")
