"""A pause only delays, and nothing that has waited reaches more people without the owner."""

from datetime import UTC, datetime

import pytest

from hearth.actions.imports import sync
from hearth.actions.imports.bridge.unconnected import list_unsynced_channels
from hearth.actions.messages.scheduled import send_due_messages
from hearth.core.imports.ports import DiscordRejectedError
from hearth.core.permissions import P
from tests.support.actions.app import BOB
from tests.support.actions.fake_bridge import DOWN
from tests.support.actions.fake_source import NEWS, OLD, ROLE, TALK, THREAD


async def pause(it):
    """Restrict the channel on Discord until the bridge has noticed."""
    it.discord.channel(TALK).nsfw = True
    await it.settle()
    it.discord.channel(TALK).nsfw = False


async def test_a_moved_webhook_gets_no_post(it):
    it.discord.webhook_channel_id = NEWS
    await it.send("private")
    assert (await it.status("reason"), it.discord.texts()) == (["webhook_deleted"], [])
    await it.connect()
    assert it.discord.texts() == ["private"]


@pytest.mark.parametrize("can_delete", [True, False])
async def test_a_post_that_lands_in_another_channel_is_taken_back(it, can_delete):
    async def move():
        it.discord.webhook_channel_id = NEWS

    it.discord.before("post", move)
    it.discord.before("delete_post", None if can_delete else DOWN)
    await it.send("private")
    assert await it.status("reason") == ["webhook_deleted"]
    assert it.discord.texts(NEWS) == ([] if can_delete else ["private"])
    await it.connect()
    assert it.discord.texts() == ["private"]


@pytest.mark.parametrize("is_visible", [True, False])
async def test_a_post_that_lands_in_another_forum_is_taken_back(it, is_visible):
    async def move():
        it.discord.webhook_channel_id = OLD + 99
        it.discord.before("get_thread", None if is_visible else DiscordRejectedError(403, 50001))

    await it.connect(NEWS)
    it.discord.before("post", move)
    body = {"name": "private", "message": {"content": "private"}}
    await it.call("create_thread", body, channel_id=NEWS)
    await it.settle()
    assert await it.status("reason") == ["webhook_deleted"]
    assert "private" not in str((it.discord.side, it.discord.said))


async def test_an_edit_reveals_a_moved_webhook(it):
    [id] = await it.send("a")
    it.discord.webhook_channel_id = NEWS
    it.discord.before("edit_post", DiscordRejectedError(404, 10008))
    await it.edit(id, "b")
    await it.settle()
    assert await it.status("reason") == ["webhook_deleted"]


async def test_posts_edits_and_threads_from_a_pause_cross_after_it(it):
    [id] = await it.send("typo")
    await pause(it)
    await it.edit(id, "fixed")
    await it.start_thread("Title")
    await it.send("during")
    assert it.discord.texts() == ["typo"]
    assert (await it.call("get_channel", channel_id=TALK))["bridged"]
    await it.connect()
    assert (it.discord.texts(), it.discord.side[-1].name) == (["fixed", "during"], "Title")


@pytest.mark.parametrize("is_due_first", [False, True])
@pytest.mark.parametrize("cause", ["none", "restricted", "restricted_in_pause", "opened"])
async def test_a_message_scheduled_for_fewer_people_does_not_leak(it, cause, is_due_first):
    if cause in ("none", "restricted_in_pause"):
        await pause(it)
    it.discord.channel(TALK).nsfw = cause == "opened"
    await it.call("update_channel", {"nsfw": cause != "none"}, channel_id=TALK)
    await it.settle()
    due = datetime.fromtimestamp(it.clock.wall() + 3600, UTC).isoformat()
    draft = {"channel_id": str(TALK), "content": "plan", "scheduled_at": due}
    await it.app.call("schedule_message", BOB, draft)
    await it.call("update_channel", {"nsfw": False}, channel_id=TALK)
    await it.settle()
    it.discord.channel(TALK).nsfw = False
    if not is_due_first:
        await it.connect()
    it.clock.seconds += 3601
    await it.app.run_job(send_due_messages)
    await it.connect()
    assert await it.texts() == ["plan"]
    assert it.discord.texts() == (["plan"] if cause == "none" else [])


async def test_an_opt_out_during_a_pause_does_not_leak_once_it_ends(it):
    [id] = await it.send("a")
    await pause(it)
    await it.call("set_bridge_consent", {"enabled": False}, BOB)
    await it.edit(id, "private")
    await it.start_thread("private")
    await it.send("private")
    await it.call("set_bridge_consent", {"enabled": True}, BOB)
    await it.connect()
    assert "private" not in str((it.discord.side, it.discord.said))


async def test_a_ban_stops_waiting_posts(it):
    id = await it.say("abuse")
    await it.call("ban_user_from_guild", {}, user_id=BOB)
    await it.settle()
    assert (await it.mark(id), it.discord.texts()) == ("rejected", [])


@pytest.mark.parametrize("choice", ["deliver", "drop", "force"])
async def test_finish_leaves_a_backlog_to_the_owner_and_keeps_the_bridge_running(it, choice):
    await pause(it)
    await it.say("out")
    it.discord.write("in")
    await it.job.save(follow=False, state="running")
    await sync._try_to_finish(it.job)
    status = await it.call("get_bridge")
    assert (status["state"], status["gaps"][0]["count"]) == ("finish_failed", 2)
    assert (it.job.run.follow, await it.texts()) == (True, ["out"])
    if choice == "force":
        await it.call("finish_bridge", {"force": True})
        assert (await it.call("get_bridge"))["state"] == "finished"
        return
    await it.pick(drop_backlog=choice == "drop")
    await it.job.save(follow=False, state="running")
    assert await it.finish() == ({"bridge_dropped": 1} if choice == "drop" else {})
    assert ("in" in await it.texts()) == (choice == "deliver")
    assert it.discord.texts() == ["in", "out"]


async def test_a_dropped_title_stays_out_when_a_reply_crosses(it):
    await pause(it)
    thread = it.discord.add_thread("secret")
    await it.connect(drop_backlog=True)
    it.discord.write("later", thread.id)
    await it.compare()
    assert await it.texts((await it.threads())["[Deleted]"]) == ["later"]


@pytest.mark.parametrize("is_imported", [False, True])
async def test_a_dropped_rename_stays_out_and_a_later_one_crosses(it, is_imported):
    new = it.discord.add_thread("new")
    it.discord.write("a", new.id)
    await it.settle()
    thread, other = (it.discord.channel(THREAD), "new") if is_imported else (new, "side")
    it.discord.write("b", THREAD)
    await pause(it)
    thread.name = "secret"
    await it.connect(drop_backlog=True)
    await it.call("update_channel", {"archived": False}, channel_id=THREAD)
    assert {*await it.threads()} == {"[Deleted]", other}
    thread.name = "public"
    await it.finish()
    assert {*await it.threads()} == {"public", other}


@pytest.mark.parametrize("kind", ["timeout", "automod", "lock", "overwrite", "role", "everyone"])
async def test_a_restriction_spares_what_was_written_before_it(it, kind):
    await it.claim()
    await pause(it)
    it.discord.write("before", THREAD)
    if kind == "timeout":
        until = datetime.fromtimestamp(it.clock.wall() + 3600, UTC).isoformat()
        await it.call("update_guild_member", {"communication_disabled_until": until}, user_id=BOB)
    elif kind == "automod":
        rule = {"name": "Words", "event_type": 1, "trigger_type": 1, "enabled": True}
        rule["trigger_metadata"] = {"keyword_filter": ["spam"]}
        rule["actions"] = [{"type": 3, "metadata": {"duration_seconds": 3600}}]
        await it.call("create_auto_moderation_rule", rule)
        await it.say("spam")
    elif kind == "lock":
        await it.call("update_channel", {"archived": False, "locked": True}, channel_id=THREAD)
    elif kind == "overwrite":
        await it.overwrite(OLD, P.SEND_MESSAGES_IN_THREADS)
    elif kind == "role":
        await it.overwrite(ROLE, P.SEND_MESSAGES_IN_THREADS)
        await it.call("add_guild_member_role", user_id=BOB, role_id=ROLE)
    else:
        bits = str(P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY)
        await it.call("update_guild_role", {"permissions": bits}, role_id=OLD)
    it.discord.write("after", THREAD)
    await it.connect()
    assert await it.texts(THREAD) == ["word0", "before"]


async def test_a_read_only_channel_takes_what_was_written_before(it):
    it.discord.write("before")
    await it.overwrite(OLD, P.SEND_MESSAGES)
    it.discord.write("after")
    await it.settle()
    assert await it.texts() == ["before"]


@pytest.mark.parametrize("choice", ["restrict", "deliver", "drop", "finish"])
async def test_an_unconnected_channel_with_fewer_readers_on_discord_is_held(it, choice):
    async def is_skipped():
        return NEWS in await list_unsynced_channels(it.job, it.discord.community)

    it.id = NEWS
    assert not await is_skipped()
    for nsfw in (True, False):
        it.discord.channel(NEWS).nsfw = nsfw
        assert await is_skipped()
    assert await it.status("state", "reason", "has_backlog") == ["one_way", "held", True]
    if choice == "restrict":
        await it.call("update_channel", {"nsfw": True}, channel_id=NEWS)
    elif choice == "finish":
        await it.job.save(follow=False)
    else:
        await it.pick(drop_backlog=choice == "drop")
    assert await is_skipped() == (choice in ("drop", "finish"))
    assert bool((await it.call("get_bridge"))["gaps"]) == (choice == "finish")
