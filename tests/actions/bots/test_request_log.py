"""The request log keeps the newest rejections, and counts equal ones."""

import pytest

from hearth.actions.bots import request_log
from hearth.core.bots.request_log import MAX_LOG_ENTRIES, RequestLogEntry, merge_log_entries
from tests.support.actions.app import BOB, AppHarness
from tests.support.actions.commands import create
from tests.support.harness import poll_until


def refusal(subject: str, at_ms: int) -> RequestLogEntry:
    return RequestLogEntry(source="rest", subject=subject, reason="No", remedy="Yes", at_ms=at_ms)


def test_a_repeated_rejection_does_not_push_others_out() -> None:
    log = merge_log_entries([refusal("rare", 0), *(refusal("often", i) for i in range(1, 500))])
    assert [(e.subject, e.count, e.at_ms) for e in log] == [("often", 499, 499), ("rare", 1, 0)]


def test_the_oldest_rejections_are_dropped() -> None:
    log = merge_log_entries(refusal(str(i), i) for i in range(MAX_LOG_ENTRIES + 5))
    assert [entry.at_ms for entry in log] == [*range(MAX_LOG_ENTRIES + 4, 4, -1)]


async def test_rejections_are_stored_until_they_are_cleared(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(request_log, "FLUSH_DELAY_S", 0)
    bot = await create(app)
    subject = "/ping\0\ud800" + "x" * 1000
    request_log.log_failure(app.entry, bot, "interaction", subject, reason="Late", remedy="Hurry")
    await poll_until(lambda: app.leader.metadata.get_request_log(bot))
    (entry,) = await app.call("get_request_log", BOB, application_id=bot)
    assert (entry["subject"], entry["reason"]) == ("/ping??" + "x" * 293, "Late")
    await app.call("clear_request_log", BOB, application_id=bot)
    assert await app.call("get_request_log", bot, application_id=bot) == []
