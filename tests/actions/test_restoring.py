"""Deleted channels, roles and messages: hidden, restorable, and erased when their time is over."""

import asyncio
import base64
from collections.abc import AsyncIterator
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.messages.collection import GRACE_S, collect_blobs
from hearth.actions.messages.consumers import attachments, search, unread
from hearth.actions.moderation.expiry import erase_expired, finish_restores
from hearth.core import errors
from hearth.core.errors import Refused
from hearth.core.models.users import Application, User
from hearth.core.operations import OPERATIONS, OPERATOR
from hearth.core.permissions import P
from hearth.core.ports.message_log import Entry, Kind
from hearth.store.memory import MemoryLog
from hearth.world.gate import call
from hearth.world.upkeep import check, purge_orphans
from tests.actions.house import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, House
from tests.actions.test_attachments import sent
from tests.actions.test_departures import operate
from tests.actions.test_forums import make_forum
from tests.actions.undoing import (
    HERE,
    MODERATING,
    WEEK_S,
    expire,
    history,
    listed,
    mods_may,
    outlooks,
    role,
    say,
    settled,
    state,
    undo,
)

PIXEL = base64.b64encode(
    b"GIF89a\x01\x00\x01\x00\x80\x00\x00\x00\x00\x00\xff\xff\xff"
    b",\x00\x00\x00\x00\x01\x00\x01\x00\x00\x02\x02D\x01\x00;"
).decode()


@pytest.fixture
async def alone() -> AsyncIterator[House]:
    made = await House.build(1)
    yield made
    await made.close()


async def rich_message(house: House) -> tuple[int, int]:
    """Let bob post a pinned message with a file, a mention and reactions; return both IDs."""
    id = await say(house, BOB, f"treasure <@{ANN}>", uploads=[await sent(house)])
    at = {"channel_id": TEXT, "message_id": id}
    for who, emoji in ((ANN, "🔥"), (CAT, "👍"), (BOB, "🔥")):
        await house.call("add_my_message_reaction", who, emoji_name=emoji, **at)
    await house.call("create_pin", ANN, **at)
    return id, int((await house.call("get_message", ANN, **at))["attachments"][0]["id"])


async def traces(house: House, file_id: int) -> tuple[int, int, bool]:
    """Let all jobs run; count search results and ann's mentions, and look for the file."""
    world = house.owner
    await settled(house)
    await purge_orphans(world)
    await search.catch_up(world)
    for consumer in (attachments, unread):
        while await consumer.step(world):
            pass
    await search.tidy(world)
    house.clock.seconds += GRACE_S + 1
    await erase_expired(world)
    await collect_blobs(world)
    assert await check(world) == []
    found = await house.call("guild_search", ANN, query={"content": "treasure"}, **HERE)
    mentions = await house.call("list_recent_mentions", ANN)
    return found["total_results"], len(mentions), await world.directory.file(file_id) is not None


async def blobs(house: House) -> int:
    return len(await house.owner.directory.held_blobs(b"", 10))


def unsigned(messages: list[Any]) -> list[Any]:
    """Return messages with the names of their files in place of addresses, which expire."""
    return [{**m, "attachments": [each["filename"] for each in m["attachments"]]} for m in messages]


@pytest.mark.parametrize("way", ["single", "bulk", "ban", "hour", "channel"])
async def test_a_deleted_message_is_hidden_and_comes_back_whole(house: House, way: str) -> None:
    await mods_may(house, MODERATING | P.MANAGE_CHANNELS)
    id, file_id = await rich_message(house)
    before = unsigned(await history(house))
    name, body, at = {
        "single": ("delete_message", None, {"channel_id": TEXT, "message_id": id}),
        "bulk": (
            "bulk_delete_messages",
            {"messages": [str(id), str(id + 1)]},
            {"channel_id": TEXT},
        ),
        "ban": ("ban_user_from_guild", {"delete_message_days": 1}, {"user_id": BOB, **HERE}),
        "hour": ("delete_recent_messages", {"user_id": str(BOB)}, HERE),
        "channel": ("delete_channel", None, {"channel_id": TEXT}),
    }[way]
    await house.call(name, CAT, body, **at)
    assert await traces(house, file_id) == (0, 0, False)
    (action,) = await listed(house, deleted="true")
    assert "treasure" not in str(action)
    house.told()
    await undo(house, action_ids=[action["id"]])
    assert "MESSAGE_CREATE" not in house.told()
    assert unsigned(await history(house)) == before
    assert await traces(house, file_id) == (1, 1, True)
    assert await listed(house, deleted="true") == []


async def test_a_channel_comes_back_with_all_that_belongs_to_it(house: House) -> None:
    await house.call("create_webhook", ANN, {"name": "ci"}, channel_id=TEXT)
    code = (await house.call("create_channel_invite", ANN, channel_id=TEXT))["code"]
    threads: list[int] = []
    for name in ("active", "archived"):
        thread = await house.call("create_thread", BOB, {"name": name, "type": 12}, channel_id=TEXT)
        threads.append(int(thread["id"]))
        await say(house, BOB, name, threads[-1])
    await house.call("update_channel", ANN, {"archived": True}, channel_id=threads[1])
    before = await state(house)
    await house.call("delete_channel", CAT, channel_id=TEXT)
    hidden = await state(house)
    assert (list(hidden["channels"]), hidden["threads"], hidden["webhooks"]) == ([HIDDEN], {}, {})
    house.told()
    for id in (TEXT, *threads):
        await house.refused(errors.UNKNOWN_CHANNEL, "list_messages", ANN, channel_id=id)
    await house.refused(errors.UNKNOWN_INVITE, "accept_invite", BOB, code=code)
    await undo(house)
    assert await state(house) == before
    assert [(await history(house, id))[0]["content"] for id in threads] == ["active", "archived"]
    await house.call("accept_invite", BOB, code=code)


@pytest.mark.parametrize("archived", [False, True])
async def test_a_private_thread_is_restored_by_those_who_moderate_it(
    house: House, archived: bool
) -> None:
    await mods_may(house, P.VIEW_AUDIT_LOG | P.MANAGE_MESSAGES)
    thread = await house.call("create_thread", BOB, {"name": "psst", "type": 12}, channel_id=TEXT)
    id = int(thread["id"])
    await say(house, BOB, "kept", id)
    await house.call(
        "delete_message", ANN, channel_id=id, message_id=await say(house, BOB, "x", id)
    )
    await house.call("update_channel", ANN, {"archived": archived}, channel_id=id)
    before = await state(house)
    await house.call("delete_channel", ANN, channel_id=id)
    assert (await state(house))["threads"] == {}
    house.told()
    await house.refused(errors.UNKNOWN_CHANNEL, "get_channel", ANN, channel_id=id)
    listing = await house.call("list_private_archived_threads", ANN, channel_id=TEXT)
    assert listing["threads"] == []
    assert await listed(house, CAT, deleted="true") == []
    await undo(house, action_ids=[each["id"] for each in await listed(house, deleted="true")])
    assert await state(house) == before
    assert [each["content"] for each in await history(house, id)] == ["x", "kept"]


async def test_pictures_of_roles_and_members_come_back(alone: House) -> None:
    house, picture = alone, f"data:image/gif;base64,{PIXEL}"
    await mods_may(house, MODERATING | P.MANAGE_ROLES)
    vip = await role(house, "vip", BOB)
    await house.call("update_guild_role", ANN, {"icon": picture}, role_id=vip, **HERE)
    await house.call("update_my_guild_member", BOB, {"avatar": picture}, **HERE)
    paths = f"role-icons/{vip}", f"guilds/{GUILD}/users/{BOB}/avatars"
    before = [await house.owner.directory.asset(path) for path in paths]
    await house.call("update_guild_role", CAT, {"icon": None}, role_id=vip, **HERE)
    await house.call("delete_guild_role", CAT, role_id=vip, **HERE)
    await house.call("delete_guild_member", CAT, user_id=BOB, **HERE)
    await traces(house, 0)
    assert [await house.owner.directory.asset(path) for path in paths] == [None, None]
    await undo(house, seconds=WEEK_S)
    assert [await house.owner.directory.asset(path) for path in paths] == before
    assert await check(house.owner) == []


async def test_the_job_erases_everything_when_the_time_is_over(house: House) -> None:
    id, file_id = await rich_message(house)
    await house.call("delete_message", CAT, channel_id=TEXT, message_id=id)
    thread = await house.call("create_thread", ANN, {"name": "t", "type": 11}, channel_id=HIDDEN)
    await say(house, ANN, "in a thread", int(thread["id"]))
    await house.call("delete_channel", CAT, channel_id=HIDDEN)
    ids = [each["id"] for each in await listed(house)]
    house.clock.seconds += WEEK_S - GRACE_S - 60
    await traces(house, file_id)
    assert (len(await listed(house)), await blobs(house)) == (2, 1)
    house.clock.seconds += 120
    house.told()
    body = {"action_ids": ids}
    await house.refused(errors.UNKNOWN_ACTION, "undo_moderator_actions", ANN, body, **HERE)
    await erase_expired(house.owner)
    await settled(house)
    directory = house.owner.directory
    assert (await directory.kept_copies(id), await blobs(house)) == ([], 0)
    assert (await directory.home_of(HIDDEN), await house.owner.log.channels()) == (None, [TEXT])


async def test_a_forum_returns_whole_and_leaves_no_file_or_word_in_the_end(alone: House) -> None:
    house, world = alone, alone.owner
    forum = int((await make_forum(house))["id"])
    body = {"name": "post", "message": {"content": "treasure"}}
    post = int((await house.call("create_thread", BOB, body, channel_id=forum))["id"])
    await say(house, BOB, "treasure", post, uploads=[await sent(house)])
    before = await state(house), unsigned(await history(house, post)), await traces(house, 0)
    for id in (post, forum):
        await house.call("delete_channel", ANN, channel_id=id)
    await undo(house, action_ids=[each["id"] for each in await listed(house, deleted="true")])
    after = await state(house), unsigned(await history(house, post)), await traces(house, 0)
    assert world.search is not None
    assert (after, await blobs(house), await world.search.channels()) == (before, 1, [post])
    await house.call("delete_channel", ANN, channel_id=forum)
    await expire(house)
    await traces(house, 0)
    assert (await blobs(house), await world.search.channels()) == (0, [])
    assert await world.log.channels() == []


async def test_only_the_owner_erases_before_the_time(house: House) -> None:
    await mods_may(house, P.ADMINISTRATOR)
    await say(house, BOB, "hello")
    await house.call("delete_channel", CAT, channel_id=TEXT)
    at = {"action_id": int((await listed(house))[0]["id"]), **HERE}
    house.told()
    await house.refused(errors.MISSING_PERMISSIONS, "erase_moderator_action", CAT, **at)
    await house.call("erase_moderator_action", ANN, **at)
    await settled(house)
    assert (await listed(house), house.owner.log.count()) == ([], 0)


async def test_authors_and_the_operator_erase_at_once(house: House) -> None:
    directory = house.owner.directory
    own, kept, unlawful = [await say(house, BOB, "x", uploads=[await sent(house)]) for _ in "123"]
    cats = await say(house, CAT, "mine")
    await house.call("delete_message", BOB, channel_id=TEXT, message_id=own)
    body = {"messages": [str(kept), str(unlawful), str(cats)]}
    await house.call("bulk_delete_messages", CAT, body, channel_id=TEXT)
    assert (await listed(house))[0]["effects"][0]["count"] == 2
    house.told()
    at = {"channel_id": TEXT, "message_id": kept}
    for who, copies in ((CAT, 1), (BOB, 0)):
        await house.refused(errors.UNKNOWN_MESSAGE, "delete_message", who, **at)
        assert len(await directory.kept_copies(kept)) == copies
    await call(house.entry, OPERATIONS["delete_message"], OPERATOR, at | {"message_id": unlawful})
    assert (await listed(house), await blobs(house)) == ([], 0)


async def test_a_deleted_account_leaves_nothing_that_is_kept(house: House) -> None:
    await mods_may(house, MODERATING | P.MANAGE_CHANNELS)
    room = int((await house.call("create_guild_channel", ANN, {"name": "room"}, **HERE))["id"])
    await say(house, BOB, "in the room", room)
    id = await say(house, BOB, "x", uploads=[await sent(house)])
    await house.call("delete_message", CAT, channel_id=TEXT, message_id=id)
    await house.call("delete_channel", CAT, channel_id=room)
    await house.call("delete_guild_member", CAT, user_id=BOB, **HERE)
    await operate(house, "delete_user", "bob")
    assert (await house.owner.directory.kept_copies(id), await blobs(house)) == ([], 0)
    await operate(house, "delete_user", str(BOB), purge=True)
    assert outlooks(await listed(house)) == [("removed", "gone"), ("channel_deleted", "ready")]
    await undo(house)
    assert (await history(house, room), BOB in (await state(house))["members"]) == ([], False)


async def test_the_last_hour_is_deleted_where_the_caller_moderates(house: House) -> None:
    await say(house, ANN, "old")
    house.clock.seconds += 3601
    thread = int(
        (await house.call("create_thread", ANN, {"name": "t", "type": 11}, channel_id=TEXT))["id"]
    )
    for channel_id in (TEXT, HIDDEN, thread):
        await say(house, ANN, "new", channel_id)
    await say(house, BOB, "other")
    deny = {"deny": str(P.MANAGE_MESSAGES), "type": 1}
    await house.call(
        "set_channel_permission_overwrite", ANN, deny, channel_id=HIDDEN, overwrite_id=CAT
    )
    house.told()
    body = {"user_id": str(ANN)}
    await house.refused(errors.MISSING_PERMISSIONS, "delete_recent_messages", BOB, body, **HERE)
    await house.call("delete_recent_messages", CAT, body, **HERE)
    left = [[m["content"] for m in await history(house, id)] for id in (TEXT, HIDDEN, thread)]
    assert left == [["other", "old"], ["new"], []]
    entries = await house.owner.directory.audit_entries(GUILD, 10, action_type=72)
    assert [each.target_id for each in entries] == [ANN, ANN]


@pytest.mark.parametrize("turns", [0, 1, 3])
async def test_an_edit_during_the_deletion_is_what_comes_back(alone: House, turns: int) -> None:
    at = {"channel_id": TEXT, "message_id": await say(alone, BOB, "my address")}
    deleting = asyncio.create_task(alone.call("delete_message", CAT, **at))
    for _ in range(turns):
        await asyncio.sleep(0)
    text = "my address"
    try:
        text = (await alone.call("update_message", BOB, {"content": "nothing"}, **at))["content"]
    except Refused:
        assert turns
    await deleting
    await undo(alone)
    assert [each["content"] for each in await history(alone)] == [text]


async def test_a_restore_that_was_interrupted_is_finished(alone: House) -> None:
    """A full disk stops it before the log, as a crash would. One message is back already."""
    log, ids = alone.owner.log, [await say(alone, BOB, text) for text in ("one", "two")]
    assert isinstance(log, MemoryLog)
    before, record = await history(alone), log.get(TEXT, ids[0])
    await alone.call("delete_recent_messages", CAT, {"user_id": str(BOB)}, **HERE)
    log.full = True
    with pytest.raises(Refused):
        await undo(alone)
    log.full = False
    await alone.owner.post(await alone.owner.home(GUILD), Entry(Kind.RESTORE, TEXT, ids[0], record))
    await finish_restores(alone.owner)
    assert await history(alone) == before
    assert await alone.owner.directory.unfinished_restores() == []


async def test_a_kicked_bot_takes_its_hidden_webhooks_along(alone: House) -> None:
    house, directory = alone, alone.owner.directory
    application = Application(id=3001, bot_id=3002, owner_id=ANN, name="Helper")
    await house.owner.save([User(id=3002, username="helper", bot=True), application])
    await house.call("create_webhook", ANN, {"name": "hook"}, channel_id=TEXT)
    (webhook,) = (await house.snapshot()).webhooks.values()
    bot_id, member = application.bot_id, (await house.snapshot()).members[BOB]
    home = await house.owner.home(GUILD)
    async with home.busy.turn:
        save = [replace(webhook, application_id=application.id), replace(member, user_id=bot_id)]
        await house.owner.commit(home, save, [], [])
    await house.call("delete_channel", CAT, channel_id=TEXT)
    assert len(await directory.hidden_webhooks(GUILD)) == 1
    await house.call("delete_guild_member", ANN, user_id=bot_id, **HERE)
    await undo(house)
    await undo(house, user_id=str(ANN))
    after = await state(house)
    assert (after["webhooks"], bot_id in after["members"]) == ({}, False)
