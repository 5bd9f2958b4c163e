"""What an author edits out or deletes leaves forwards, and reports about other people."""

from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.operator.copy_cleanup import clean_old_copies
from hearth.actions.webhooks import crossposts
from hearth.core.messages.erasure.edits import trim_text
from hearth.runtime.cursors import cursor_name
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.erasure import Scene, remains
from tests.support.actions.messages import post
from tests.support.actions.reports import SPAM, queue, say


@pytest.mark.parametrize(
    ("copied", "current", "expected"),
    [
        ("call 555 0142 today", "call me today", "call [Edited] today"),
        ("one\ntwo three", "zero one and two  three four", "one\ntwo three"),
        ("a b c d e", "a x c y e", "a [Edited] e"),
        ("teh cat sat on a mta.", "the cat sat on a mat.", "[Edited] cat sat on a [Edited]"),
        ("x 1 2 3 4 y 1 2 3 z", "a 1 2 3 4 b 1 2 3 c", "[Edited] 1 2 3 4 [Edited]"),
        ("no no no", "no no", "no no [Edited]"),
        ("secret", "", "[Edited]"),
        ("", "new", ""),
    ],
)
def test_a_text_loses_the_changed_passage(copied: str, current: str, expected: str) -> None:
    assert trim_text(copied, current) == expected
    assert trim_text(expected, current) == expected


def place(message: Any) -> Any:
    return {"channel_id": int(message["channel_id"]), "message_id": int(message["id"])}


async def forward(app: AppHarness, message: Any) -> Any:
    copy = await post(app, CAT, TEXT, {"message_reference": {"type": 1, **place(message)}})
    await remains(app)
    return copy


async def edit(app: AppHarness, message: Any, **body: Any) -> None:
    app.clock.seconds += 5
    await app.call("update_message", int(message["author"]["id"]), body, **place(message))


async def shown(app: AppHarness, copy: Any) -> Any:
    await remains(app)
    messages = await app.call("list_messages", BOB, channel_id=TEXT)
    (found,) = (each for each in messages if each["id"] == copy["id"])
    return found["message_snapshots"][0]["message"]


async def skip_journal(app: AppHarness) -> None:
    """Leave the copies as an earlier version did."""
    for runtime in app.leaders:
        for journal, row in (await runtime.log.last_rows()).items():
            name = cursor_name(runtime, crossposts.NAME, journal)
            await runtime.metadata.consume(name, row, (), ())


async def test_forwards_lose_what_an_edit_removes_and_gain_nothing(app: AppHarness) -> None:
    files = await uploaded_file(app), await uploaded_file(app, "files[1]", b"2", filename="b.txt")
    embeds = [{"title": "kept"}, {"title": "zqembed0"}]
    body = {"content": f"ask <@{BOB}> zqword0 today", "embeds": embeds}
    first = await post(app, ANN, HIDDEN, body, *files)
    copy = await forward(app, first)
    second_copy = await forward(app, copy)
    kept = [{"id": first["attachments"][1]["id"]}]
    embeds[1] = {"title": "new"}
    await edit(app, first, content="ask nobody today", attachments=kept, embeds=embeds)
    for each in (copy, second_copy):
        inner = await shown(app, each)
        assert (inner["content"], inner["mentions"]) == ("ask [Edited] today", [])
        assert [file["filename"] for file in inner["attachments"]] == ["b.txt"]
        assert [embed["title"] for embed in inner["embeds"]] == ["kept"]
        rows = await app.leader.metadata.message_files([int(each["id"])])
        assert [row.blob for row in rows] == [files[1].blob]
    assert await remains(app) == {}


async def test_a_forward_that_lost_everything_says_so(app: AppHarness) -> None:
    first = await post(app, ANN, HIDDEN, {}, await uploaded_file(app))
    copy = await forward(app, first)
    await edit(app, first, content="new", attachments=[])
    assert (await shown(app, copy))["content"] == "[Edited]"


async def test_an_edit_reaches_a_forward_that_waits_for_an_undo(app: AppHarness) -> None:
    first = await post(app, BOB, TEXT, {"content": "hello zqword0"})
    copy = await forward(app, first)
    await app.call("delete_message", ANN, **place(copy))
    await edit(app, first, content="hello")
    assert await remains(app) == {}


async def test_an_edit_reaches_a_published_copy_after_the_follow_ends(app: AppHarness) -> None:
    scene = Scene(app)
    await scene.write()
    for webhook in await scene.call("list_channel_webhooks", CAT, channel_id=scene.inbox):
        await scene.call("delete_webhook", CAT, webhook_id=int(webhook["id"]))
    at = {"channel_id": scene.news, "message_id": scene.messages[2]}
    await scene.call("update_message", BOB, {"content": "zqadded0"}, **at)
    assert "news" not in await remains(app)
    assert "zqadded0" not in str(await scene.call("list_messages", CAT, channel_id=scene.inbox))


async def quotes(app: AppHarness, **query: str) -> list[str]:
    await remains(app)
    (report,) = await queue(app, ANN, **query)
    return [quote["content"] for quote in report["context"]]


async def test_a_report_keeps_only_evidence_against_the_reported_author(app: AppHarness) -> None:
    deleted = await say(app, CAT, "my number")
    edited = await say(app, CAT, "my address")
    earlier = await say(app, BOB, "psst")
    spam = await say(app, BOB, "buy coins")
    report = await app.call("report_message", CAT, SPAM, **spam)
    await app.call("update_message", CAT, {"content": "my bad"}, **edited)
    for who, at in ((CAT, deleted), (BOB, earlier), (BOB, spam)):
        await app.call("delete_message", who, **at)
    assert await quotes(app) == ["[Deleted]", "my [Edited]", "psst", "buy coins"]
    decision = {"state": "dismissed"}
    await app.call("decide_report", ANN, decision, guild_id=GUILD, report_id=int(report["id"]))
    assert await quotes(app, decided="true") == ["psst", "buy coins"]


async def test_the_copies_of_earlier_versions_are_trimmed_once(app: AppHarness) -> None:
    first = await post(app, CAT, TEXT, {"content": "hello zqword0"})
    await forward(app, first)
    spam = await say(app, BOB, "buy coins")
    await app.call("report_message", ANN, SPAM, **spam)
    (report,) = await app.leader.metadata.list_reports_after(0, 9)
    await app.leader.write([replace(report, id=77, state="dismissed", decided_at_ms=1)])
    await edit(app, first, content="hello")
    await skip_journal(app)
    assert (await remains(app))["word"] >= {"log", "reports"}
    await clean_old_copies(app.coordinator)
    assert await remains(app) == {}
