"""Posts, edits and titles that meet a failure, a pause or moderation on their way."""

from datetime import UTC, datetime
from functools import partial

import pytest
from msgspec.structs import replace

from hearth.actions.imports.bridge import link, outbound, rules
from hearth.actions.imports.bridge.link import BlockedError
from hearth.actions.imports.job import locked_guild
from hearth.actions.messages.bridge import is_restricted_now
from hearth.actions.messages.scheduled import send_due_messages
from hearth.actions.threads.purge import change_thread
from hearth.core.bots.interactions.message_metadata import InteractionRecord
from hearth.core.imports.bridge.payloads import NEUTRAL_TITLE
from hearth.core.imports.bridge.ports import BRIDGE_PERMISSIONS
from hearth.core.imports.foreign import (
    ForeignChannel,
    ForeignOverwrite,
)
from hearth.core.imports.ports import DiscordRejectedError, RateLimitedError
from hearth.core.messages.models import MessageFlag
from hearth.core.permissions import P
from tests.support.actions.app import BOB, CAT
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.fake_bridge import DENIED, DOWN
from tests.support.actions.fake_source import EVE, NEWS, OLD, ROLE, TALK, THREAD


async def test_a_late_first_attempt_is_deleted_in_a_busy_channel(it):
    for _ in range(100):
        it.discord.write("", type=18)
    it.discord.before("post", DOWN)
    await it.say("twice")
    await it.fail(DOWN)
    await it.settle()
    it.discord.write_as_webhook("twice")
    await it.settle()
    assert it.discord.texts().count("twice") == 1


async def test_a_post_without_a_response_waits_until_it_can_be_found(imported):
    it, discord = imported, imported.discord
    await it.connect(NEWS)
    other = discord.add_thread("Other", parent_id=NEWS)
    discord.write("text", other.id, id=other.id)
    await it.call("create_thread", {"name": "Ours", "message": {"content": "a"}}, channel_id=NEWS)
    discord.before("response", DOWN)
    await it.fail(DOWN)
    discord.before("get_access", DENIED)
    await it.fail(DENIED)
    discord.permissions = 0
    await it.fail(BlockedError("missing_permissions"))
    discord.permissions = BRIDGE_PERMISSIONS
    await it.settle()
    assert [each.name for each in discord.side].count("Ours") == 1


async def test_a_post_to_a_thread_that_vanishes_is_given_up(it):
    id = await it.say("a", THREAD)
    it.discord.before("post", DOWN)
    await it.fail(DOWN)
    it.discord.side.clear()
    await it.settle()
    assert await it.mark(id, THREAD) == "rejected"


async def test_a_post_that_keeps_failing_loses_its_files_but_may_still_arrive(it):
    id = await it.say("a", uploads=[await uploaded_file(it.app)])
    it.discord.before("post", DOWN)
    await it.fail(DOWN)
    it.clock.seconds += outbound.MESSAGE_RETRY_S + 1
    it.discord.before("response", DOWN)
    await it.settle()
    assert (await it.mark(id), it.discord.bodies[-1]["attachments"]) == ("outbound", [])


async def test_a_post_has_an_avatar_and_links_to_a_lost_file(it):
    it.runtime.settings.origin = "https://club.test"
    await it.runtime.save([replace(it.runtime.user(BOB), avatar="face")], aggregate_id=BOB)
    await it.say("a", uploads=[file := await uploaded_file(it.app)])
    await it.runtime.blobs.delete(file.blob, it.clock.wall() + 1)
    await it.settle()
    assert it.discord.bodies[-1]["avatar_url"] == f"https://club.test/cdn/avatars/{BOB}/face.png"
    assert "File on Hearth" in it.discord.texts()[0]


async def test_one_bad_message_holds_up_no_other(it, caplog):
    ids = [await it.say(text) for text in ("first", "loading", "command", "bug", "last")]
    await it.alter(ids[1], flags=MessageFlag.LOADING)
    await it.alter(ids[2], interaction=InteractionRecord(id=1, type=2, user_id=CAT))
    await it.call("add_guild_member_role", user_id=BOB, role_id=ROLE)
    it.discord.channel(TALK).permission_overwrites = [
        ForeignOverwrite(id=OLD, type=0, deny=P.SEND_MESSAGES),
        ForeignOverwrite(id=ROLE, type=0, allow=P.SEND_MESSAGES),
    ]
    it.discord.before("get_cached_guild", None, ValueError(), ValueError())
    it.use_up_budget()
    await it.settle()
    assert it.discord.texts() == ["first", "last"]
    assert [await it.mark(id) for id in ids[1:4]] == ["outbound", "rejected", "rejected"]
    assert "failed to send" in caplog.text
    caplog.clear()


@pytest.mark.parametrize("text", [None, "better"])
async def test_a_change_overtakes_a_post_that_is_being_checked(it, text):
    id = await it.say("regret")
    it.discord.before("get_cached_guild", partial(it.edit, id, text))
    await it.settle()
    assert "regret" not in str(it.discord.bodies)
    assert it.discord.texts() == ([text] if text else [])


@pytest.mark.parametrize("cause", ["audience", "webhook"])
async def test_an_edit_waits_for_a_rate_limit_and_a_resume(it, cause):
    [id] = await it.send("a")
    await it.edit(id, "b")
    it.discord.before("edit_post", RateLimitedError(9))
    await it.fail(RateLimitedError(9))
    if cause == "webhook":
        it.discord.before("edit_post", DiscordRejectedError(404, 10015))
    it.discord.channel(TALK).nsfw = cause == "audience"
    await it.settle()
    assert await it.status("state", "queued") == ["paused", 1]
    assert it.discord.texts() == ["a"]


async def test_an_edit_that_cannot_cross_retracts_the_copy(it, monkeypatch):
    monkeypatch.setattr(outbound, "REMOVALS_PER_POST", 1)
    alone, dropped = await it.send("a", "b")
    it.use_up_budget()
    shared = await it.send("c", "d")
    waiting = await it.say("e")
    await it.call("update_channel", {"nsfw": True}, channel_id=TALK)
    await it.settle()
    for id in (alone, *shared, waiting):
        await it.edit(id, "secret")
    await it.settle()
    assert [await it.mark(id) for id in (alone, *shared)] == ["paused"] * 3
    await it.call("update_channel", {"nsfw": False}, channel_id=TALK)
    await it.connect()
    await it.edit(dropped, "secret")
    await it.pick(False)
    await it.settle()
    assert [await it.mark(id) for id in (waiting, dropped)] == ["paused"] * 2
    assert it.discord.texts() == []


async def test_text_that_waited_does_not_leak_to_a_wider_audience(it):
    async def restrict(nsfw):
        await it.call("update_channel", {"nsfw": nsfw}, channel_id=TALK)
        it.discord.channel(TALK).nsfw = nsfw
        await it.settle()

    await restrict(True)
    [edited] = await it.send("fine")
    await it.edit(edited, "secret")
    waiting = await it.say("secret")
    await restrict(False)
    assert [await it.mark(id) for id in (edited, waiting)] == ["paused"] * 2
    assert it.discord.texts() == []


async def test_a_deletion_that_is_undone_in_time_keeps_the_copy(it):
    first, undone = await it.send("a", "b")
    await it.edit(first, None)
    await it.call("delete_message", channel_id=TALK, message_id=undone)
    await it.worker.write()
    await it.undo()
    await it.settle()
    assert it.discord.texts() == ["b"]


async def test_a_title_follows_its_original_unless_the_channel_is_off(it):
    id = await it.start_thread("First")
    await it.settle()
    copy = it.discord.side[-1]
    await it.call("update_channel", {"name": "Second"}, channel_id=id)
    it.discord.channel(TALK).nsfw = True
    await it.settle()
    assert copy.name == "First"
    it.discord.channel(TALK).nsfw = False
    await it.connect()
    assert copy.name == "Second"
    await it.call("update_channel", {"name": "Third"}, channel_id=id)
    await it.pick(False)
    it.discord.before("rename_thread", DENIED)
    await it.settle()
    assert await it.status("undeleted") == [1]
    await it.settle()
    assert copy.name == NEUTRAL_TITLE

    # Without the history, the bot can't rule out replies.
    it.discord.permissions = 0
    await it.call("delete_channel", channel_id=id)
    await it.settle()
    assert (copy.name, it.discord.texts(copy.id)) == ("[Deleted]", [])


async def test_each_message_of_a_combined_post_gets_its_own_thread(it):
    it.use_up_budget()
    for name, id in zip("AB", await it.send("a", "b"), strict=True):
        await it.start_thread(name, id)
    await it.settle()
    assert [it.discord.texts(each.id) for each in it.discord.side[1:]] == [["A"], ["B"]]


async def test_two_threads_never_share_a_copy(it):
    it.discord.before("post", DENIED)
    for _ in range(2):
        id = await it.start_thread("Same")
    reply = await it.say("reply", id)
    await it.settle()
    assert await it.mark(reply, id) == "no_thread"


async def test_a_thread_from_an_earlier_version_crosses_and_keeps_its_title(it):
    id = await it.start_thread("Old")
    async with locked_guild(it.runtime, OLD):
        await change_thread(await it.worker.link.system_scope(), id, bridged_title_ms=None)
    await it.settle()
    await it.runtime.write([], [await it.runtime.metadata.get_bridge_title(id)])
    assert it.discord.side[-1].name == "Old"
    it.discord.side[-1].name = "Vandalized"
    it.discord.before("get_thread", DENIED)
    await it.compare()
    it.discord.side.pop()
    await it.settle()
    assert await it.threads() == {"Old": id}


async def test_a_message_that_is_withdrawn_while_its_edit_waits_is_removed(it):
    [id] = await it.send("a")
    await it.edit(id, "b")
    it.discord.before("edit_post", DOWN)
    await it.fail(DOWN)
    await it.alter(id, content="secret", bridge=None)
    await outbound.OutboundWriter(it.worker.link).step()
    assert it.discord.texts() == []


async def test_a_message_that_was_scheduled_before_the_bridge_stays_in_hearth(imported):
    it = imported
    due = datetime.fromtimestamp(it.clock.wall() + 3600, UTC).isoformat()
    draft = {"channel_id": str(TALK), "content": "plan", "scheduled_at": due}
    await it.app.call("schedule_message", BOB, draft)
    await it.connect()
    it.clock.seconds += 3601
    await it.app.run_job(send_due_messages)
    await it.settle()
    assert (await it.texts(), it.discord.texts()) == (["plan"], [])


async def test_an_earlier_version_leaks_no_title_from_before_the_bridge(imported):
    it, id = imported, await imported.start_thread("secret")
    await it.connect()
    async with locked_guild(it.runtime, OLD):
        await change_thread(await it.worker.link.system_scope(), id, bridged_title_ms=None)
    reply = await it.say("reply", id)
    await it.settle()
    assert await it.mark(reply, id) == "no_thread"


async def test_a_note_about_a_failure_overwrites_no_edit(it, monkeypatch):
    id, replace_message = await it.say("a"), link.replace_message

    async def edit_first(*args):
        monkeypatch.setattr(link, "replace_message", replace_message)
        await it.edit(id, "b")
        return await replace_message(*args)

    monkeypatch.setattr(link, "replace_message", edit_first)
    await it.worker.link.report_failure(TALK, id, "rejected")
    assert (await it.texts(), await it.mark(id)) == (["b"], "rejected")


async def test_finish_lists_a_refused_removal_in_a_deleted_channel(it):
    it.use_up_budget()
    spam, _ = await it.send("spam", "stays")
    await it.edit(spam, None)
    await it.call("delete_channel", channel_id=TALK)
    it.discord.before("edit_post", DENIED)
    assert await it.finish() == {"bridge_undeleted": 1}


@pytest.mark.parametrize("id", [EVE, OLD + 99])
async def test_an_erased_author_may_post_only_if_their_account_is_known(it, id):
    author = replace(await rules.find_author(it.worker.link, EVE), id=id, foreign_id=None)
    access = await it.worker.link.fetch_access()
    assert bool(await rules._author_permissions(it.worker.link, access, author, [])) == (id == EVE)


async def test_a_failed_post_spares_older_ones_in_the_forum_that_its_webhook_moved_to(imported):
    it, discord = imported, imported.discord
    await it.connect(NEWS)
    discord.community.channels.append(ForeignChannel(id=OLD + 99, type=15))
    older = discord.add_thread("Older", parent_id=OLD + 99)
    discord.write_as_webhook("text", older.id, id=older.id)
    it.clock.seconds += 3600
    await it.call("create_thread", {"name": "Ours", "message": {"content": "a"}}, channel_id=NEWS)
    discord.before("post", DOWN)
    await it.fail(DOWN)
    discord.webhook_channel_id = OLD + 99
    await it.settle()
    assert (await it.status("reason"), discord.texts(older.id)) == (["webhook_deleted"], ["text"])


async def test_a_waiting_post_that_has_lost_its_mark_gets_a_note(it):
    id = await it.say("a")
    await it.queue_changes()
    await it.alter(id, bridge=None)
    await it.settle()
    assert (await it.mark(id), it.discord.texts()) == ("paused", [])


async def test_a_channel_outside_any_guild_is_not_restricted(it):
    assert not await is_restricted_now(it.runtime, it.runtime.make_id())
