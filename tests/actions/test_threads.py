"""Threads: starting, changing, archiving and deleting them, their members and their lists."""

import asyncio

import pytest

from hearth.actions.messages import in_threads
from hearth.actions.messages.consumers import unread
from hearth.actions.threads.archiving import archive_idle
from hearth.core import errors
from hearth.core.permissions import P
from tests.actions.house import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, House
from tests.actions.threads import (
    PRIVATE,
    change,
    let_cat_moderate,
    member_ids,
    put_away,
    say,
    start,
)


async def names(house: House, operation: str, who: int = ANN, **query: str) -> list[str]:
    found = await house.call(operation, who, query=query, channel_id=TEXT)
    return [each["name"] for each in found["threads"]]


async def test_a_thread_from_a_message_has_its_id_and_opens_with_it(house: House) -> None:
    source = await say(house, ANN, TEXT, "Tea?")
    house.told()
    at = {"channel_id": TEXT, "message_id": source}
    made = await house.call("create_thread_from_message", BOB, {"name": "Tea"}, **at)
    assert (made["id"], made["type"], made["owner_id"]) == (str(source), 11, str(BOB))
    assert made["member"]["user_id"] == str(BOB)
    assert house.told() == [
        *("THREAD_CREATE", "THREAD_MEMBERS_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"),
        *("MESSAGE_CREATE", "MESSAGE_UPDATE"),
    ]
    await house.refused(
        errors.THREAD_EXISTS, "create_thread_from_message", ANN, {"name": "x"}, **at
    )
    (starter,) = await house.call("list_messages", CAT, channel_id=source)
    assert (starter["type"], starter["referenced_message"]["content"]) == (21, "Tea?")
    await put_away(house, source)
    (shown,) = await house.call("list_messages", CAT, channel_id=TEXT)
    assert (shown["flags"], shown["thread"]["name"]) == (32, "Tea")
    await house.call("delete_channel", ANN, channel_id=source)
    assert house.told()[0] == "THREAD_DELETE"
    (shown,) = await house.call("list_messages", CAT, channel_id=TEXT)
    assert (shown["flags"], "thread" in shown) == (0, False)
    await house.refused(errors.UNKNOWN_CHANNEL, "get_channel", ANN, channel_id=source)


@pytest.mark.parametrize("blocks", [False, True])
async def test_the_author_of_the_starting_message_joins(house: House, blocks: bool) -> None:
    source = await say(house, ANN, TEXT, "Tea?")
    if blocks:
        await house.call("create_relationship", ANN, {"type": 2}, user_id=BOB)
    at = {"channel_id": TEXT, "message_id": source}
    await house.call("create_thread_from_message", BOB, {"name": "Tea"}, **at)
    assert {*await member_ids(house, source)} == ({BOB} if blocks else {ANN, BOB})


async def test_only_public_threads_are_announced_in_their_channel(house: House) -> None:
    made = await house.call("create_thread", BOB, {"name": "secret"}, channel_id=TEXT)
    assert (made["type"], made["thread_metadata"]["invitable"]) == (PRIVATE, True)
    public = await start(house)
    (notice,) = await house.call("list_messages", CAT, channel_id=TEXT)
    assert (notice["id"], notice["type"], notice["content"]) == (str(public), 18, "aside")
    assert notice["message_reference"] == {
        "type": 0,
        "channel_id": str(public),
        "guild_id": str(GUILD),
    }
    assert notice["thread"]["id"] == str(public)
    body = {"name": "x"}
    await house.refused(errors.WRONG_CHANNEL_TYPE, "create_thread", BOB, body, channel_id=public)
    await house.refused(
        errors.INVALID_FORM, "create_thread", BOB, body | {"type": 10}, channel_id=TEXT
    )
    await change(house, ANN, TEXT, type=5)
    assert (await house.call("create_thread", BOB, body, channel_id=TEXT))["type"] == 10


async def test_counters_leave_out_the_first_message_and_survive_archiving(house: House) -> None:
    source = await say(house, ANN, TEXT)
    at = {"channel_id": TEXT, "message_id": source}
    await house.call("create_thread_from_message", BOB, {"name": "Tea"}, **at)
    first, last = await say(house, BOB, source), await say(house, CAT, source)
    await put_away(house, source)
    await house.call("delete_message", BOB, channel_id=source, message_id=first)
    house.owner.counting.due = True
    shown = await house.call("get_channel", ANN, channel_id=source)
    counts = [shown[name] for name in ("message_count", "total_message_sent", "member_count")]
    assert (counts, shown["last_message_id"]) == ([1, 2, 3], str(last))


async def test_a_private_thread_is_for_its_members_and_moderators(house: House) -> None:
    thread = await start(house, kind=PRIVATE)
    for archived in (False, True):
        for name in ("get_channel", "list_messages", "join_thread", "list_thread_members"):
            await house.refused(errors.MISSING_ACCESS, name, CAT, channel_id=thread)
        assert await names(house, "thread_search", CAT) == []
        assert await names(house, "thread_search", BOB) == ["aside"]
        assert (await house.call("get_active_guild_threads", CAT, guild_id=GUILD))["threads"] == []
        if not archived:
            await put_away(house, thread)
    assert await names(house, "list_my_private_archived_threads", BOB) == ["aside"]
    assert await names(house, "list_my_private_archived_threads", CAT) == []
    assert await names(house, "list_public_archived_threads") == []
    await let_cat_moderate(house)
    assert await names(house, "list_private_archived_threads", CAT) == ["aside"]
    await say(house, CAT, thread)
    await house.call("leave_thread", BOB, channel_id=thread)
    house.told()
    await house.refused(errors.MISSING_ACCESS, "get_channel", BOB, channel_id=thread)


async def test_writing_joins_and_mentions_add_those_who_see_the_channel(house: House) -> None:
    thread = await start(house, ANN, channel_id=HIDDEN)
    await say(house, ANN, thread, f"<@{BOB}> <@{CAT}>")
    assert house.told() == ["THREAD_MEMBERS_UPDATE", "MESSAGE_CREATE"]
    assert await member_ids(house, thread) == [ANN, CAT]
    at = {"channel_id": thread, "user_id": BOB}
    await house.refused(errors.MISSING_ACCESS, "add_thread_member", ANN, **at)
    await house.refused(errors.UNKNOWN_MEMBER, "get_thread_member", ANN, **at)
    closed = await start(house, ANN, PRIVATE, invitable=False)
    await house.call("add_thread_member", ANN, channel_id=closed, user_id=BOB)
    await say(house, BOB, closed, f"<@{CAT}>")
    assert await member_ids(house, closed) == [ANN, BOB]
    house.told()
    for name, user_id in (("add_thread_member", CAT), ("delete_thread_member", ANN)):
        at = {"channel_id": closed, "user_id": user_id}
        await house.refused(errors.MISSING_PERMISSIONS, name, BOB, **at)


async def test_an_archived_thread_wakes_by_a_message_unless_it_is_locked(house: House) -> None:
    thread = await start(house)
    at = {"channel_id": thread, "message_id": await say(house, BOB, thread)}
    await put_away(house, thread)
    await house.refused(errors.THREAD_ARCHIVED, "update_message", BOB, {"content": "x"}, **at)
    await house.refused(
        errors.THREAD_ARCHIVED, "add_my_message_reaction", BOB, emoji_name="👍", **at
    )
    await house.refused(errors.THREAD_ARCHIVED, "create_pin", ANN, **at)
    await house.refused(errors.THREAD_ARCHIVED, "join_thread", CAT, channel_id=thread)
    await house.refused(
        errors.THREAD_ARCHIVED, "update_channel", ANN, {"name": "x"}, channel_id=thread
    )
    await asyncio.gather(say(house, CAT, thread), say(house, BOB, thread))
    assert house.told().count("THREAD_UPDATE") == 1
    assert (await house.snapshot()).threads[thread].members.keys() == {BOB, CAT}
    await change(house, ANN, thread, archived=True, locked=True)
    for name, body in (
        ("create_message", {"content": "x"}),
        ("update_channel", {"archived": False}),
    ):
        await house.refused(errors.THREAD_LOCKED, name, BOB, body, channel_id=thread)
    await say(house, ANN, thread)
    state = (await house.call("get_channel", BOB, channel_id=thread))["thread_metadata"]
    assert (state["archived"], state["locked"]) == (False, True)


async def test_the_owner_of_a_thread_changes_less_than_a_moderator(house: House) -> None:
    thread = await start(house)
    assert (await change(house, BOB, thread, name="Tea Time"))["name"] == "Tea Time"
    denied = errors.MISSING_PERMISSIONS
    for who, body in (
        (CAT, {"name": "x"}),
        (BOB, {"locked": True}),
        (BOB, {"rate_limit_per_user": 5}),
    ):
        await house.refused(denied, "update_channel", who, body, channel_id=thread)
    await house.refused(denied, "delete_channel", BOB, channel_id=thread)
    at = {"channel_id": thread, "overwrite_id": GUILD}
    wrong = errors.WRONG_CHANNEL_TYPE
    await house.refused(wrong, "set_channel_permission_overwrite", ANN, {"deny": "1"}, **at)
    await house.refused(wrong, "create_channel_invite", ANN, channel_id=thread)
    await change(house, BOB, thread, archived=True)
    assert not (await change(house, CAT, thread, archived=False))["thread_metadata"]["archived"]


async def test_slow_mode_limits_new_threads_and_messages_apart(house: House) -> None:
    await change(house, ANN, TEXT, rate_limit_per_user=60, default_thread_rate_limit_per_user=30)
    await say(house, BOB, TEXT)
    thread = await start(house)
    await house.refused(errors.SLOWMODE, "create_thread", BOB, {"name": "x"}, channel_id=TEXT)
    await say(house, BOB, thread)
    house.told()
    await house.refused(errors.SLOWMODE, "create_message", BOB, {"content": "x"}, channel_id=thread)


async def test_writing_needs_the_permission_for_threads_only(house: House) -> None:
    thread = await start(house)
    at = {"channel_id": TEXT, "overwrite_id": GUILD}
    await house.call("set_channel_permission_overwrite", ANN, {"deny": P.SEND_MESSAGES}, **at)
    await say(house, BOB, thread)
    body = {"deny": P.SEND_MESSAGES_IN_THREADS}
    await house.call("set_channel_permission_overwrite", ANN, body, **at)
    house.told()
    text = {"content": "x"}
    await house.refused(errors.MISSING_PERMISSIONS, "create_message", BOB, text, channel_id=thread)


async def test_idle_threads_are_archived_and_listed_in_pages(house: House) -> None:
    threads = [await start(house, name=name, auto_archive_duration=60) for name in "abcd"]
    house.clock.seconds += 1800
    await say(house, BOB, threads[3])
    house.clock.seconds += 1800
    house.told()
    await archive_idle(house.owner)
    await asyncio.sleep(0)
    assert house.told() == ["THREAD_UPDATE"] * 3
    assert list((await house.snapshot()).threads) == threads[3:]
    stored = await house.owner.directory.guild(GUILD)
    assert stored is not None
    assert (list(stored.threads), stored.archived) == (threads[3:], {})
    name = "list_public_archived_threads"
    page = await house.call(name, CAT, query={"limit": "2"}, channel_id=TEXT)
    assert ([each["name"] for each in page["threads"]], page["has_more"]) == (["c", "b"], True)
    before = page["threads"][-1]["thread_metadata"]["archive_timestamp"]
    assert await names(house, name, before=before) == ["a"]
    await house.refused(errors.INVALID_FORM, name, CAT, query={"before": "x"}, channel_id=TEXT)


async def test_a_thread_beyond_the_limit_archives_the_quietest(
    house: House, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(in_threads, "MOST_ACTIVE", 2)
    busy, quiet = await start(house), await start(house)
    await say(house, BOB, busy)
    await house.call("get_channel", BOB, channel_id=busy)
    new = await start(house)
    snapshot = await house.snapshot()
    assert (list(snapshot.threads), list(snapshot.archived)) == ([busy, new], [quiet])


async def test_search_by_name_ignores_case_and_accents(house: House) -> None:
    cafe = await start(house, name="Café Übel")
    await start(house, name="100% cafeteria")
    await start(house, name="Tea")
    await say(house, BOB, cafe)
    await put_away(house, cafe)
    assert await names(house, "thread_search", name="CAFE") == ["Café Übel", "100% cafeteria"]
    assert await names(house, "thread_search", name="ubel caf") == ["Café Übel"]
    query = {"archived": "false", "sort_by": "creation_time", "sort_order": "asc", "limit": "1"}
    found = await house.call("thread_search", BOB, query=query, channel_id=TEXT)
    assert (found["threads"][0]["name"], found["total_results"]) == ("100% cafeteria", 2)


async def test_members_who_leave_the_guild_leave_its_threads(house: House) -> None:
    active, archived = await start(house, kind=PRIVATE), await start(house, kind=PRIVATE)
    await put_away(house, archived)
    await house.call("delete_guild_member", ANN, guild_id=GUILD, user_id=BOB)
    assert house.told().count("THREAD_MEMBERS_UPDATE") == 1
    assert [await member_ids(house, each) for each in (active, archived)] == [[], []]
    assert await house.owner.directory.thread_memberships(BOB) == []


async def test_a_login_reads_no_markers_of_archived_threads(house: House) -> None:
    threads = [await start(house), await start(house)]
    for each in threads:
        await say(house, BOB, each)
    await put_away(house, threads[1])
    await unread.step(house.owner)
    found = await house.owner.directory.entering(BOB)
    assert [each.channel_id for each in found.personal.read_states] == [TEXT, threads[0]]


async def test_threads_disappear_with_their_channel(house: House) -> None:
    threads = [await start(house), await start(house)]
    await put_away(house, threads[1])
    await house.call("delete_channel", ANN, channel_id=TEXT)
    house.told()
    assert (await house.snapshot()).threads == {}
    for each in threads:
        await house.refused(errors.UNKNOWN_CHANNEL, "get_channel", ANN, channel_id=each)
    assert await house.owner.directory.check() == []
