"""A deleted channel, a lost message and copied data destroy nothing on either side."""

import asyncio
import inspect
from contextlib import suppress
from functools import partial
from math import inf
from types import SimpleNamespace

import pytest

from hearth.actions.imports import ledger
from hearth.actions.imports.bridge import service
from hearth.actions.imports.bridge.link import BlockedError
from hearth.actions.moderation.retention.exemptions import import_deadlines
from hearth.core.imports.bridge.models import ANNOUNCEMENT_ID, BridgedChannel
from hearth.core.imports.foreign import (
    ForeignThreadState,
)
from hearth.core.imports.ports import ImportSourceError
from hearth.core.messages.log import PURGE_MARKER
from tests.support.actions.app import BOB
from tests.support.actions.fake_bridge import DOWN
from tests.support.actions.fake_source import NEWS, OLD, TALK, THREAD
from tests.support.actions.ownership import delete_for_good


def find_await():
    """Return the innermost line of the bridge that is running, apart from its shared helpers."""
    frame = inspect.currentframe()
    while frame := frame.f_back:
        name = frame.f_globals["__name__"]
        if name.startswith("hearth.actions.imports.bridge") and not name.endswith(".link"):
            return name, frame.f_lineno
    return None


async def test_a_channel_that_is_deleted_at_any_await_loses_nothing(it, monkeypatch):
    discord, aggregate = it.discord, await it.runtime.load_aggregate(OLD)
    seen = {None}
    restoring = asyncio.Lock()

    async def delete_first(method, *args, **more):
        can_delete = TALK in aggregate.snapshot.channels and not aggregate.call_state.lock.locked()
        if can_delete and not restoring.locked() and (line := find_await()) not in seen:
            seen.add(line)
            await it.call("delete_channel", channel_id=TALK)
        return await method(*args, **more)

    async def settle():
        await it.compare()
        while TALK not in aggregate.snapshot.channels:
            await it.settle()
            async with restoring:  # The bridge's tasks still run, and must not delete it again yet.
                await it.undo()
                assert await it.status("state", "reason") == ["paused", "channel_deleted"]
                await it.pick()
            await it.settle()

    it.use_up_budget()
    edited, deleted, _ = await it.send("a", "b", "c")
    for name in ("load_aggregate", "write"):
        monkeypatch.setattr(it.runtime, name, partial(delete_first, getattr(it.runtime, name)))
    await it.edit(edited, "a2")
    await it.start_thread("Ours")
    first, second = discord.write("in1"), discord.write("in2")
    thread = discord.add_thread("Theirs")
    discord.write("reply", thread.id)
    await settle()
    await it.edit(deleted, None)
    first.content, first.edited_timestamp = "in3", "2027-02-01T00:00:00+00:00"
    discord.remove(second.id)
    thread.name, thread.thread_metadata = "Renamed", ForeignThreadState(locked=True)
    await settle()

    assert len(seen) > 30
    assert await it.texts() == ["a2", "c", "in3"]
    assert await it.texts((await it.threads())["Renamed"]) == ["reply"]
    assert discord.texts() == [combined("a2", "c"), "in3"]
    assert (discord.texts(discord.side[-1].id), discord.refused) == (["Ours"], [])


async def test_a_deleted_channel_sends_its_last_removals_and_can_finish(it):
    it.use_up_budget()
    spam, _ = await it.send("spam", "stays")
    await it.edit(spam, None)
    await it.say("unsent")
    await it.call("delete_channel", channel_id=TALK)
    assert await it.finish() == {}
    await service.close_bridge(it.runtime, it.job.run)
    assert (it.discord.texts(), it.discord.has_webhook) == ([combined("stays")], False)


def combined(*texts):
    return "\n".join(f"**bob (bob)**\n> {text}" for text in texts)


def lose(it, id):
    del it.runtime.log.data.channels[TALK].messages[id]
    it.runtime.log.data.ids[TALK].remove(id)


@pytest.mark.parametrize("is_queued", [False, True])
async def test_a_lost_message_keeps_its_copy(it, is_queued):
    [id] = await it.send("last copy")
    await it.edit(id, "edited")
    if is_queued:
        it.discord.before("edit_post", DOWN)
        await it.fail(DOWN)
    lose(it, id)
    await it.settle()
    assert it.discord.texts() == ["last copy"]


async def test_a_message_that_is_lost_after_an_undo_keeps_its_copy(it, monkeypatch):
    it.use_up_budget()
    deleted, lost = await it.send("a", "b")
    await it.edit(deleted, None)
    await it.call("delete_message", channel_id=TALK, message_id=lost)
    await it.undo()
    lose(it, lost)
    monkeypatch.setattr(it.runtime.log, "is_lost", lambda *key: key == (TALK, lost))
    await it.settle()
    assert it.discord.texts() == [combined("b")]


async def test_a_lost_message_stays_in_a_combined_post(it):
    it.use_up_budget()
    deleted, lost, edited, purged, long = await it.send("a", "**b**\n\n> c", "d", "e", "f")
    lose(it, lost)
    await it.edit(deleted, None)
    await it.edit(purged, None)
    await it.edit(edited, "changed")
    it.discord.before("response", DOWN)
    await it.settle()
    await it.edit(long, "x" * 2000)
    await it.settle()
    kept = "**b**\n> \n> > c"
    assert it.discord.texts() == [combined(kept, "changed")]
    await it.edit(edited, None)
    await it.settle()
    assert it.discord.texts() == [combined(kept)]


@pytest.mark.parametrize("first", ["edit_post", "response"])
@pytest.mark.parametrize("second", ["none", "edit_post", "response"])
async def test_deletions_beside_a_lost_message_survive_failed_requests(it, first, second):
    it.use_up_budget()
    left, lost, right, _ = await it.send("a", "b", "c", "d")
    lose(it, lost)
    for id, request in ((left, first), (right, second)):
        it.discord.before(request, DOWN)
        await it.edit(id, None)
        await it.worker.write()
    await it.settle()
    assert (it.discord.texts(), await it.status("undeleted")) == ([combined("b", "d")], [0])


def move_data(it, is_copy=False):
    it.clock.seconds += 1
    it.runtime.stamps.location = SimpleNamespace(moved_at=it.clock.wall(), is_copy=lambda: is_copy)


@pytest.mark.parametrize("is_copy", [False, True])
async def test_data_in_a_new_place_changes_nothing_until_the_owner_resumes(it, is_copy):
    thread = await it.start_thread("Title")
    deleted, edited = await it.send("a", "b")
    await it.edit(deleted, None)
    await it.edit(edited, "changed")
    await it.call("delete_channel", channel_id=thread)
    await it.say("queued")
    move_data(it, is_copy)
    for text in ("c", "d"):
        await it.restart()
        await it.say(text)
        await it.settle()
    assert await it.status("state", "reason") == ["paused", "moved"]
    assert (it.discord.texts(), it.discord.side[-1].name) == (["a", "b"], "Title")
    await it.pick()
    await it.settle()
    await it.restart()
    assert await it.status("state") == ["live"]
    assert it.discord.texts() == (["b"] if is_copy else ["changed", "queued", "c", "d"])
    assert it.discord.side[-1].name == "side"


@pytest.mark.parametrize("cause", ["twin", "original", "disconnect", "audience"])
async def test_the_queue_of_moved_data_does_not_leak_or_repeat(it, cause):
    await it.call("update_channel", {"nsfw": True}, channel_id=TALK)
    it.discord.channel(TALK).nsfw = True
    await it.settle()
    id = await it.say("queued")
    move_data(it)
    await it.restart()
    await it.settle()
    if cause == "twin":
        it.discord.write_as_webhook("twin")
    elif cause == "original":
        it.runtime.stamps.location.is_copy = lambda: True
    elif cause == "disconnect":
        await it.pick(False)
    else:
        await it.call("update_channel", {"nsfw": False}, channel_id=TALK)
        it.discord.channel(TALK).nsfw = False
    for _ in range(2):
        await it.pick()
        await it.settle()
    assert (await it.status("state"), await it.mark(id)) == (["live"], "paused")
    assert "queued" not in it.discord.texts()


async def test_a_snapshot_that_a_stamp_reveals_deletes_nothing_and_finish_says_so(it):
    async def is_current():
        return False

    [id] = await it.send("kept")
    await it.edit(id, None)
    await it.edit(await it.say("unsent"), None)
    it.runtime.stamps.bucket = SimpleNamespace(is_current=is_current)
    with pytest.raises(ImportSourceError, match="bridge_waiting"):
        await it.finish()
    await it.pick(False)
    assert await it.finish() == {"bridge_undeleted": 1}
    assert it.discord.texts() == ["kept"]


@pytest.mark.parametrize("call", ["get_access", "get_cached_guild"])
async def test_data_that_proves_outdated_during_an_edit_changes_nothing(it, call):
    [id] = await it.send("a")
    await it.edit(id, "b")
    it.discord.before(call, it.worker.link.pause_as_outdated)
    with suppress(BlockedError):
        await it.settle()
    await it.connect()
    assert it.discord.texts() == ["a"]


async def test_a_deletion_during_a_pause_spares_a_neighbor_whose_edit_waits(it):
    it.use_up_budget()
    edited, deleted = await it.send("a", "b")
    await it.edit(edited, "changed")
    it.discord.channel(TALK).nsfw = True
    await it.edit(deleted, None)
    await it.settle()
    assert it.discord.texts() == [combined("a")]
    it.discord.channel(TALK).nsfw = False
    await it.connect()
    assert it.discord.texts() == [combined("changed")]


@pytest.mark.parametrize("state", ["following", "paused", "stopped"])
async def test_retention_waits_however_old_the_data_of_a_bridge_is(it, state):
    await it.job.save(state=state, fetched_at_ms=1)
    assert OLD in await import_deadlines(it.runtime)


@pytest.mark.parametrize("kind", ["copy", "original", "imported"])
async def test_a_deletion_on_discord_reaches_a_lost_message_only_if_it_is_a_copy(it, kind):
    log, stream_id = it.runtime.log, THREAD if kind == "imported" else TALK
    if kind == "copy":
        it.discord.write("a")
    elif kind == "original":
        await it.say("a")
    await it.settle()
    await it.pick(False)
    lost, get = (stream_id, log.last_id(stream_id)), log._get
    with pytest.MonkeyPatch.context() as patch:  # Its end stands for the repair.
        patch.setattr(log, "_get", lambda *key: None if key == lost else get(*key))
        patch.setattr(log, "is_lost", lambda *key: key == lost)
        it.discord.remove(await it.worker.link.find_counterpart(*lost), stream_id)
        await it.settle()
    assert bool(await log.fetch([lost])) == (kind != "copy")


async def test_data_in_a_new_place_keeps_the_webhook_when_its_import_ends(it):
    move_data(it)
    await service.close_bridge(it.runtime, it.job.run)
    assert it.discord.has_webhook


@pytest.mark.parametrize("kind", ["message", "thread"])
async def test_a_snapshot_sends_no_deletion_that_was_undone_later(it, kind):
    async def delete():
        if kind == "message":
            await it.call("delete_message", channel_id=TALK, message_id=id)
        else:
            await it.call("delete_channel", channel_id=thread)
        await it.queue_changes()

    thread = await it.start_thread("Title")
    [id] = await it.send("kept")
    await delete()
    it.discord.before("rename_thread", DOWN)
    await it.worker._clean_up()
    await it.undo()
    while await it.worker.write() < inf:
        pass
    # The snapshot has the deletion, but nothing that came after it.
    await it.runtime.write([], await it.worker.link.list_pairs(it.discord.said[TALK][-1].id))
    await it.runtime.write([], [ledger.build_page(TALK, [it.discord.said[TALK][-1].id])])
    await delete()
    await it.restart()
    await it.settle()
    assert await it.status("reason", "undeleted") == ["unknown_posts", 1]
    await it.undo()
    await it.connect()
    assert (it.discord.texts(), it.discord.texts(it.discord.side[-1].id)) == (["kept"], ["Title"])


async def test_a_second_bridge_deletes_no_copy_that_the_first_has_left(it):
    thread = await it.start_thread("Title")
    await it.settle()
    await it.finish()
    await it.call("delete_channel", channel_id=thread)
    it.discord.remove_webhook()
    row = BridgedChannel(id=TALK, guild_id=OLD, import_id=it.job.run.id)
    await it.runtime.write([row])
    await it.restart()
    await it.settle()
    await it.compare()
    copy = it.discord.side[-1]
    assert await it.status("state") == ["live"]
    assert (copy.name, it.discord.texts(copy.id)) == ("Title", ["Title"])


async def test_the_bot_deletes_no_post_that_has_the_last_copy_of_a_lost_message(it):
    it.use_up_budget()
    deleted, lost = await it.send("a", "b")
    lose(it, lost)
    it.discord.remove_webhook()
    await it.edit(deleted, None)
    await it.settle()
    assert (it.discord.texts(), await it.status("undeleted")) == ([combined("a", "b")], [1])
    await service.close_bridge(it.runtime, it.job.run)


async def test_a_snapshot_overwrites_no_newer_edit(it):
    [id] = await it.send("a")
    snapshot = await it.worker.link.find_pair(id)
    await it.edit(id, "newer")
    it.discord.before("response", DOWN)
    await it.fail(DOWN)
    await it.settle()
    await it.runtime.write([snapshot])
    await it.edit(id, "older")
    await it.fail(BlockedError("unknown_posts"))
    await it.settle()
    await it.connect()
    assert it.discord.texts() == ["newer"]
    await it.call("set_bridge_consent", {"enabled": True}, BOB)
    await it.edit(id, "newest")
    await it.settle()
    assert it.discord.texts() == ["newest"]


@pytest.mark.parametrize("state", ["paused", "off"])
async def test_a_post_of_a_twin_stops_removals_and_keeps_the_webhook(it, state):
    [id] = await it.send("kept")
    await it.call("set_channel_bridge", {"enabled": True}, channel_id=NEWS)
    await it.pick(state != "off")
    it.discord.write_as_webhook("twin")
    await it.settle()
    assert await it.status("state", "reason") == [state, "unknown_posts"]
    await it.call("set_channel_bridge", {"enabled": False}, channel_id=NEWS)
    await it.edit(id, None)
    await it.pick(False)
    await it.finish()
    assert (it.discord.texts(), it.discord.has_webhook) == (["kept", "twin"], True)
    assert await it.texts() == []


async def test_finish_lists_a_copy_that_was_lost(it, monkeypatch):
    it.discord.write("a")
    await it.settle()
    lose(it, id := it.runtime.log.last_id(TALK))
    monkeypatch.setattr(it.runtime.log, "is_lost", lambda *key: key == (TALK, id))
    assert await it.finish() == {"bridge_incomplete": 1}


async def test_a_deletion_needs_a_resume_even_if_it_is_undone_at_once(it):
    await it.call("delete_channel", channel_id=TALK)
    await it.undo()
    await it.settle()
    assert await it.status("state") == ["paused"]


async def test_a_deleted_guild_ends_a_step_and_keeps_its_copies(it):
    await it.send("stays")
    it.discord.before("get_access", partial(delete_for_good, it.app.entry, OLD))
    await it.fail(ImportSourceError("community_deleted"))
    assert it.discord.texts() == ["stays"]


async def test_nothing_is_deleted_until_discord_has_answered_the_check(it, monkeypatch):
    monkeypatch.setattr(service, "MIN_RETRY_DELAY_S", 0)
    [id] = await it.send("kept")
    await it.edit(id, None)
    it.discord.write_as_webhook("twin")
    it.discord.before("get_access", DOWN)
    it.worker.is_checked.clear()
    await asyncio.gather(it.worker.write(), service._keep_checking([it.worker]))
    assert it.discord.texts() == ["kept", "twin"]


async def test_a_missed_deletion_reaches_a_lost_copy(it):
    it.discord.write("a")
    await it.settle()
    log = it.runtime.log
    lost, get = (TALK, log.last_id(TALK)), log._get
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(log, "_get", lambda *key: None if key == lost else get(*key))
        patch.setattr(log, "is_lost", lambda *key: key == lost)
        it.discord.said[TALK].pop()
        await it.compare()
    assert not await log.fetch([lost])


async def test_a_thread_that_is_being_purged_does_not_count_as_lost(it):
    id = await it.start_thread("Title")
    await it.settle()
    await it.runtime.write([], [await it.worker.link.load_channel(id)])
    await it.runtime.metadata.set_cursors({f"{PURGE_MARKER}{id}": 0})
    assert not await it.worker.link.is_lost_thread(id)


async def test_a_bridge_ends_although_damage_took_its_announcement_and_origin(it):
    announcement = await it.worker.link.find_pair(ANNOUNCEMENT_ID)
    await it.runtime.write([], [announcement])
    await it.restart()
    assert await it.status("state") == ["live"]
    await it.runtime.write([], [await it.runtime.metadata.get_import_origin(OLD)])
    await service.close_bridge(it.runtime, it.job.run)
    assert (await it.status("state"), it.discord.has_webhook) == (["finished"], False)


async def test_a_thread_whose_row_is_lost_keeps_its_copy(it):
    id = await it.start_thread("Title")
    await it.settle()
    copy = it.discord.side[-1]
    await it.runtime.write([], [await it.worker.link.load_channel(id)])
    await it.runtime.metadata.delete_markers(PURGE_MARKER, [id])
    del (await it.worker.link.load_snapshot()).threads[id]
    assert await it.finish() == {"bridge_incomplete": 1}
    assert (it.discord.side[-1].name, it.discord.texts(copy.id)) == ("Title", ["Title"])


@pytest.mark.parametrize("resumes_at_once", [False, True])
async def test_an_edit_that_a_copy_drops_gets_a_note_and_can_be_repeated(it, resumes_at_once):
    it.use_up_budget()
    edited, deleted = await it.send("a", "b")
    await it.edit(edited, "changed")
    it.discord.before("edit_post", DOWN)
    await it.fail(DOWN)
    move_data(it, is_copy=True)
    await it.restart()
    if not resumes_at_once:
        await it.settle()
    await it.pick()
    await it.edit(deleted, None)
    await it.settle()
    assert (await it.mark(edited), it.discord.texts()) == ("edit_dropped", [combined("a")])
    await it.call("set_bridge_consent", {"enabled": True}, BOB)
    await it.edit(edited, "again")
    await it.settle()
    assert (await it.mark(edited), it.discord.texts()) == ("outbound", [combined("again")])


async def test_a_stale_edit_of_a_deleted_message_does_not_hold_up_its_removal(it):
    [id] = await it.send("a")
    await it.edit(id, "b")
    await it.queue_changes()
    await it.worker.link.pause_as_outdated()
    await it.edit(id, None)
    await it.connect()
    assert (it.discord.texts(), await it.status("queued")) == ([], [0])


async def test_a_post_that_cannot_be_split_keeps_the_last_copy_of_a_lost_message(it):
    it.use_up_budget()
    deleted, lost = await it.send("a", "b")
    lose(it, lost)
    post = it.discord.said[TALK][-1]
    content = post.content = combined("a", "b", "c")
    await it.edit(deleted, None)
    await it.settle()
    assert (post.content, await it.status("undeleted")) == (content, [1])


async def test_an_undo_is_announced_before_the_channel_was_ever_fetched(it):
    [id] = await it.send("kept")
    await it.call("delete_message", channel_id=TALK, message_id=id)
    await it.queue_changes()
    await it.undo()
    it.worker.link.status.access.clear()
    await it.worker._writer.step()
    assert "undone" in it.discord.said[TALK][-1].content
