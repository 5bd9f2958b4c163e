"""The limits of the raid alarm."""

import pytest

from hearth.core.moderation.raid_detection import (
    DAY_MS,
    MINUTE_MS,
    JoinMeter,
    measure_join_baseline,
)

NOW = 1000 * DAY_MS
OLD = [0] * 50


def alarm_after(
    gap_ms: int, history: list[int], user_ids: range | list[int], custom_limit: int | None = None
) -> int | None:
    """Return the number of joins that raised the alarm, if any did."""
    meter, limits = JoinMeter(), measure_join_baseline(history, NOW).limits(custom_limit)
    for count, user_id in enumerate(user_ids, 1):
        meter.record_join(user_id, NOW + count * gap_ms)
        if meter.find_suspects(limits, NOW + count * gap_ms):
            return count
    return None


def evenings(days: int, joins: int) -> list[int]:
    return [NOW - day * DAY_MS for day in range(1, days + 1) for _ in range(joins)]


@pytest.mark.parametrize(
    ("gap_ms", "history", "expected"),
    [
        (60, OLD, 10),
        (20_000, OLD, 20),
        (50_000, OLD, 60),
        (2 * MINUTE_MS, OLD, None),
        (60, OLD[1:] + evenings(6, 40), 100),
        (700, OLD[1:], None),
        (60, OLD + evenings(2, 500), 10),
        (60, OLD + evenings(3, 20), 60),
    ],
    ids=["fast", "slow", "slower", "steady", "young", "launch day", "after a launch", "busy"],
)
def test_the_alarm_follows_the_normal(gap_ms: int, history: list[int], expected: int) -> None:
    assert alarm_after(gap_ms, history, range(200)) == expected


@pytest.mark.parametrize("history", [[], OLD], ids=["young", "established"])
@pytest.mark.parametrize(("gap_ms", "expected"), [(14_000, 5), (16_000, None)])
def test_a_chosen_threshold_counts_one_minute(
    history: list[int], gap_ms: int, expected: int | None
) -> None:
    assert alarm_after(gap_ms, history, range(200), custom_limit=5) == expected


def test_a_chosen_threshold_counts_no_messages() -> None:
    meter, baseline = JoinMeter(), measure_join_baseline(OLD, NOW)
    for user_id in range(4):
        meter.record_join(user_id, NOW)
        for _ in range(10):
            meter.record_message(user_id, NOW)
    assert meter.find_suspects(baseline.limits(None), NOW)
    assert not meter.find_suspects(baseline.limits(5), NOW)


def test_one_account_cannot_raise_the_alarm() -> None:
    assert alarm_after(60, OLD, [7] * 100) is None
