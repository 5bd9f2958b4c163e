"""Reports about direct messages reach the operators, and nobody else."""

import pytest

from hearth.core.errors import CASE_DECIDED, UNKNOWN_CASE, UNKNOWN_CHANNEL
from hearth.core.operations import OPERATOR
from tests.support.actions.app import ANN, BOB, CAT, GUILD, AppHarness
from tests.support.actions.reports import SPAM, queue, say

SHELL = 0
"""Stands for the operator at the command line."""


async def direct_message(app: AppHarness, author: int, *recipients: int) -> dict[str, int]:
    app.principals[SHELL] = OPERATOR
    await app.call("add_operator", SHELL, {"user": "ann"})
    channel = await app.call("create_dm", author, {"recipients": recipients})
    return await say(app, author, "buy now", int(channel["id"]))


async def alerts(app: AppHarness) -> list[str]:
    return [alert["key"] for alert in (await app.call("list_alerts", SHELL))["alerts"]]


@pytest.mark.parametrize("recipients", [[CAT], [CAT, ANN]])
async def test_an_operator_decides_a_report(app: AppHarness, recipients: list[int]) -> None:
    message = await direct_message(app, BOB, *recipients)
    await app.call("create_relationship", CAT, {"type": 2}, user_id=BOB)  # Users block first.
    for _ in range(2):
        assert (await app.call("report_message", CAT, SPAM, **message))["has_reader"]
    await app.call("delete_message", BOB, **message)
    assert await alerts(app) == ["direct-reports"]
    (report,) = (await app.call("list_reports_as_operator", SHELL, {}))["reports"]
    assert report["guild_id"] is None
    assert [quote["content"] for quote in report["context"]] == ["buy now"]

    decision = {"report": report["id"], "state": "actioned", "answer": "Thanks"}
    await app.call("decide_report_as_operator", SHELL, decision)
    assert "USER_CASES_UPDATE" in app.take_events()
    await app.expect_error(CASE_DECIDED, "decide_report_as_operator", SHELL, decision)
    assert await alerts(app) == []
    await app.call("ack_my_cases", CAT)
    (mine,) = (await app.call("get_my_cases", CAT))["reports"]
    assert (mine["state"], mine["answer"], mine["seen"]) == ("actioned", "Thanks", True)


async def test_outsiders_can_neither_file_nor_moderate_a_report(app: AppHarness) -> None:
    message = await direct_message(app, BOB, CAT)
    report = await app.call("report_message", CAT, SPAM, **message)
    assert "REPORTS_UPDATE" not in app.take_events()
    assert await queue(app, ANN) == []
    await app.expect_error(UNKNOWN_CHANNEL, "report_message", ANN, SPAM, **message)
    at = {"guild_id": GUILD, "report_id": int(report["id"])}
    await app.expect_error(UNKNOWN_CASE, "decide_report", ANN, {"state": "dismissed"}, **at)


async def test_a_reported_operator_is_not_alerted(app: AppHarness) -> None:
    report = await app.call("report_message", CAT, SPAM, **await direct_message(app, ANN, CAT))
    assert not report["has_reader"]
    assert await alerts(app) == []
