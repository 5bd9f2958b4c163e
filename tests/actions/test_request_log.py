"""The request log keeps the newest refusals, and counts equal ones."""

import pytest

from hearth.actions.bots import request_log
from hearth.core.models.request_log import MOST_REFUSALS, Refusal, merged
from tests.actions.house import BOB, House
from tests.actions.test_application_owners import create
from tests.harness import until_yes


def refusal(subject: str, at_ms: int) -> Refusal:
    return Refusal(source="rest", subject=subject, reason="No", remedy="Yes", at_ms=at_ms)


def test_a_repeated_refusal_does_not_push_others_out() -> None:
    log = merged([refusal("rare", 0), *(refusal("often", i) for i in range(1, 500))])
    assert [(e.subject, e.count, e.at_ms) for e in log] == [("often", 499, 499), ("rare", 1, 0)]


def test_the_oldest_refusals_are_dropped() -> None:
    log = merged(refusal(str(i), i) for i in range(MOST_REFUSALS + 5))
    assert [each.at_ms for each in log] == [*range(MOST_REFUSALS + 4, 4, -1)]


async def test_refusals_are_stored_until_they_are_cleared(
    house: House, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(request_log, "GATHER_S", 0)
    bot = await create(house)
    subject = "/ping\0\ud800" + "x" * 1000
    request_log.note_refusal(
        house.entry, bot, "interaction", subject, reason="Late", remedy="Hurry"
    )
    await until_yes(lambda: house.owner.directory.request_log(bot))
    (entry,) = await house.call("get_request_log", BOB, application_id=bot)
    assert (entry["subject"], entry["reason"]) == ("/ping??" + "x" * 293, "Late")
    await house.call("clear_request_log", BOB, application_id=bot)
    assert await house.call("get_request_log", bot, application_id=bot) == []
