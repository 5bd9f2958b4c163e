"""Messages and threads from Discord that are late, refused or changed."""

from datetime import UTC, datetime
from unittest.mock import AsyncMock

import pytest

from hearth.actions.imports.bridge import conversion, copier, rules
from hearth.actions.imports.bridge.follower import DROPPED_TEXT
from hearth.core.errors import (
    ApiError,
)
from hearth.core.imports.bridge.models import ANNOUNCEMENT_ID, BridgeMember
from hearth.core.imports.bridge.ports import RemoteEvent
from hearth.core.imports.foreign import (
    ForeignEmoji,
    ForeignOverwrite,
    ForeignReaction,
    ForeignReference,
    ForeignUser,
)
from hearth.core.permissions import P
from hearth.core.ports.errors import StorageFullError
from tests.support.actions.fake_bridge import BOT, DENIED, DOWN, GONE
from tests.support.actions.fake_source import EVE, NEWS, OLD, ROLE, TALK, THREAD


async def test_a_late_copy_says_when_it_was_sent(it):
    elsewhere = ForeignReference(channel_id=NEWS, message_id=OLD + 99)
    link = f"https://discord.test/channels/{OLD}/{TALK}/{OLD + 99}"
    it.discord.write(link, message_reference=elsewhere)
    sent_s = int(it.clock.wall())
    it.clock.seconds += 7200
    await it.settle()
    assert await it.texts() == [f"{link}\n-# Sent <t:{sent_s}:f>"]


async def test_a_full_disk_delays_a_copy_and_finish_makes_up_for_a_bug(it, caplog):
    it.discord.write("delayed")
    it.runtime.log.full = True
    with pytest.raises(ApiError):
        await it.settle()
    it.runtime.log.full = False
    await it.settle()
    it.discord.write("bug")
    refusal = ForeignReaction(emoji=ForeignEmoji(name=copier.REFUSED_EMOJI))
    it.discord.write("refused by an earlier version", reactions=[refusal])
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(conversion, "convert_page", None)
        await it.settle()
    assert "failed to copy" in caplog.text
    caplog.clear()
    assert (await it.finish(), await it.texts()) == ({}, ["delayed", "bug"])


async def test_events_of_an_unknown_thread_hold_up_nothing(it):
    for fields in ({"changed_ids": [1]}, {"deleted_ids": [1]}, {"is_updated": True}):
        it.worker.notify(RemoteEvent(TALK, OLD + 99, **fields))
    it.discord.write("secret", it.discord.add_thread("Elsewhere", parent_id=NEWS).id)
    empty = it.discord.add_thread("Not started", owner_id=BOT)
    it.discord.write("", empty.id, author=ForeignUser(id=BOT))
    it.discord.write("a")
    await it.settle()
    assert (await it.texts(), await it.threads()) == (["a"], {})


async def test_a_thread_waits_for_the_message_that_it_starts_from(it):
    for _ in range(100):
        it.discord.write("", type=18)
    root = it.discord.write("root")
    it.discord.write("reply", it.discord.add_thread("Late", id=root.id).id)
    await it.settle()
    assert await it.mark((await it.threads())["Late"]) == "inbound"


async def test_threads_on_the_same_message_are_joined(it):
    [id] = await it.send("root")
    await it.call("create_thread_from_message", {"name": "Ours"}, channel_id=TALK, message_id=id)
    it.discord.write("reply", it.discord.add_thread("Theirs", id=it.discord.said[TALK][-1].id).id)
    await it.settle()
    assert (await it.threads(), await it.texts(id)) == ({"Ours": id}, ["reply"])


@pytest.mark.parametrize("page_size", [1, 100])
async def test_a_lock_from_hearth_stays(it, monkeypatch, page_size):
    monkeypatch.setattr(rules, "_AUDIT_PAGE_SIZE", page_size)
    await it.call("update_channel", {"archived": False, "locked": True}, channel_id=THREAD)
    it.discord.permissions &= ~P.ADD_REACTIONS
    it.discord.write("late", THREAD)
    await it.compare()
    assert (await it.call("get_channel", channel_id=THREAD))["thread_metadata"]["locked"]
    assert (await it.texts(THREAD), it.discord.refused) == (["word0"], [])


async def test_a_mute_holds_in_a_thread_for_somebody_who_has_left(it):
    await it.overwrite(OLD, P.SEND_MESSAGES_IN_THREADS)
    muted = it.discord.write("muted", THREAD)
    it.discord.members.clear()
    await it.settle()
    assert it.discord.refused == [muted.id]


async def test_a_ban_on_discord_takes_a_private_thread_away(it):
    thread = it.discord.add_thread("Private", type=12, member_ids=[EVE, BOT])
    it.discord.write("hi", thread.id)
    await it.settle()
    id = (await it.threads())["Private"]
    assert len(await it.runtime.metadata.list_former_members(id)) == 2
    thread.member_ids.remove(EVE)
    it.discord.members.clear()
    for user_id in (EVE, OLD + 99):
        ban = BridgeMember(id=user_id, is_banned=True)
        await rules.remember_member(it.worker.link, ban, is_ban=True)
    await it.compare()
    assert [row.author_id for row in await it.runtime.metadata.list_former_members(id)] == [BOT]


async def test_only_an_explicit_error_deletes_an_imported_thread(it):
    for error, texts in ((DENIED, ["word0"]), (GONE, [])):
        it.worker.notify(RemoteEvent(TALK, THREAD, has_gap=True))
        it.discord.before("read_page", error)
        await it.worker.read()
        assert await it.texts(THREAD) == texts


async def test_a_dropped_backlog_stays_out_even_of_a_later_import(it):
    edited = it.discord.write("a")
    await it.settle()
    it.discord.channel(TALK).nsfw = True
    await it.settle()
    edited.content = "secret"
    edited.edited_timestamp = datetime.fromtimestamp(it.clock.wall(), UTC).isoformat()
    it.discord.write("secret", THREAD)
    it.discord.write("secret", it.discord.add_thread("secret").id)
    it.worker.notify(RemoteEvent(TALK, THREAD, is_updated=True))
    await it.compare()
    it.discord.channel(TALK).nsfw = False
    await it.connect(drop_backlog=True)
    assert await it.finish() == {"bridge_dropped": 3}
    await it.job.save(state="done", token=None)
    assert (await it.move.whole())["done"]["messages"] == 0
    assert (await it.texts(), await it.texts(THREAD)) == ([DROPPED_TEXT], ["word0"])


async def test_a_message_during_the_last_check_still_arrives(it):
    async def write():
        it.discord.write("last")

    it.discord.community.channels[:] = [it.discord.channel(TALK)]  # It gets all the hooks.
    it.discord.before("read_on", write, None, GONE)
    it.discord.before("get_access", None, DOWN)
    assert (await it.finish(), await it.texts()) == ({}, ["last"])


async def test_a_notice_of_an_earlier_bridge_is_no_unknown_post(it):
    await it.runtime.write([], [await it.worker.link.find_pair(ANNOUNCEMENT_ID)])
    stream = await it.worker.link.find_stream(TALK)
    assert not await it.worker._reader.is_original(stream, it.discord.said[TALK][0])


async def test_a_gap_during_a_comparison_starts_it_again(it):
    async def miss_deletion():
        it.discord.said[TALK].pop()
        it.worker.notify(RemoteEvent(TALK, TALK, has_gap=True))

    it.discord.write("a")
    await it.settle()
    it.discord.before("read_page", None, None, miss_deletion)
    await it.compare()
    assert await it.texts() == []


async def test_a_deletion_during_another_is_not_forgotten(it):
    first, second = it.discord.write("a"), it.discord.write("b")
    await it.settle()
    it.runtime.log.subscribe(lambda *_: it.discord.remove(second.id))
    it.discord.remove(first.id)
    await it.settle()
    assert await it.texts() == []


async def test_a_full_disk_stops_the_finish_before_it_loses_a_pin(it):
    it.discord.write("a", pinned=True)
    await it.settle()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(type(it.runtime), "append", AsyncMock(side_effect=StorageFullError("full")))
        with pytest.raises(StorageFullError):
            await it.finish()
    await it.finish()
    assert len(await it.runtime.log.pins(TALK)) == 1


async def test_a_role_that_the_cache_lacks_causes_no_pause(it):
    async def refresh():
        it.discord.channel(TALK).permission_overwrites = []

    stale = ForeignOverwrite(id=ROLE, type=0, deny=P.VIEW_CHANNEL)
    it.discord.channel(TALK).permission_overwrites = [stale]
    it.discord.before("get_access", None, refresh)
    await it.settle()
    assert await it.status("state") == ["live"]


async def test_finish_brings_an_empty_thread_without_an_owner(it):
    it.discord.add_thread("Empty", owner_id=None)
    await it.finish()
    assert "Empty" in await it.threads()


async def test_a_refusal_that_is_repeated_is_recorded_once(it):
    await it.overwrite(OLD, P.SEND_MESSAGES)
    link, muted = it.worker.link, it.discord.write("muted")
    await it.settle()
    await it.worker._reader.copy(await link.fetch_access(), await link.find_stream(TALK), muted)
    assert [pair.removed for pair in await link.list_pairs(muted.id)] == [True]


async def test_a_thread_that_is_closed_to_the_bot_is_read_later(it):
    it.discord.write("late", THREAD)
    it.discord.before("read_page", DENIED)
    await it.worker.read()
    assert await it.texts(THREAD) == ["word0"]
    await it.settle()
    assert await it.texts(THREAD) == ["word0", "late"]


async def test_a_message_that_the_converter_leaves_out_is_refused(it):
    message, link = it.discord.write("unknown", type=999), it.worker.link
    await it.worker._reader.copy(await link.fetch_access(), await link.find_stream(TALK), message)
    assert (await link.find_pair(message.id, remote=True)).removed


async def test_a_private_thread_can_vanish_while_its_members_are_compared(it, monkeypatch):
    async def get_member(user_id):
        del (await it.worker.link.load_snapshot()).threads[local.id]
        await it.runtime.write([], [local])
        return BridgeMember(id=user_id)

    thread = it.discord.add_thread("Private", type=12, member_ids=[EVE, BOT])
    it.discord.write("hi", thread.id)
    await it.settle()
    local = await it.worker.link.load_channel((await it.threads())["Private"])
    thread.member_ids.remove(EVE)
    monkeypatch.setattr(it.discord, "get_member", get_member)
    await it.compare()
    assert (await it.threads(), await it.status("state")) == ({}, ["live"])
