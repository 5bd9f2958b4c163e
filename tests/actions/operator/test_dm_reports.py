"""Reports about direct messages reach the operators, and nobody else."""

import pytest

from hearth.actions.messages.consumers import attachments
from hearth.actions.messages.files.garbage_collection import collect_blobs, collect_files
from hearth.actions.operator.dm_reports import update_report_alert
from hearth.core.errors import CASE_DECIDED, UNKNOWN_CASE, UNKNOWN_CHANNEL
from hearth.core.operations import OPERATOR
from tests.support.actions.accounts import operate
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.gifs import served_type
from tests.support.actions.messages import post
from tests.support.actions.reports import SPAM, queue, say
from tests.support.samples.images import still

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


@pytest.mark.parametrize("ending", ["decision", "purged author", "deleted reporter"])
async def test_a_reported_image_lasts_as_long_as_its_case(app: AppHarness, ending: str) -> None:
    channel = (await direct_message(app, BOB, CAT))["channel_id"]
    image = await uploaded_file(app, data=still(), filename="a.png", content_type="image/png")
    message = await post(app, BOB, channel, {}, image)
    at = {"channel_id": channel, "message_id": int(message["id"])}
    await app.call("update_user_settings", CAT, {"restricted_guilds": [GUILD]})
    for _ in range(2):
        await app.call("report_message", CAT, SPAM, **at)
    await app.call("delete_message", BOB, **at)
    assert await served_type(app, message["attachments"][0]["url"]) is None
    app.clock.seconds += 2 * 86_400
    for job in (attachments.step, collect_files, collect_blobs):
        await app.run_job(job)

    (report,) = (await app.call("list_reports_as_operator", SHELL, {}))["reports"]
    (file,) = report["context"][-1]["attachments"]
    assert await served_type(app, file["url"]) == "image/png"
    assert await app.leader.metadata.referenced_blobs(b"", 9) == [image.blob], "backups have it"
    unsigned = file["url"].partition("?")[0]
    assert await served_type(app, unsigned) is None
    refreshed = await app.call("refresh_attachment_urls", BOB, {"attachment_urls": [unsigned]})
    assert "hm=" not in str(refreshed)

    if ending == "decision":
        decision = {"report": report["id"], "state": "dismissed"}
        await app.call("decide_report_as_operator", SHELL, decision)
    else:
        user = "bob" if ending == "purged author" else "cat"
        await operate(app, "delete_user", {"user": user, "purge": True})
    assert await served_type(app, file["url"]) is None
    assert await app.run_job(collect_blobs) == 1
    await update_report_alert(app.coordinator)
    assert bool(await alerts(app)) == (ending == "purged author")


@pytest.mark.parametrize(
    ("source", "signed", "days", "kept"),
    [
        (TEXT, True, 2, True),
        (TEXT, False, 2, False),
        (HIDDEN, True, 0, True),
        (HIDDEN, True, 2, False),
    ],
)
async def test_a_report_keeps_a_file_that_a_link_shares(
    app: AppHarness, source: int, signed: bool, days: int, kept: bool
) -> None:
    channel = (await direct_message(app, BOB, CAT))["channel_id"]
    original = await post(app, ANN, source, {}, await uploaded_file(app))
    url = original["attachments"][0]["url"]
    message = await say(app, CAT, url if signed else url.partition("?")[0], channel)
    app.clock.seconds += days * 86_400
    await app.call("report_message", BOB, SPAM, **message)
    await app.call("delete_message", ANN, channel_id=source, message_id=int(original["id"]))
    (report,) = (await app.call("list_reports_as_operator", SHELL, {}))["reports"]
    files = report["context"][-1]["attachments"]
    assert any([await served_type(app, file["url"]) for file in files]) == kept
