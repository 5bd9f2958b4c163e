"""A moved message is the same message elsewhere: nothing is lost, doubled or left behind."""

import asyncio
from contextlib import suppress
from itertools import count
from math import inf
from typing import Any

import pytest

from hearth.actions.messages.consumers import attachments, unread
from hearth.actions.messages.moves import transfer
from hearth.actions.webhooks import crossposts
from hearth.core.errors import ApiError
from hearth.core.ports.errors import StorageError
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.crashes import KillSwitch, restart, settle
from tests.support.actions.erasure import Scene, remains
from tests.support.actions.messages import question, result_ids, say
from tests.support.actions.moves import call, channel, contents, listed, locate, move, thread, undo
from tests.support.actions.retention import run_for, set_rule, texts
from tests.support.memory_log import MemoryLog


async def react(app: AppHarness, who: int, channel_id: int, id: int, emoji: str = "👍") -> None:
    params = {"channel_id": channel_id, "message_id": id, "emoji_name": emoji}
    await call(app, "add_my_message_reaction", who, **params)


async def reply(app: AppHarness, who: int, content: str, to: int) -> int:
    return await say(app, who, content, message_reference={"message_id": str(to)})


async def write_conversation(app: AppHarness) -> list[int]:
    upload = await uploaded_file(app, filename="zqfile0.txt")
    body = {"content": f"first <@{ANN}>", "embeds": [{"title": "card"}]}
    first = int(
        (await call(app, "create_message", BOB, body, channel_id=TEXT, uploads=[upload]))["id"]
    )
    second, poll = await reply(app, ANN, "second", first), await say(app, BOB, "", poll=question())
    await call(
        app, "update_message", ANN, {"content": "edited"}, channel_id=TEXT, message_id=second
    )
    await call(app, "create_poll_vote", ANN, {"answer_ids": [2]}, channel_id=TEXT, message_id=poll)
    await call(app, "create_pin", ANN, channel_id=TEXT, message_id=first)
    for who, emoji in (ANN, "🔥"), (BOB, "👍"), (ANN, "👍"):
        await react(app, who, TEXT, first, emoji)
    return [first, second, poll]


def without_channel(value: Any) -> Any:
    if isinstance(value, list):
        return [*map(without_channel, value)]
    if isinstance(value, dict):
        skipped = ("channel_id", "url", "proxy_url")
        return {key: without_channel(item) for key, item in value.items() if key not in skipped}
    return value


@pytest.mark.low_thresholds
async def test_messages_keep_everything_and_undo_leaves_no_trace(app: AppHarness) -> None:
    other, ids = await channel(app), await write_conversation(app)
    await call(app, "save_message", ANN, channel_id=TEXT, message_id=ids[0])
    before = await listed(app, TEXT)
    moved = await move(app, ids, other)
    assert without_channel(await listed(app, other)) == without_channel(before[:3])
    _, notice = await listed(app, TEXT)
    assert (notice["type"], notice["content"]) == (0, "Moved 3 messages.")
    assert notice["moved"] == {"count": 3, "message_id": str(ids[0])}
    assert str(other) not in str(notice)

    await app.run_job(attachments.step)
    metadata = app.leader.metadata
    assert [file.channel_id for file in await metadata.message_files(ids)] == [other]
    assert await result_ids(app, content="first", channel_id=other) == ids[:1]
    assert str(other) in str(await call(app, "list_saved_messages", ANN))

    assert (await undo(app, moved))["undone"] == [moved["action_id"]]
    assert without_channel(await listed(app, TEXT)) == without_channel(before)
    assert await listed(app, other) == []
    assert await metadata.check() == []


async def test_only_authors_are_told_and_nobody_is_pinged_again(app: AppHarness) -> None:
    other, metadata = await channel(app), app.leader.metadata
    ids = [await say(app, BOB, f"<@{ANN}>"), await say(app, CAT, "mine")]
    await app.run_job(unread.step)
    entries = await metadata.audit_entries(GUILD, 100)
    app.take_events()
    await move(app, ids, other)
    created = [e.message.id for c in app.commits for e in c.events if e.name == "MESSAGE_CREATE"]
    assert len(created) == 1
    assert {"MESSAGE_DELETE_BULK", "MESSAGES_RESTORE"} <= {*app.take_events()}
    await app.run_job(unread.step)
    assert await call(app, "list_recent_mentions", ANN) == []
    assert len(await metadata.audit_entries(GUILD, 100)) == len(entries) + 1
    notices = [each for who in (ANN, BOB, CAT) for each in await metadata.list_notices(who, 9)]
    assert [(n.user_id, n.kind, n.channel_id) for n in notices] == [(BOB, "messages_moved", other)]


async def test_links_and_replies_follow_each_move_but_tell_outsiders_nothing(
    app: AppHarness,
) -> None:
    other = await channel(app)
    stays = await say(app, CAT, "stays")
    goes = await reply(app, CAT, "goes", stays)
    await reply(app, BOB, "answer", goes)
    await move(app, [goes], other)
    assert (await locate(app, goes, BOB), await locate(app, stays, BOB)) == (other, TEXT)
    await move(app, [goes], HIDDEN, other)
    await call(app, "delete_channel", ANN, channel_id=other)
    assert (await locate(app, goes, CAT), await locate(app, goes, BOB)) == (HIDDEN, None)
    assert (await listed(app, TEXT, BOB))[1]["referenced_message"] is None
    # The notice still leads to the conversation once its first message is gone.
    await call(app, "delete_message", CAT, channel_id=HIDDEN, message_id=goes)
    assert (await locate(app, goes, CAT), await locate(app, goes, BOB)) == (HIDDEN, None)


async def test_a_moved_reply_does_not_quote_its_old_channel(app: AppHarness) -> None:
    secret = await say(app, CAT, "secret", HIDDEN)
    id = await say(app, CAT, "reply", HIDDEN, message_reference={"message_id": str(secret)})
    await move(app, [id], TEXT, HIDDEN)
    assert "secret" not in str(await listed(app, TEXT, BOB))
    assert (await locate(app, secret, CAT), await locate(app, secret, BOB)) == (HIDDEN, None)


async def test_undo_keeps_what_happened_since(app: AppHarness) -> None:
    other, third = await channel(app), await channel(app)
    ids = [await say(app, BOB, text) for text in ("edit", "delete", "move on")]
    moved = await move(app, ids, other)
    await call(app, "update_message", BOB, {"content": "new"}, channel_id=other, message_id=ids[0])
    await call(app, "delete_message", BOB, channel_id=other, message_id=ids[1])
    await react(app, ANN, other, ids[0])
    await move(app, ids[2:], third, other)
    await undo(app, moved)
    (back,) = await listed(app, TEXT)
    assert (back["content"], back["reactions"][0]["count"]) == ("new", 1)
    assert await contents(app, third) == ["move on"]


async def test_two_moves_are_undone_at_once(app: AppHarness) -> None:
    other, id = await channel(app), await say(app, BOB, "text")
    first = await move(app, [id], other)
    second = await move(app, [id], other, other, name="aside")
    assert len((await undo(app, first, second))["undone"]) == 2
    assert (await contents(app, TEXT), await contents(app, other)) == (["text"], [])
    assert await app.leader.metadata.thread_ids(GUILD) == []


async def test_a_new_post_belongs_to_its_asker(app: AppHarness) -> None:
    forum = await channel(app, type=15)
    ids = [await say(app, BOB, "question"), await say(app, ANN, "answer")]
    moved = await move(app, ids, forum, name="How?")
    await app.run_job(unread.step)
    post = await call(app, "get_channel", BOB, channel_id=ids[0])
    assert (post["name"], post["owner_id"], post["message_count"]) == ("How?", str(BOB), 1)
    assert (post["member_count"], post["last_message_id"]) == (3, str(ids[1]))
    await say(app, ANN, "later", ids[0])
    await undo(app, moved)
    assert (await contents(app, TEXT), await contents(app, ids[0])) == (
        ["question", "answer"],
        ["later"],
    )


async def test_merging_closes_the_duplicate_and_reopens_the_original(app: AppHarness) -> None:
    forum = await channel(app, type=15, questions=True)
    posts = [await thread(app, forum, BOB, message={"content": text}) for text in ("one", "two")]
    await say(app, CAT, "same here", posts[1])
    await call(app, "update_channel", ANN, {"archived": True}, channel_id=posts[0])

    async def states() -> list[tuple[bool, bool]]:
        threads = await app.leader.metadata.threads(GUILD, posts)
        return [(each.channel.archived, each.channel.locked) for each in threads]

    moved = await move(app, None, posts[0], posts[1], ANN)
    assert await contents(app, posts[0]) == ["one", "two", "same here"]
    assert await contents(app, posts[1]) == ["Moved 2 messages."]
    assert await states() == [(False, False), (True, True)]
    assert (await call(app, "get_channel", BOB, channel_id=posts[1]))["solved"]
    await undo(app, moved)
    assert await contents(app, posts[1]) == ["two", "same here"]
    assert await states() == [(False, False)] * 2
    assert "solved" not in await call(app, "get_channel", BOB, channel_id=posts[1])


@pytest.mark.parametrize("ending", ["author", "old address", "ban", "channel"])
async def test_forwards_follow_and_no_copy_outlives_a_deletion(
    app: AppHarness, ending: str
) -> None:
    source, other, third = [await channel(app) for _ in range(3)]
    upload = await uploaded_file(app, filename="zqfile0.txt")
    scene, body = Scene(app), {"content": "zqtext0"}
    id = await scene.make("create_message", BOB, body, channel_id=source, uploads=[upload])
    forward = await scene.forward(source, id, TEXT)
    await move(app, [id], other, source)
    await move(app, [forward], third)
    await scene.delete_channels(source)
    await remains(app)
    assert "zqtext0" in str(await listed(app, third))

    if ending == "ban":
        await scene.ban()
    elif ending == "channel":
        await scene.delete_channels(other)
    else:
        at = other if ending == "author" else TEXT
        await call(app, "delete_message", BOB, channel_id=at, message_id=id)
    left = await remains(app)
    assert "zqtext0" not in str(await listed(app, third))
    if ending in ("author", "old address"):
        assert left == {}
        rows = await app.leader.metadata._database.read(
            lambda sql: sql.all("SELECT channel_id FROM erased_messages")
        )
        assert {*rows} == {(source,), (other,)}


async def test_a_ban_finds_messages_in_an_archived_thread(app: AppHarness) -> None:
    id = await say(app, BOB, "spam")
    target = int((await move(app, [id], TEXT, name="aside"))["channel_id"])
    await call(app, "update_channel", ANN, {"archived": True}, channel_id=target)
    await Scene(app).ban()
    await remains(app)
    assert await contents(app, target) == []


async def test_a_message_expires_by_its_original_time(app: AppHarness) -> None:
    other = await channel(app)
    await set_rule(app, GUILD, message_days=10)
    id = await say(app, BOB, "old")
    await run_for(app, 8)
    await move(app, [id], other)
    await run_for(app, 1.5)
    assert await texts(app, other) == ["old"]
    await run_for(app, 1)
    assert await texts(app, other) == []


async def test_an_open_poll_ends_in_its_new_channel(app: AppHarness) -> None:
    other, id = await channel(app), await say(app, BOB, "", poll=question())
    await move(app, [id], other)
    rows = await app.leader.metadata._database.read(
        lambda sql: sql.all("SELECT channel_id FROM open_polls")
    )
    assert [*rows] == [(other,)]


async def test_changes_during_a_move_are_not_lost(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    other, ids = await channel(app), [await say(app, BOB, text) for text in ("old", "gone")]
    changes = [
        react(app, ANN, TEXT, ids[0]),
        call(app, "update_message", BOB, {"content": "new"}, channel_id=TEXT, message_id=ids[0]),
        call(app, "delete_message", BOB, channel_id=TEXT, message_id=ids[1]),
    ]
    build = transfer.Transfer._build_entries

    async def build_and_change(*args: Any) -> Any:
        built = await build(*args)
        if changes:
            await asyncio.create_task(changes.pop(0))
        return built

    monkeypatch.setattr(transfer.Transfer, "_build_entries", build_and_change)
    await move(app, ids, other)
    (moved,) = await listed(app, other)
    assert (moved["content"], moved["reactions"][0]["count"]) == ("new", 1)


class ChangeKillSwitch(KillSwitch):
    """Never dies inside a transaction of the log, as a real process can't."""

    def __init__(self, patch: pytest.MonkeyPatch) -> None:
        put, is_inside = MemoryLog.put, [False]
        super().__init__(patch)
        guarded = MemoryLog.put

        def put_whole(log: MemoryLog, entry: Any) -> None:
            (put if is_inside[0] else guarded)(log, entry)
            is_inside[0] = entry.has_next

        patch.setattr(MemoryLog, "put", put_whole)


@pytest.mark.slow
@pytest.mark.parametrize("is_undo", [False, True])
async def test_a_kill_at_any_step_loses_and_doubles_nothing(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, is_undo: bool
) -> None:
    monkeypatch.setattr(transfer, "BATCH_SIZE", 2)
    switch, forum, outcomes = ChangeKillSwitch(monkeypatch), await channel(app, type=15), set()
    for steps in count(1):
        app.clock.seconds += 60
        ids = await write_conversation(app)
        before = without_channel((await listed(app, TEXT))[-4:-1])
        moved = is_undo and await move(app, ids, forum, name="post")
        await settle(app)
        switch.left = steps
        with suppress(ApiError, StorageError):
            await (undo(app, moved) if moved else move(app, ids, forum, name="post"))
        was_killed, switch.left = switch.left < 0, inf
        places = [(channel_id, id) for channel_id in (TEXT, ids[0]) for id in ids]
        assert len(await app.log.fetch(places)) == len(ids), f"killed after {steps} steps"

        await restart(app)
        await app.run_job(crossposts.step)
        assert await app.leader.metadata.outbox_entries() == []
        is_moved = bool(await app.leader.metadata.existing_channels(ids[:1]))
        place = ids[0] if is_moved else TEXT
        found = [each for each in await listed(app, place) if int(each["id"]) in ids]
        assert without_channel(found) == before, f"killed after {steps} steps"
        notices = [each.get("moved", {}).get("message_id") for each in await listed(app, TEXT)]
        assert notices.count(str(ids[0])) == is_moved
        outcomes.add(is_moved)
        if not was_killed:
            break
    assert outcomes == {False, True}


@pytest.mark.parametrize("then", ["undo", "move"])
async def test_a_late_retry_does_not_override_a_later_decision(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, then: str
) -> None:
    other, third, id = await channel(app), await channel(app), await say(app, BOB, "text")

    async def fail(*args: Any) -> None:
        raise StorageError("killed")

    with monkeypatch.context() as patch:
        patch.setattr(transfer.Transfer, "run", fail)
        interrupted = await move(app, [id], other)
    assert await locate(app, id) == TEXT
    await (undo(app, interrupted) if then == "undo" else move(app, [id], third))
    await restart(app)
    expected = [["text"], [], []] if then == "undo" else [["Moved 1 message."], [], ["text"]]
    assert [await contents(app, each) for each in (TEXT, other, third)] == expected


async def test_a_retry_moves_once(app: AppHarness) -> None:
    body = {"channel_id": str(TEXT), "messages": [str(await say(app, BOB, "text"))], "name": "new"}
    params = {"channel_id": TEXT, "idempotency_key": "key"}
    first, second = [await call(app, "move_messages", CAT, body, **params) for _ in range(2)]
    assert first == second
    assert await contents(app, TEXT) == ["Moved 1 message."]
