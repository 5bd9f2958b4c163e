"""Deleted channels, roles and messages: hidden, restorable, and erased when their time is over."""

import asyncio
import base64
from collections.abc import AsyncIterator
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.messages.consumers import attachments, search, unread
from hearth.actions.messages.files.garbage_collection import BLOB_GRACE_S, collect_blobs
from hearth.actions.moderation.undo.expiry import erase_expired, finish_restores
from hearth.core import errors
from hearth.core.errors import ApiError
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.operations import OPERATIONS, OPERATOR
from hearth.core.permissions import P
from hearth.core.users.models import Application, User
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.maintenance import check_stores, purge_orphans
from tests.support.actions.account_deletion import operate
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.forums import make_forum
from tests.support.actions.undo import (
    GUILD_PARAMS,
    MOD_PERMISSIONS,
    WEEK_S,
    capture_state,
    create_role,
    expire,
    history,
    list_undoable,
    outlooks,
    send_message,
    set_mod_permissions,
    undo,
    wait_for_deletions,
)
from tests.support.memory_log import MemoryLog

PIXEL = base64.b64encode(
    b"GIF89a\x01\x00\x01\x00\x80\x00\x00\x00\x00\x00\xff\xff\xff"
    b",\x00\x00\x00\x00\x01\x00\x01\x00\x00\x02\x02D\x01\x00;"
).decode()


@pytest.fixture
async def solo_app() -> AsyncIterator[AppHarness]:
    env = await AppHarness.build(1)
    yield env
    await env.close()


async def rich_message(app: AppHarness) -> tuple[int, int]:
    """Let bob post a pinned message with a file, a mention and reactions; return both IDs."""
    id = await send_message(app, BOB, f"treasure <@{ANN}>", uploads=[await uploaded_file(app)])
    at = {"channel_id": TEXT, "message_id": id}
    for who, emoji in ((ANN, "🔥"), (CAT, "👍"), (BOB, "🔥")):
        await app.call("add_my_message_reaction", who, emoji_name=emoji, **at)
    await app.call("create_pin", ANN, **at)
    return id, int((await app.call("get_message", ANN, **at))["attachments"][0]["id"])


async def traces(app: AppHarness, file_id: int) -> tuple[int, int, bool]:
    """Let all jobs run; count search results and ann's mentions, and look for the file."""
    runtime = app.leader
    await wait_for_deletions(app)
    await purge_orphans(runtime)
    await search.catch_up(runtime)
    for consumer in (attachments, unread):
        while await consumer.step(runtime):
            pass
    await search.prune_deleted_channels(runtime)
    app.clock.seconds += BLOB_GRACE_S + 1
    await erase_expired(runtime)
    await app.run_job(collect_blobs)
    assert await check_stores(runtime) == []
    found = await app.call("guild_search", ANN, query={"content": "treasure"}, **GUILD_PARAMS)
    mentions = await app.call("list_recent_mentions", ANN)
    return found["total_results"], len(mentions), await runtime.metadata.file(file_id) is not None


async def blobs(app: AppHarness) -> int:
    return len(await app.leader.metadata.referenced_blobs(b"", 10))


def unsigned(messages: list[Any]) -> list[Any]:
    """Return messages with the names of their files in place of addresses, which expire."""
    return [
        {**m, "attachments": [attachment["filename"] for attachment in m["attachments"]]}
        for m in messages
    ]


@pytest.mark.parametrize("way", ["single", "bulk", "ban", "hour", "channel"])
async def test_a_deleted_message_is_hidden_and_comes_back_whole(app: AppHarness, way: str) -> None:
    await set_mod_permissions(app, MOD_PERMISSIONS | P.MANAGE_CHANNELS)
    id, file_id = await rich_message(app)
    before = unsigned(await history(app))
    name, body, at = {
        "single": ("delete_message", None, {"channel_id": TEXT, "message_id": id}),
        "bulk": (
            "bulk_delete_messages",
            {"messages": [str(id), str(id + 1)]},
            {"channel_id": TEXT},
        ),
        "ban": (
            "ban_user_from_guild",
            {"delete_message_days": 1},
            {"user_id": BOB, **GUILD_PARAMS},
        ),
        "hour": ("delete_recent_messages", {"user_id": str(BOB)}, GUILD_PARAMS),
        "channel": ("delete_channel", None, {"channel_id": TEXT}),
    }[way]
    await app.call(name, CAT, body, **at)
    assert await traces(app, file_id) == (0, 0, False)
    (action,) = await list_undoable(app, deleted="true")
    assert "treasure" not in str(action)
    app.take_events()
    await undo(app, action_ids=[action["id"]])
    assert "MESSAGE_CREATE" not in app.take_events()
    assert unsigned(await history(app)) == before
    assert await traces(app, file_id) == (1, 1, True)
    assert await list_undoable(app, deleted="true") == []


async def test_a_channel_comes_back_with_all_that_belongs_to_it(app: AppHarness) -> None:
    await app.call("create_webhook", ANN, {"name": "ci"}, channel_id=TEXT)
    code = (await app.call("create_channel_invite", ANN, channel_id=TEXT))["code"]
    threads: list[int] = []
    for name in ("active", "archived"):
        thread = await app.call("create_thread", BOB, {"name": name, "type": 12}, channel_id=TEXT)
        threads.append(int(thread["id"]))
        await send_message(app, BOB, name, threads[-1])
    await app.call("update_channel", ANN, {"archived": True}, channel_id=threads[1])
    before = await capture_state(app)
    await app.call("delete_channel", CAT, channel_id=TEXT)
    hidden = await capture_state(app)
    assert (list(hidden["channels"]), hidden["threads"], hidden["webhooks"]) == ([HIDDEN], {}, {})
    app.take_events()
    for id in (TEXT, *threads):
        await app.expect_error(errors.UNKNOWN_CHANNEL, "list_messages", ANN, channel_id=id)
    await app.expect_error(errors.UNKNOWN_INVITE, "accept_invite", BOB, code=code)
    await undo(app)
    assert await capture_state(app) == before
    assert [(await history(app, id))[0]["content"] for id in threads] == ["active", "archived"]
    await app.call("accept_invite", BOB, code=code)


@pytest.mark.parametrize("archived", [False, True])
async def test_a_private_thread_is_restored_by_those_who_moderate_it(
    app: AppHarness, archived: bool
) -> None:
    await set_mod_permissions(app, P.VIEW_AUDIT_LOG | P.MANAGE_MESSAGES)
    thread = await app.call("create_thread", BOB, {"name": "psst", "type": 12}, channel_id=TEXT)
    id = int(thread["id"])
    await send_message(app, BOB, "kept", id)
    await app.call(
        "delete_message", ANN, channel_id=id, message_id=await send_message(app, BOB, "x", id)
    )
    await app.call("update_channel", ANN, {"archived": archived}, channel_id=id)
    before = await capture_state(app)
    await app.call("delete_channel", ANN, channel_id=id)
    assert (await capture_state(app))["threads"] == {}
    app.take_events()
    await app.expect_error(errors.UNKNOWN_CHANNEL, "get_channel", ANN, channel_id=id)
    listing = await app.call("list_private_archived_threads", ANN, channel_id=TEXT)
    assert listing["threads"] == []
    assert await list_undoable(app, CAT, deleted="true") == []
    await undo(app, action_ids=[item["id"] for item in await list_undoable(app, deleted="true")])
    assert await capture_state(app) == before
    assert [item["content"] for item in await history(app, id)] == ["x", "kept"]


async def test_images_of_roles_and_members_come_back(solo_app: AppHarness) -> None:
    app, image = solo_app, f"data:image/gif;base64,{PIXEL}"
    await set_mod_permissions(app, MOD_PERMISSIONS | P.MANAGE_ROLES)
    vip = await create_role(app, "vip", BOB)
    await app.call("update_guild_role", ANN, {"icon": image}, role_id=vip, **GUILD_PARAMS)
    await app.call("update_my_guild_member", BOB, {"avatar": image}, **GUILD_PARAMS)
    paths = f"role-icons/{vip}", f"guilds/{GUILD}/users/{BOB}/avatars"
    before = [await app.leader.metadata.asset(path) for path in paths]
    await app.call("update_guild_role", CAT, {"icon": None}, role_id=vip, **GUILD_PARAMS)
    await app.call("delete_guild_role", CAT, role_id=vip, **GUILD_PARAMS)
    await app.call("delete_guild_member", CAT, user_id=BOB, **GUILD_PARAMS)
    await traces(app, 0)
    assert [await app.leader.metadata.asset(path) for path in paths] == [None, None]
    await undo(app, seconds=WEEK_S)
    assert [await app.leader.metadata.asset(path) for path in paths] == before
    assert await check_stores(app.leader) == []


async def test_the_job_erases_everything_when_the_time_is_over(app: AppHarness) -> None:
    id, file_id = await rich_message(app)
    await app.call("delete_message", CAT, channel_id=TEXT, message_id=id)
    thread = await app.call("create_thread", ANN, {"name": "t", "type": 11}, channel_id=HIDDEN)
    await send_message(app, ANN, "in a thread", int(thread["id"]))
    await app.call("delete_channel", CAT, channel_id=HIDDEN)
    ids = [action["id"] for action in await list_undoable(app)]
    app.clock.seconds += WEEK_S - BLOB_GRACE_S - 60
    await traces(app, file_id)
    assert (len(await list_undoable(app)), await blobs(app)) == (2, 1)
    app.clock.seconds += 120
    app.take_events()
    body = {"action_ids": ids}
    await app.expect_error(
        errors.UNKNOWN_ACTION, "undo_moderator_actions", ANN, body, **GUILD_PARAMS
    )
    await erase_expired(app.leader)
    await wait_for_deletions(app)
    store = app.leader.metadata
    assert (await store.list_retained_copies(id), await blobs(app)) == ([], 0)
    assert (await store.aggregate_id_of(HIDDEN), await app.log.channels()) == (
        None,
        [TEXT],
    )


async def test_a_forum_returns_whole_and_leaves_no_file_or_word_in_the_end(
    solo_app: AppHarness,
) -> None:
    app, runtime = solo_app, solo_app.leader
    forum = int((await make_forum(app))["id"])
    body = {"name": "post", "message": {"content": "treasure"}}
    post = int((await app.call("create_thread", BOB, body, channel_id=forum))["id"])
    await send_message(app, BOB, "treasure", post, uploads=[await uploaded_file(app)])
    before = await capture_state(app), unsigned(await history(app, post)), await traces(app, 0)
    for id in (post, forum):
        await app.call("delete_channel", ANN, channel_id=id)
    await undo(
        app, action_ids=[action["id"] for action in await list_undoable(app, deleted="true")]
    )
    after = await capture_state(app), unsigned(await history(app, post)), await traces(app, 0)
    (index,) = runtime.search.indexes()
    assert (after, await blobs(app), await index.channels()) == (before, 1, [post])
    await app.call("delete_channel", ANN, channel_id=forum)
    await expire(app)
    await traces(app, 0)
    assert (await blobs(app), await index.channels()) == (0, [])
    assert await runtime.log.channels() == []


async def test_only_the_owner_erases_before_the_time(app: AppHarness) -> None:
    await set_mod_permissions(app, P.ADMINISTRATOR)
    await send_message(app, BOB, "hello")
    await app.call("delete_channel", CAT, channel_id=TEXT)
    at = {"action_id": int((await list_undoable(app))[0]["id"]), **GUILD_PARAMS}
    app.take_events()
    await app.expect_error(errors.MISSING_PERMISSIONS, "erase_moderator_action", CAT, **at)
    await app.call("erase_moderator_action", ANN, **at)
    await wait_for_deletions(app)
    assert (await list_undoable(app), app.log.count()) == ([], 0)


async def test_authors_and_the_operator_erase_at_once(app: AppHarness) -> None:
    store = app.leader.metadata
    own, kept, unlawful = [
        await send_message(app, BOB, "x", uploads=[await uploaded_file(app)]) for _ in "123"
    ]
    cats = await send_message(app, CAT, "mine")
    await app.call("delete_message", BOB, channel_id=TEXT, message_id=own)
    body = {"messages": [str(kept), str(unlawful), str(cats)]}
    await app.call("bulk_delete_messages", CAT, body, channel_id=TEXT)
    assert (await list_undoable(app))[0]["effects"][0]["count"] == 2
    app.take_events()
    at = {"channel_id": TEXT, "message_id": kept}
    for who, copies in ((CAT, 1), (BOB, 0)):
        await app.expect_error(errors.UNKNOWN_MESSAGE, "delete_message", who, **at)
        assert len(await store.list_retained_copies(kept)) == copies
    await dispatch_operation(
        app.entry, OPERATIONS["delete_message"], OPERATOR, at | {"message_id": unlawful}
    )
    assert (await list_undoable(app), await blobs(app)) == ([], 0)


async def test_a_deleted_account_leaves_nothing_that_is_kept(app: AppHarness) -> None:
    await set_mod_permissions(app, MOD_PERMISSIONS | P.MANAGE_CHANNELS)
    room = int(
        (await app.call("create_guild_channel", ANN, {"name": "room"}, **GUILD_PARAMS))["id"]
    )
    await send_message(app, BOB, "in the room", room)
    id = await send_message(app, BOB, "x", uploads=[await uploaded_file(app)])
    await app.call("delete_message", CAT, channel_id=TEXT, message_id=id)
    await app.call("delete_channel", CAT, channel_id=room)
    await app.call("delete_guild_member", CAT, user_id=BOB, **GUILD_PARAMS)
    await operate(app, "delete_user", "bob")
    assert (await app.leader.metadata.list_retained_copies(id), await blobs(app)) == ([], 0)
    await operate(app, "delete_user", str(BOB), purge=True)
    assert outlooks(await list_undoable(app)) == [("removed", "gone"), ("channel_deleted", "ready")]
    await undo(app)
    assert (await history(app, room), BOB in (await capture_state(app))["members"]) == ([], False)


async def test_the_last_hour_is_deleted_where_the_caller_moderates(app: AppHarness) -> None:
    await send_message(app, ANN, "old")
    app.clock.seconds += 3601
    thread = int(
        (await app.call("create_thread", ANN, {"name": "t", "type": 11}, channel_id=TEXT))["id"]
    )
    for channel_id in (TEXT, HIDDEN, thread):
        await send_message(app, ANN, "new", channel_id)
    await send_message(app, BOB, "other")
    deny = {"deny": str(P.MANAGE_MESSAGES), "type": 1}
    await app.call(
        "set_channel_permission_overwrite", ANN, deny, channel_id=HIDDEN, overwrite_id=CAT
    )
    app.take_events()
    body = {"user_id": str(ANN)}
    await app.expect_error(
        errors.MISSING_PERMISSIONS, "delete_recent_messages", BOB, body, **GUILD_PARAMS
    )
    await app.call("delete_recent_messages", CAT, body, **GUILD_PARAMS)
    left = [[m["content"] for m in await history(app, id)] for id in (TEXT, HIDDEN, thread)]
    assert left == [["other", "old"], ["new"], []]
    entries = await app.leader.metadata.audit_entries(GUILD, 10, action_type=72)
    assert [entry.target_id for entry in entries] == [ANN, ANN]


@pytest.mark.parametrize("turns", [0, 1, 3])
async def test_an_edit_during_the_deletion_is_what_comes_back(
    solo_app: AppHarness, turns: int
) -> None:
    at = {"channel_id": TEXT, "message_id": await send_message(solo_app, BOB, "my address")}
    deleting = asyncio.create_task(solo_app.call("delete_message", CAT, **at))
    for _ in range(turns):
        await asyncio.sleep(0)
    text = "my address"
    try:
        text = (await solo_app.call("update_message", BOB, {"content": "nothing"}, **at))["content"]
    except ApiError:
        assert turns
    await deleting
    await undo(solo_app)
    assert [message["content"] for message in await history(solo_app)] == [text]


async def test_a_restore_that_was_interrupted_is_finished(solo_app: AppHarness) -> None:
    """A full disk stops it before the log, as a crash would. One message is back already."""
    log, ids = (
        solo_app.leader.log,
        [await send_message(solo_app, BOB, text) for text in ("one", "two")],
    )
    assert isinstance(log, MemoryLog)
    before, record = await history(solo_app), log.get(TEXT, ids[0])
    await solo_app.call("delete_recent_messages", CAT, {"user_id": str(BOB)}, **GUILD_PARAMS)
    log.full = True
    with pytest.raises(ApiError):
        await undo(solo_app)
    log.full = False
    await solo_app.leader.append(
        await solo_app.leader.load_aggregate(GUILD),
        LogEntry(EntryKind.RESTORE, TEXT, ids[0], record),
    )
    await finish_restores(solo_app.leader)
    assert await history(solo_app) == before
    assert await solo_app.leader.metadata.list_unfinished_restores() == []


async def test_a_kicked_bot_takes_its_hidden_webhooks_along(solo_app: AppHarness) -> None:
    app, directory = solo_app, solo_app.leader.metadata
    application = Application(id=3001, bot_id=3002, owner_id=ANN, name="Helper")
    await app.leader.save([User(id=3002, username="helper", bot=True), application])
    await app.call("create_webhook", ANN, {"name": "hook"}, channel_id=TEXT)
    (webhook,) = (await app.snapshot()).webhooks.values()
    bot_id, member = application.bot_id, (await app.snapshot()).members[BOB]
    aggregate = await app.leader.load_aggregate(GUILD)
    async with aggregate.call_state.lock:
        save = [replace(webhook, application_id=application.id), replace(member, user_id=bot_id)]
        await app.leader.commit(aggregate, save=save)
    await app.call("delete_channel", CAT, channel_id=TEXT)
    assert len(await directory.list_hidden_webhooks(GUILD)) == 1
    await app.call("delete_guild_member", ANN, user_id=bot_id, **GUILD_PARAMS)
    await undo(app)
    await undo(app, user_id=str(ANN))
    after = await capture_state(app)
    assert (after["webhooks"], bot_id in after["members"]) == ({}, False)
