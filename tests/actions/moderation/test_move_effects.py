"""Older features don't assume that a message stays in its channel, or is newer than its thread."""

import asyncio
from pathlib import Path
from typing import Any
from unittest.mock import ANY

import pytest

from hearth.actions.imports import export_writer
from hearth.actions.messages.consumers import unread
from hearth.actions.messages.render import try_fetch_message
from hearth.actions.moderation.notices import load_notices
from hearth.actions.operator import purge
from hearth.actions.webhooks import crossposts
from hearth.core.errors import MISSING_PERMISSIONS, MOVE_NOT_CONFIRMED, ApiError
from hearth.core.operator.exports import ExportProgress
from tests.support.actions.account_deletion import operate
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.archive import publish_forum
from tests.support.actions.attachments import post, uploaded_file
from tests.support.actions.erasure import Scene, remains
from tests.support.actions.messages import say
from tests.support.actions.moves import call, channel, contents, form, listed, move, thread, undo
from tests.support.actions.webhooks import Hook


async def test_an_asker_cannot_erase_older_messages_that_moved_in(app: AppHarness) -> None:
    forum, older = await channel(app, type=15), await say(app, ANN, "older")
    asked = await thread(app, forum, BOB, message={"content": "question"})
    await move(app, [older], asked)
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, "delete_channel", BOB, channel_id=asked)


@pytest.mark.parametrize("sweep", ["purge", "ban", "cleanup"])
async def test_a_sweep_finds_a_message_that_moves_behind_it(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, sweep: str
) -> None:
    source = await channel(app)
    await say(app, ANN, "stays")
    id = await say(app, BOB, "zqtext0", source)
    page, moves = type(app.log).page, [lambda: move(app, [id], TEXT, source)]

    async def move_and_read(log: Any, channel_id: int, *args: Any, **kwargs: Any) -> Any:
        if channel_id == source and moves:
            await asyncio.create_task(moves.pop()())
        return await page(log, channel_id, *args, **kwargs)

    async def move_and_delete(*args: Any) -> None:
        if moves:
            await asyncio.create_task(moves.pop()())
        await request_deletion(*args)

    monkeypatch.setattr(type(app.log), "page", move_and_read)
    if sweep == "purge":
        # A cluster reads an index of authors instead of pages.
        request_deletion = purge._request_deletion
        monkeypatch.setattr(purge, "_request_deletion", move_and_delete)
        await operate(app, "delete_user", "bob", purge=True)
    elif sweep == "ban":
        await Scene(app).ban()
    else:
        body = {"user_id": str(BOB), "seconds": 3600}
        await call(app, "delete_recent_messages", ANN, body, guild_id=GUILD)
    await remains(app)
    assert not moves
    assert await contents(app, TEXT) == ["stays"]


@pytest.mark.parametrize("is_undo", [False, True])
async def test_nothing_moves_behind_an_export(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, tmp_path: Path, is_undo: bool
) -> None:
    other, id = await channel(app), await say(app, BOB, "text")
    moved = await move(app, [id], other)

    async def move_back(*args: Any) -> int:
        await asyncio.create_task(undo(app, moved) if is_undo else move(app, [id], TEXT, other))
        return 0

    monkeypatch.setattr(export_writer, "count_messages", move_back)
    path = tmp_path / "export.zip"
    with pytest.raises(ApiError) as caught:
        await export_writer.write_guild_export(app.leader, GUILD, path, ExportProgress())
    assert caught.value.extra == {"reason": "exporting"}
    await move_back()
    assert await contents(app, other) == ([] if is_undo else [ANY])


async def test_a_merge_does_not_bump_the_duplicate(app: AppHarness) -> None:
    forum = await channel(app, type=15)
    duplicate, kept = [await thread(app, forum, message={"content": "question"}) for _ in range(2)]
    await move(app, None, kept, duplicate, ANN)
    found = await call(app, "thread_search", ANN, channel_id=forum)
    assert [int(post["id"]) for post in found["threads"]] == [kept, duplicate]


@pytest.mark.parametrize(("agreeing", "count"), [([CAT], 0), ([BOB], 1), ([BOB, CAT], 2)])
async def test_the_warning_counts_what_the_archive_will_show(
    app: AppHarness, agreeing: list[int], count: int
) -> None:
    site = await publish_forum(app)
    ids = [await say(app, BOB, "question"), await say(app, CAT, "reply")]
    for who in agreeing:
        await site.choose(who, "all")
    app.take_events()
    body = form(ids, site.id, name="Title")
    error = await app.expect_error(MOVE_NOT_CONFIRMED, "move_messages", ANN, body, channel_id=TEXT)
    assert error.extra["published_count"] == count


async def test_a_bookmark_follows_only_as_far_as_its_owner_can(app: AppHarness) -> None:
    other, id = await channel(app), await say(app, CAT, "text")
    for who in BOB, CAT:
        await call(app, "save_message", who, channel_id=TEXT, message_id=id)
    await move(app, [id], other)
    await move(app, [id], HIDDEN, other)
    for who, place, text in (BOB, TEXT, ""), (CAT, HIDDEN, "text"):
        at = {"channel_id": place, "message_id": id}
        (saved,) = await call(app, "list_saved_messages", who)
        assert saved["save_data"]["channel_id"] == str(place)
        assert saved["save_data"]["message_summary"] == text
        await call(app, "delete_saved_message", who, **at)
        assert await call(app, "list_saved_messages", who) == []


async def test_an_old_link_to_a_file_needs_access_to_its_new_channel(app: AppHarness) -> None:
    sent = await post(app, await uploaded_file(app), who=CAT)
    url = sent["attachments"][0]["url"]
    await move(app, [int(sent["id"])], HIDDEN)

    async def refresh(who: int, link: str) -> str | None:
        found = await call(app, "refresh_attachment_urls", who, {"attachment_urls": [link]})
        return found["refreshed_urls"][0]["refreshed"]

    assert f"/attachments/{HIDDEN}/" in str(await refresh(CAT, url))
    assert await refresh(BOB, url) is None
    assert await refresh(CAT, url.replace(f"/{TEXT}/", "/1/")) is None


async def test_a_report_keeps_moved_context_until_its_author_deletes_it(app: AppHarness) -> None:
    other, context = await channel(app), await say(app, ANN, "zqtext0")
    at = {"channel_id": TEXT, "message_id": await say(app, BOB, "insult")}
    await call(app, "report_message", CAT, {"category": "spam"}, **at)
    await move(app, [context], other)
    await app.run_job(crossposts.step)
    assert "zqtext0" in str(await call(app, "list_reports", ANN, guild_id=GUILD))
    await call(app, "delete_message", ANN, channel_id=other, message_id=context)
    await app.run_job(crossposts.step)
    assert "zqtext0" not in str(await call(app, "list_reports", ANN, guild_id=GUILD))


async def test_an_undo_does_not_publish_what_was_edited_in_private(app: AppHarness) -> None:
    ids = [await say(app, CAT, text) for text in ("same", "old")]
    moved = await move(app, ids, HIDDEN)
    at = {"channel_id": HIDDEN, "message_id": ids[1]}
    await call(app, "update_message", CAT, {"content": "secret"}, **at)
    await undo(app, moved)
    assert [(await try_fetch_message(app.leader, TEXT, id)).public for id in ids] == [None, False]


@pytest.mark.parametrize("author", ["webhook", "former member"])
async def test_authors_who_are_no_members_do_not_block_a_move(app: AppHarness, author: str) -> None:
    if author == "webhook":
        app.take_events()
        await (await Hook.make(app)).post()
    else:
        await say(app, BOB, "text")
        await call(app, "leave_guild", BOB, guild_id=GUILD)
    (before,) = await listed(app, TEXT)
    id = int(before["id"])
    await move(app, [id], HIDDEN)
    await move(app, [id], await channel(app, type=15), HIDDEN, name="post")
    await app.run_job(unread.step)
    assert [each["author"] for each in await listed(app, id)] == [before["author"]]


async def test_a_marked_answer_solves_its_post_only_while_it_is_there(app: AppHarness) -> None:
    forum = await channel(app, type=15, questions=True)
    asked = await thread(app, forum, BOB, message={"content": "question"})
    answer = await say(app, ANN, "answer", asked)
    await call(app, "set_post_answer", BOB, {"message_id": str(answer)}, channel_id=asked)

    async def is_solved() -> bool:
        await app.run_job(unread.step)
        return "solved" in await call(app, "get_channel", BOB, channel_id=asked)

    moved = await move(app, [answer], TEXT, asked)
    assert not await is_solved()
    await undo(app, moved)
    assert await is_solved()


async def test_an_author_is_told_of_each_destination(app: AppHarness) -> None:
    targets = [await channel(app), await channel(app)]
    for target in targets:
        await move(app, [await say(app, BOB, "text")], target)
    notices = await load_notices(app.leader, BOB)
    assert [int(notice.channel_id or 0) for notice in notices] == targets[::-1]
