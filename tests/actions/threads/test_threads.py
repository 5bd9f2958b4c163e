"""Threads: starting, changing, archiving and deleting them, their members and their lists."""

import asyncio

import pytest

from hearth.actions.messages import thread_activity
from hearth.actions.messages.consumers import unread
from hearth.actions.threads.auto_archive import archive_idle
from hearth.core import errors
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.threads import (
    PRIVATE,
    archive_and_evict,
    edit_thread,
    let_cat_moderate,
    member_ids,
    send_message,
    start_thread,
)


async def names(app: AppHarness, operation: str, who: int = ANN, **query: str) -> list[str]:
    found = await app.call(operation, who, query=query, channel_id=TEXT)
    return [thread["name"] for thread in found["threads"]]


async def test_a_thread_from_a_message_has_its_id_and_opens_with_it(app: AppHarness) -> None:
    source = await send_message(app, ANN, TEXT, "Tea?")
    app.take_events()
    at = {"channel_id": TEXT, "message_id": source}
    created = await app.call("create_thread_from_message", BOB, {"name": "Tea"}, **at)
    assert (created["id"], created["type"], created["owner_id"]) == (str(source), 11, str(BOB))
    assert created["member"]["user_id"] == str(BOB)
    assert app.take_events() == [
        *("THREAD_CREATE", "THREAD_MEMBERS_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"),
        *("MESSAGE_CREATE", "MESSAGE_UPDATE"),
    ]
    await app.expect_error(
        errors.THREAD_EXISTS, "create_thread_from_message", ANN, {"name": "x"}, **at
    )
    (starter,) = await app.call("list_messages", CAT, channel_id=source)
    assert (starter["type"], starter["referenced_message"]["content"]) == (21, "Tea?")
    await archive_and_evict(app, source)
    (shown,) = await app.call("list_messages", CAT, channel_id=TEXT)
    assert (shown["flags"], shown["thread"]["name"]) == (32, "Tea")
    await app.call("delete_channel", ANN, channel_id=source)
    assert app.take_events()[0] == "THREAD_DELETE"
    (shown,) = await app.call("list_messages", CAT, channel_id=TEXT)
    assert (shown["flags"], "thread" in shown) == (0, False)
    await app.expect_error(errors.UNKNOWN_CHANNEL, "get_channel", ANN, channel_id=source)


@pytest.mark.parametrize("blocks", [False, True])
async def test_the_author_of_the_starting_message_joins(app: AppHarness, blocks: bool) -> None:
    source = await send_message(app, ANN, TEXT, "Tea?")
    if blocks:
        await app.call("create_relationship", ANN, {"type": 2}, user_id=BOB)
    at = {"channel_id": TEXT, "message_id": source}
    await app.call("create_thread_from_message", BOB, {"name": "Tea"}, **at)
    assert {*await member_ids(app, source)} == ({BOB} if blocks else {ANN, BOB})


async def test_only_public_threads_are_announced_in_their_channel(app: AppHarness) -> None:
    created = await app.call("create_thread", BOB, {"name": "secret"}, channel_id=TEXT)
    assert (created["type"], created["thread_metadata"]["invitable"]) == (PRIVATE, True)
    public = await start_thread(app)
    (notice,) = await app.call("list_messages", CAT, channel_id=TEXT)
    assert (notice["id"], notice["type"], notice["content"]) == (str(public), 18, "aside")
    assert notice["message_reference"] == {
        "type": 0,
        "channel_id": str(public),
        "guild_id": str(GUILD),
    }
    assert notice["thread"]["id"] == str(public)
    body = {"name": "x"}
    await app.expect_error(errors.WRONG_CHANNEL_TYPE, "create_thread", BOB, body, channel_id=public)
    await app.expect_error(
        errors.INVALID_FORM, "create_thread", BOB, body | {"type": 10}, channel_id=TEXT
    )
    await edit_thread(app, ANN, TEXT, type=5)
    assert (await app.call("create_thread", BOB, body, channel_id=TEXT))["type"] == 10


async def test_counters_leave_out_the_first_message_and_survive_archiving(app: AppHarness) -> None:
    source = await send_message(app, ANN, TEXT)
    at = {"channel_id": TEXT, "message_id": source}
    await app.call("create_thread_from_message", BOB, {"name": "Tea"}, **at)
    first, last = await send_message(app, BOB, source), await send_message(app, CAT, source)
    await archive_and_evict(app, source)
    await app.call("delete_message", BOB, channel_id=source, message_id=first)
    app.leader.mentions.is_dirty = True
    result = await app.call("get_channel", ANN, channel_id=source)
    counts = [result[name] for name in ("message_count", "total_message_sent", "member_count")]
    assert (counts, result["last_message_id"]) == ([1, 2, 3], str(last))


@pytest.mark.parametrize("is_archived", [False, True])
async def test_the_unread_state_counts_the_newest_reply(app: AppHarness, is_archived: bool) -> None:
    thread = int((await app.call("create_thread", BOB, {"name": "Tea"}, channel_id=TEXT))["id"])
    reply = await send_message(app, BOB, thread)
    if is_archived:
        await archive_and_evict(app, thread)
    app.leader.mentions.is_dirty = True
    state = await app.call("get_unread_state", BOB, channel_id=thread)
    assert (state["message_count"], state["last_message_id"]) == (1, str(reply))


async def test_a_private_thread_is_for_its_members_and_moderators(app: AppHarness) -> None:
    thread = await start_thread(app, kind=PRIVATE)
    for archived in (False, True):
        for name in ("get_channel", "list_messages", "join_thread", "list_thread_members"):
            await app.expect_error(errors.MISSING_ACCESS, name, CAT, channel_id=thread)
        assert await names(app, "thread_search", CAT) == []
        assert await names(app, "thread_search", BOB) == ["aside"]
        assert (await app.call("get_active_guild_threads", CAT, guild_id=GUILD))["threads"] == []
        if not archived:
            await archive_and_evict(app, thread)
    assert await names(app, "list_my_private_archived_threads", BOB) == ["aside"]
    assert await names(app, "list_my_private_archived_threads", CAT) == []
    assert await names(app, "list_public_archived_threads") == []
    await let_cat_moderate(app)
    assert await names(app, "list_private_archived_threads", CAT) == ["aside"]
    await send_message(app, CAT, thread)
    await app.call("leave_thread", BOB, channel_id=thread)
    app.take_events()
    await app.expect_error(errors.MISSING_ACCESS, "get_channel", BOB, channel_id=thread)


async def test_writing_joins_and_mentions_add_those_who_see_the_channel(app: AppHarness) -> None:
    thread = await start_thread(app, ANN, channel_id=HIDDEN)
    await send_message(app, ANN, thread, f"<@{BOB}> <@{CAT}>")
    assert app.take_events() == ["THREAD_MEMBERS_UPDATE", "MESSAGE_CREATE"]
    assert await member_ids(app, thread) == [ANN, CAT]
    at = {"channel_id": thread, "user_id": BOB}
    await app.expect_error(errors.MISSING_ACCESS, "add_thread_member", ANN, **at)
    await app.expect_error(errors.UNKNOWN_MEMBER, "get_thread_member", ANN, **at)
    closed = await start_thread(app, ANN, PRIVATE, invitable=False)
    await app.call("add_thread_member", ANN, channel_id=closed, user_id=BOB)
    await send_message(app, BOB, closed, f"<@{CAT}>")
    assert await member_ids(app, closed) == [ANN, BOB]
    app.take_events()
    for name, user_id in (("add_thread_member", CAT), ("delete_thread_member", ANN)):
        at = {"channel_id": closed, "user_id": user_id}
        await app.expect_error(errors.MISSING_PERMISSIONS, name, BOB, **at)


async def test_an_archived_thread_wakes_by_a_message_unless_it_is_locked(app: AppHarness) -> None:
    thread = await start_thread(app)
    at = {"channel_id": thread, "message_id": await send_message(app, BOB, thread)}
    await archive_and_evict(app, thread)
    await app.expect_error(errors.THREAD_ARCHIVED, "update_message", BOB, {"content": "x"}, **at)
    await app.expect_error(
        errors.THREAD_ARCHIVED, "add_my_message_reaction", BOB, emoji_name="👍", **at
    )
    await app.expect_error(errors.THREAD_ARCHIVED, "create_pin", ANN, **at)
    await app.expect_error(errors.THREAD_ARCHIVED, "join_thread", CAT, channel_id=thread)
    await app.expect_error(
        errors.THREAD_ARCHIVED, "update_channel", ANN, {"name": "x"}, channel_id=thread
    )
    await asyncio.gather(send_message(app, CAT, thread), send_message(app, BOB, thread))
    assert app.take_events().count("THREAD_UPDATE") == 1
    assert (await app.snapshot()).threads[thread].members.keys() == {BOB, CAT}
    await edit_thread(app, ANN, thread, archived=True, locked=True)
    for name, body in (
        ("create_message", {"content": "x"}),
        ("update_channel", {"archived": False}),
    ):
        await app.expect_error(errors.THREAD_LOCKED, name, BOB, body, channel_id=thread)
    await send_message(app, ANN, thread)
    state = (await app.call("get_channel", BOB, channel_id=thread))["thread_metadata"]
    assert (state["archived"], state["locked"]) == (False, True)


async def test_the_owner_of_a_thread_changes_less_than_a_moderator(app: AppHarness) -> None:
    thread = await start_thread(app)
    assert (await edit_thread(app, BOB, thread, name="Tea Time"))["name"] == "Tea Time"
    denied = errors.MISSING_PERMISSIONS
    for who, body in (
        (CAT, {"name": "x"}),
        (BOB, {"locked": True}),
        (BOB, {"rate_limit_per_user": 5}),
    ):
        await app.expect_error(denied, "update_channel", who, body, channel_id=thread)
    await app.expect_error(denied, "delete_channel", BOB, channel_id=thread)
    at = {"channel_id": thread, "overwrite_id": GUILD}
    wrong = errors.WRONG_CHANNEL_TYPE
    await app.expect_error(wrong, "set_channel_permission_overwrite", ANN, {"deny": "1"}, **at)
    await app.expect_error(wrong, "create_channel_invite", ANN, channel_id=thread)
    await edit_thread(app, BOB, thread, archived=True)
    assert not (await edit_thread(app, CAT, thread, archived=False))["thread_metadata"]["archived"]


async def test_slow_mode_limits_new_threads_and_messages_apart(app: AppHarness) -> None:
    await edit_thread(app, ANN, TEXT, rate_limit_per_user=60, default_thread_rate_limit_per_user=30)
    await send_message(app, BOB, TEXT)
    thread = await start_thread(app)
    await app.expect_error(errors.SLOWMODE, "create_thread", BOB, {"name": "x"}, channel_id=TEXT)
    await send_message(app, BOB, thread)
    app.take_events()
    await app.expect_error(
        errors.SLOWMODE, "create_message", BOB, {"content": "x"}, channel_id=thread
    )


async def test_writing_needs_the_permission_for_threads_only(app: AppHarness) -> None:
    thread = await start_thread(app)
    at = {"channel_id": TEXT, "overwrite_id": GUILD}
    await app.call("set_channel_permission_overwrite", ANN, {"deny": P.SEND_MESSAGES}, **at)
    await send_message(app, BOB, thread)
    body = {"deny": P.SEND_MESSAGES_IN_THREADS}
    await app.call("set_channel_permission_overwrite", ANN, body, **at)
    app.take_events()
    text = {"content": "x"}
    await app.expect_error(
        errors.MISSING_PERMISSIONS, "create_message", BOB, text, channel_id=thread
    )


async def test_idle_threads_are_archived_and_listed_in_pages(app: AppHarness) -> None:
    threads = [await start_thread(app, name=name, auto_archive_duration=60) for name in "abcd"]
    app.clock.seconds += 1800
    await send_message(app, BOB, threads[3])
    app.clock.seconds += 1800
    app.take_events()
    await archive_idle(app.leader)
    await asyncio.sleep(0)
    assert app.take_events() == ["THREAD_UPDATE"] * 3
    assert list((await app.snapshot()).threads) == threads[3:]
    stored = await app.leader.metadata.guild(GUILD)
    assert stored is not None
    assert (list(stored.threads), stored.archived) == (threads[3:], {})
    name = "list_public_archived_threads"
    page = await app.call(name, CAT, query={"limit": "2"}, channel_id=TEXT)
    assert ([thread["name"] for thread in page["threads"]], page["has_more"]) == (["c", "b"], True)
    before = page["threads"][-1]["thread_metadata"]["archive_timestamp"]
    assert await names(app, name, before=before) == ["a"]
    await app.expect_error(errors.INVALID_FORM, name, CAT, query={"before": "x"}, channel_id=TEXT)


@pytest.mark.low_thresholds
async def test_pages_skip_no_thread_that_was_archived_in_another_batch(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hearth.actions.threads.auto_archive.BATCH_SIZE", 2)
    for together in "abc", "def":
        for name in together:
            await start_thread(app, name=name, auto_archive_duration=60)
        app.clock.seconds += 60
    app.clock.seconds += 3600
    await archive_idle(app.leader)
    listed, query, has_more = "", {"limit": "2"}, True
    while has_more:
        page = await app.call("list_public_archived_threads", CAT, query=query, channel_id=TEXT)
        listed += "".join(thread["name"] for thread in page["threads"])
        query["before"] = page["threads"][-1]["thread_metadata"]["archive_timestamp"]
        has_more = page["has_more"]
    assert listed == "fedcba"


async def test_a_thread_beyond_the_limit_archives_the_quietest(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(thread_activity, "MAX_ACTIVE_PER_GUILD", 2)
    busy, quiet = await start_thread(app), await start_thread(app)
    await send_message(app, BOB, busy)
    await app.call("get_channel", BOB, channel_id=busy)
    new = await start_thread(app)
    snapshot = await app.snapshot()
    assert (list(snapshot.threads), list(snapshot.archived)) == ([busy, new], [quiet])


async def test_search_by_name_ignores_case_and_accents(app: AppHarness) -> None:
    cafe = await start_thread(app, name="Café Übel")
    await start_thread(app, name="100% cafeteria")
    await start_thread(app, name="Tea")
    await send_message(app, BOB, cafe)
    await archive_and_evict(app, cafe)
    assert await names(app, "thread_search", name="CAFE") == ["Café Übel", "100% cafeteria"]
    assert await names(app, "thread_search", name="ubel caf") == ["Café Übel"]
    query = {"archived": "false", "sort_by": "creation_time", "sort_order": "asc", "limit": "1"}
    found = await app.call("thread_search", BOB, query=query, channel_id=TEXT)
    assert (found["threads"][0]["name"], found["total_results"]) == ("100% cafeteria", 2)
    await start_thread(app, name="C++ help")
    await start_thread(app, name="C# help")
    assert await names(app, "thread_search", name="c++") == ["C++ help"]


async def test_members_who_leave_the_guild_leave_its_threads(app: AppHarness) -> None:
    active, archived = await start_thread(app, kind=PRIVATE), await start_thread(app, kind=PRIVATE)
    await archive_and_evict(app, archived)
    await app.call("delete_guild_member", ANN, guild_id=GUILD, user_id=BOB)
    assert app.take_events().count("THREAD_MEMBERS_UPDATE") == 1
    assert [await member_ids(app, item) for item in (active, archived)] == [[], []]
    assert await app.leader.metadata.thread_memberships(BOB) == []


async def test_a_login_reads_no_markers_of_archived_threads(app: AppHarness) -> None:
    threads = [await start_thread(app), await start_thread(app)]
    for thread in threads:
        await send_message(app, BOB, thread)
    await archive_and_evict(app, threads[1])
    await app.run_job(unread.step)
    found = await app.leader.metadata.ready_data(BOB)
    assert [state.channel_id for state in found.personal.read_states] == [TEXT, threads[0]]


async def test_threads_disappear_with_their_channel(app: AppHarness) -> None:
    threads = [await start_thread(app), await start_thread(app)]
    await archive_and_evict(app, threads[1])
    await app.call("delete_channel", ANN, channel_id=TEXT)
    app.take_events()
    assert (await app.snapshot()).threads == {}
    for thread in threads:
        await app.expect_error(errors.UNKNOWN_CHANNEL, "get_channel", ANN, channel_id=thread)
    assert await app.leader.metadata.check() == []
