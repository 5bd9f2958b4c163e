"""Alerts for operators: how they are stored, logged, shown and mailed."""

import pytest

from hearth.actions.operator.alerts import clear_alert, raise_alert
from tests.actions.house import House


async def test_an_alert_is_stored_and_logged_once(
    house: House, caplog: pytest.LogCaptureFixture
) -> None:
    world = house.owner
    await clear_alert(world, "oven")
    assert await world.directory.alerts() == []
    for _ in range(2):
        await raise_alert(world, "oven", "The oven is cold.", "Light it.")
    (alert,) = await world.directory.alerts()
    assert (alert.key, alert.text, alert.remedy) == ("oven", "The oven is cold.", "Light it.")
    assert alert.raised_at_ms is not None
    assert caplog.text.count("The oven is cold. Light it.") == 1
    await clear_alert(world, "oven")
    assert [each.raised_at_ms for each in await world.directory.alerts()] == [None]
