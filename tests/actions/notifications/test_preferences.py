"""Notification preferences: what is stored, what is rejected, and who learns of a change."""

from typing import Any

import pytest

from hearth.core.errors import INVALID_FORM, USERS_ONLY, ApiError
from tests.support.actions.app import ANN, BOB, AppHarness

NIGHT = {"days": [0, 1, 2, 3, 4], "start": "22:00", "end": "07:00"}

FIRST: dict[str, Any] = {
    "keywords": [],
    "delay_s": 60,
    "quiet_hours": [],
    "time_zone": "UTC",
    "allowed_user_ids": [],
    "show_text": True,
    "mail": "hourly",
    "automatic_time_zone": True,
}


async def test_a_change_is_kept_and_told_to_the_persons_other_sessions(app: AppHarness):
    assert await app.call("get_notification_preferences", ANN) == FIRST
    change: dict[str, Any] = {
        "keywords": ["release", "  two   words ", "release"],
        "quiet_hours": [NIGHT],
        "time_zone": "Europe/Berlin",
        "allowed_user_ids": [str(BOB), str(BOB)],
    }
    result = await app.call("update_notification_preferences", ANN, change)
    now = FIRST | change | {"keywords": ["release", "two words"], "allowed_user_ids": [str(BOB)]}
    now["automatic_time_zone"] = False
    assert result == now
    ((event,),) = [commit.events for commit in app.commits]
    assert (event.user_id, event.name) == (ANN, "NOTIFICATION_PREFERENCES_UPDATE")
    app.commits.clear()
    await app.call("update_notification_preferences", ANN, {"delay_s": 60})
    assert app.take_events() == []
    assert await app.call("get_notification_preferences", ANN) == now
    assert await app.call("get_notification_preferences", BOB) == FIRST


async def test_a_device_reports_its_zone_by_the_name_that_browsers_use(app: AppHarness):
    change = {"time_zone": "Asia/Calcutta", "automatic_time_zone": True}
    assert await app.call("update_notification_preferences", ANN, change) == FIRST | change


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("keywords", ["x"] * 51),
        ("keywords", ["..."]),
        ("keywords", [""]),
        ("delay_s", -1),
        ("delay_s", 3601),
        ("quiet_hours", [NIGHT | {"days": [7]}]),
        ("quiet_hours", [NIGHT | {"start": "24:00"}]),
        ("time_zone", "Europe/Atlantis"),
        ("time_zone", "../../etc/passwd"),
        ("mail", "weekly"),
    ],
)
async def test_wrong_preferences_are_rejected(app: AppHarness, field: str, value: Any):
    with pytest.raises(ApiError) as caught:
        await app.call("update_notification_preferences", ANN, {field: value})
    assert caught.value.error is INVALID_FORM
    assert list(caught.value.extra["errors"]) == [field]


async def test_bots_have_no_preferences(app: AppHarness):
    app.bots.add(BOB)
    await app.expect_error(USERS_ONLY, "get_notification_preferences", BOB)
    await app.expect_error(USERS_ONLY, "list_notification_decisions", BOB)
    assert await app.call("list_notification_decisions", ANN) == []
