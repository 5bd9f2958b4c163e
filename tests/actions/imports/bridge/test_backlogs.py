"""A pause only delays, and nothing that has waited reaches more people without the owner."""

from contextlib import suppress
from datetime import UTC, datetime

import pytest

from hearth.actions.imports import sync
from hearth.actions.imports.bridge.unconnected import list_unsynced_channels
from hearth.actions.messages.scheduled import send_due_messages
from hearth.core.errors import ApiError
from hearth.core.imports.foreign import ForeignChannel
from hearth.core.imports.ports import DiscordRejectedError, ImportSourceError
from hearth.core.permissions import P
from tests.support.actions.app import BOB
from tests.support.actions.fake_bridge import DENIED, DOWN, GONE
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


@pytest.mark.parametrize("fault", ["none", "response", "outage", "refused"])
@pytest.mark.parametrize("source", [TALK, NEWS])
async def test_a_post_that_lands_in_another_channel_is_taken_back(it, source, fault):
    async def move():
        it.discord.webhook_channel_id = OLD + 99

    async def break_down():
        it.discord.before("get_access", DOWN)
        raise DOWN

    it.discord.community.channels.append(ForeignChannel(id=OLD + 99, type=0))
    await it.connect(source)
    it.discord.before("post", move)
    if fault == "refused":
        it.discord.before("rename_thread", ImportSourceError("two_factor_required"))
        it.discord.before("delete_post", DENIED)
    elif fault == "outage":
        it.discord.before("delete_post" if source == TALK else "rename_thread", break_down)
    else:
        it.discord.before(fault, DOWN)
    if source == TALK:
        await it.say("private")
    else:
        body = {"name": "private", "message": {"content": "private"}}
        await it.call("create_thread", body, channel_id=NEWS)
    with suppress(ImportSourceError):
        await it.settle()
    await it.settle()
    assert await it.status("reason") == ["webhook_deleted"]
    assert ("private" in str((it.discord.side, it.discord.said))) == (fault == "refused")
    await it.connect()
    assert it.discord.bodies[-1]["content"] == "private"


async def test_a_post_that_lands_in_a_hidden_forum_is_taken_back(it):
    async def move():
        it.discord.webhook_channel_id = OLD + 99
        it.discord.before("get_thread", DiscordRejectedError(403, 50001))

    await it.connect(NEWS)
    it.discord.before("post", move)
    body = {"name": "private", "message": {"content": "private"}}
    await it.call("create_thread", body, channel_id=NEWS)
    await it.settle()
    assert await it.status("reason") == ["webhook_deleted"]
    assert "private" not in str((it.discord.side, it.discord.said))


@pytest.mark.parametrize("change", ["deletion", "edit"])
@pytest.mark.parametrize("cause", ["moved", "deleted", "replaced"])
async def test_a_retraction_reaches_a_post_that_has_lost_its_webhook(it, cause, change):
    [single] = await it.send("single")
    it.use_up_budget()
    shared, neighbor = await it.send("shared", "neighbor")
    await it.send("stays")
    if cause == "moved":
        it.discord.webhook_channel_id = NEWS
    else:
        it.discord.remove_webhook()
    if cause == "replaced":
        await it.send("new")
        await it.connect()
    for id in (single, shared):
        await it.edit(id, None if change == "deletion" else "changed")
    await it.settle()
    if change == "edit":  # It waits like any text, and a moved webhook is then replaced too.
        it.discord.webhook_id += cause == "moved"
        await it.connect()
    assert [text for text in it.discord.texts() if text != "new"] == ["stays"]
    assert (await it.mark(neighbor), await it.status("undeleted")) == ("removed", [0])


async def test_a_deletion_reaches_a_thread_that_the_webhook_has_left(it):
    id = await it.say("spam", thread := await it.start_thread("Title"))
    await it.settle()
    it.discord.webhook_channel_id = NEWS
    it.discord.before("delete_post", GONE)
    await it.call("delete_message", channel_id=thread, message_id=id)
    await it.settle()
    assert it.discord.texts(it.discord.side[-1].id) == ["Title"]
    assert await it.status("reason") == ["webhook_deleted"]


async def test_a_copy_that_the_bot_may_not_delete_is_listed_until_it_is_gone(it):
    first, second = await it.send("a", "b")
    it.discord.remove_webhook()
    it.discord.permissions &= ~P.MANAGE_MESSAGES
    await it.edit(first, None)
    await it.edit(second, None)
    await it.settle()
    assert await it.status("undeleted", "missing_permissions") == [2, ["MANAGE_MESSAGES"]]
    it.discord.said[TALK].pop()
    await it.settle()
    assert await it.status("undeleted") == [1]
    it.discord.permissions |= P.MANAGE_MESSAGES
    await it.settle()
    assert (await it.status("undeleted"), it.discord.texts()) == ([0], [])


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


@pytest.mark.parametrize("step", ["none", "schedule", "edit"])
@pytest.mark.parametrize("is_seen", [False, True])
async def test_only_text_scheduled_during_a_restriction_is_withheld(it, step, is_seen):
    async def restrict(nsfw):
        await it.call("update_channel", {"nsfw": nsfw}, channel_id=TALK)
        if is_seen:
            await it.settle()

    await restrict(step == "schedule")
    due = datetime.fromtimestamp(it.clock.wall() + 3600, UTC).isoformat()
    draft = {"channel_id": str(TALK), "content": "plan", "scheduled_at": due}
    id = (await it.app.call("schedule_message", BOB, draft))["id"]
    await restrict(True)
    change = {"content": "secret" if step == "edit" else "plan"}
    await it.app.call("update_scheduled_message", BOB, change, scheduled_id=int(id))
    await restrict(False)
    await it.connect()
    it.clock.seconds += 3601
    await it.app.run_job(send_due_messages)
    await it.settle()
    assert it.discord.texts() == (["plan"] if step == "none" else [])
    assert await it.mark(it.runtime.log.last_id(TALK)) == (
        "outbound" if step == "none" else "paused"
    )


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


RESTRICTIONS = ["timeout", "automod", "lock", "overwrite", "role", "everyone"]


async def add_timeout_rule(it):
    rule = {"name": "Words", "event_type": 1, "trigger_type": 1, "enabled": True}
    rule["trigger_metadata"] = {"keyword_filter": ["spam"]}
    rule["actions"] = [{"type": 1}, {"type": 3, "metadata": {"duration_seconds": 3600}}]
    await it.call("create_auto_moderation_rule", rule)


async def restrict_bob(it, kind):
    if kind == "timeout":
        until = datetime.fromtimestamp(it.clock.wall() + 3600, UTC).isoformat()
        await it.call("update_guild_member", {"communication_disabled_until": until}, user_id=BOB)
    elif kind == "automod":
        await add_timeout_rule(it)
        with suppress(ApiError):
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


@pytest.mark.parametrize("kind", RESTRICTIONS)
async def test_a_restriction_spares_what_was_written_before_it(it, kind):
    await it.claim()
    it.discord.write("live", THREAD)
    await it.settle()
    await pause(it)
    it.discord.write("before", THREAD)
    it.discord.write("also", THREAD)
    await restrict_bob(it, kind)
    it.discord.write("after", THREAD)
    await it.connect()
    assert await it.texts(THREAD) == ["word0", "live", "before", "also"]


@pytest.mark.parametrize(
    ("kind", "delay_s"), [*((kind, 0) for kind in RESTRICTIONS), ("lock", 601)]
)
@pytest.mark.low_thresholds
async def test_a_prompt_restriction_stops_the_backlog_that_is_arriving(it, kind, delay_s):
    await it.claim()
    it.discord.write("first", THREAD)
    second = it.discord.write("second", THREAD)
    it.discord.said[THREAD].pop()  # The restriction comes between two pages.
    it.clock.seconds += 60
    await it.settle()
    it.clock.seconds += delay_s
    await restrict_bob(it, kind)
    it.discord.said[THREAD].append(second)
    await it.settle()
    assert await it.texts(THREAD) == ["word0", "first", *(["second"] if delay_s else [])]


async def test_a_backlog_does_not_pass_the_timeout_that_it_triggers(it):
    await it.claim()
    await add_timeout_rule(it)
    await pause(it)
    for text in ("hello", "spam", "more"):
        it.discord.write(text)
    it.clock.seconds += 3601
    it.discord.write("after the timeout")
    await it.connect()
    assert [text.split("\n")[0] for text in await it.texts()] == ["hello", "after the timeout"]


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
