"""Reports about direct messages reach the operators, and nobody else."""

import pytest

from hearth.core.errors import CASE_DECIDED, UNKNOWN_CASE, UNKNOWN_CHANNEL
from hearth.core.operations import OPERATOR
from tests.actions.house import ANN, BOB, CAT, GUILD, House
from tests.actions.test_reports import SPAM, queue, say

SHELL = 0
"""Stands for the operator at the command line."""


async def direct_message(house: House, author: int, *recipients: int) -> dict[str, int]:
    house.principals[SHELL] = OPERATOR
    await house.call("add_operator", SHELL, {"user": "ann"})
    channel = await house.call("create_dm", author, {"recipients": recipients})
    return await say(house, author, "buy now", int(channel["id"]))


async def alerts(house: House) -> list[str]:
    return [alert["key"] for alert in (await house.call("list_alerts", SHELL))["alerts"]]


@pytest.mark.parametrize("recipients", [[CAT], [CAT, ANN]])
async def test_an_operator_decides_a_report(house: House, recipients: list[int]) -> None:
    message = await direct_message(house, BOB, *recipients)
    await house.call("create_relationship", CAT, {"type": 2}, user_id=BOB)  # People block first.
    for _ in range(2):
        assert (await house.call("report_message", CAT, SPAM, **message))["has_reader"]
    await house.call("delete_message", BOB, **message)
    assert await alerts(house) == ["direct-reports"]
    (report,) = (await house.call("list_reports_as_operator", SHELL, {}))["reports"]
    assert report["guild_id"] is None
    assert [quote["content"] for quote in report["context"]] == ["buy now"]

    decision = {"report": report["id"], "state": "actioned", "answer": "Thanks"}
    await house.call("decide_report_as_operator", SHELL, decision)
    assert "USER_CASES_UPDATE" in house.told()
    await house.refused(CASE_DECIDED, "decide_report_as_operator", SHELL, decision)
    assert await alerts(house) == []
    await house.call("ack_my_cases", CAT)
    (mine,) = (await house.call("get_my_cases", CAT))["reports"]
    assert (mine["state"], mine["answer"], mine["seen"]) == ("actioned", "Thanks", True)


async def test_outsiders_can_neither_file_nor_moderate_a_report(house: House) -> None:
    message = await direct_message(house, BOB, CAT)
    report = await house.call("report_message", CAT, SPAM, **message)
    assert "REPORTS_UPDATE" not in house.told()
    assert await queue(house, ANN) == []
    await house.refused(UNKNOWN_CHANNEL, "report_message", ANN, SPAM, **message)
    at = {"guild_id": GUILD, "report_id": int(report["id"])}
    await house.refused(UNKNOWN_CASE, "decide_report", ANN, {"state": "dismissed"}, **at)


async def test_a_reported_operator_is_not_alerted(house: House) -> None:
    report = await house.call("report_message", CAT, SPAM, **await direct_message(house, ANN, CAT))
    assert not report["has_reader"]
    assert await alerts(house) == []
