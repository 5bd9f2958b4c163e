"""Consent that may be outdated sends nothing out."""

from datetime import UTC, datetime

import pytest

from hearth.actions.imports.bridge.worker import OPT_OUT_INTERVAL_S
from hearth.actions.messages.bridge import has_consent
from hearth.actions.messages.scheduled import send_due_messages
from hearth.core.ids import MAX_ID
from hearth.core.imports.bridge.models import ANNOUNCEMENT_ID
from hearth.core.permissions import P
from hearth.core.users.models import User
from tests.support.actions.app import BOB
from tests.support.actions.fake_source import NEWS, OLD, TALK


async def choose(it, enabled):
    await it.call("set_bridge_consent", {"enabled": enabled}, BOB)


async def has_chosen(it):
    return (await it.call("get_bridge_consent", who=BOB))["enabled"]


async def take_snapshot(it):
    """Return a function that brings back the channel's state, and forgets bob's choice."""
    link = it.worker.link
    rows = [link.row, await link.find_pair(ANNOUNCEMENT_ID)]

    async def restore():
        await it.runtime.write(rows, await it.runtime.metadata.list_bridge_consents(BOB))
        await it.restart()

    return restore


@pytest.mark.parametrize("had_opted_in", [False, True])
@pytest.mark.parametrize("path", ["message", "edit", "thread", "rename", "scheduled"])
async def test_outdated_consent_leaks_nothing_until_the_member_chooses(it, path, had_opted_in):
    if had_opted_in:
        await choose(it, False)
        await choose(it, True)
    thread, [id] = await it.start_thread("Title"), await it.send("a")
    due = datetime.fromtimestamp(it.clock.wall() + 3600, UTC).isoformat()
    draft = {"channel_id": str(TALK), "content": "private", "scheduled_at": due}
    it.discord.write_as_webhook("newer")
    await it.settle()
    await it.pick()
    await it.settle()
    if path == "message":
        await it.say("private")
    elif path == "edit":
        await it.edit(id, "private")
    elif path == "thread":
        await it.start_thread("private")
    elif path == "rename":
        await it.call("update_channel", {"name": "private"}, BOB, channel_id=thread)
    else:
        await it.app.call("schedule_message", BOB, draft)
    assert not await has_chosen(it)
    await choose(it, True)
    it.clock.seconds += 3601
    await it.app.run_job(send_due_messages)
    await it.send("public")
    assert "private" not in str((it.discord.side, it.discord.said))
    assert it.discord.texts()[-1] == "public"


async def test_one_choice_outlasts_each_resume_and_bots_and_webhooks_need_none(it):
    await it.connect(NEWS)
    await it.worker.link.pause_as_outdated()
    await it.connect()
    await choose(it, True)
    await it.connect(TALK)
    bot = User(id=it.runtime.make_id(), username="bot", bot=True)
    await it.runtime.write([bot])
    assert await has_consent(it.runtime, OLD, [BOB, bot.id, it.runtime.make_id()], MAX_ID)
    assert not await has_consent(it.runtime, OLD, [bot.id, it.move.owner], MAX_ID)


@pytest.mark.parametrize("channel_id", [TALK, NEWS])
@pytest.mark.parametrize("event", ["nothing", "opt_out", "finish"])
async def test_a_snapshot_notices_a_choice_that_posted_nothing(imported, event, channel_id):
    it = imported
    await it.connect(channel_id)
    restore, posts = await take_snapshot(it), len(it.discord.bodies)
    if event == "opt_out":
        await choose(it, False)
        await it.settle()
        await it.restart()
        assert await it.status("state") == ["live"]
    elif event == "finish":
        await it.finish()
        it.discord.remove_webhook()
    await restore()
    expected = ("live", True) if event == "nothing" else ("paused", False)
    assert (*await it.status("state"), await has_chosen(it)) == expected
    assert len(it.discord.bodies) == posts


async def test_a_snapshot_notices_a_disconnect(it):
    restore = await take_snapshot(it)
    await it.pick(False)
    await it.settle()
    await it.runtime.write([], await it.worker.link.list_pairs(it.discord.said[TALK][-1].id))
    it.discord.said[TALK][-1].id += 1  # The snapshot's ledger lacks the notice too.
    await restore()
    assert (await it.status("reason"), await has_chosen(it)) == (["unknown_posts"], False)


@pytest.mark.parametrize("state", ["live", "off"])
async def test_a_deleted_announcement_comes_back_once_and_edits_are_spaced(it, state):
    await it.pick(state == "live")
    it.discord.said[TALK].clear()
    for wait_s in (0, 0, OPT_OUT_INTERVAL_S, 0):
        it.clock.seconds += wait_s
        edited_ids = {**it.discord.edited_ids}
        await choose(it, True)
        await choose(it, False)
        await it.settle()
        assert (it.discord.edited_ids != edited_ids) == (state == "live" and wait_s > 0)
    assert str(it.discord.said[TALK]).count("now bridged") == (state == "live")


async def test_outdated_data_leaves_the_announcement_alone(it):
    await it.worker.link.pause_as_outdated()
    await choose(it, True)
    await choose(it, False)
    await it.settle()
    assert it.discord.edited_ids == {}


async def test_data_from_before_the_bridge_asks_once_when_it_finds_a_webhook(imported):
    it = imported
    it.discord.webhook_id = it.discord.make_id()
    it.clock.seconds += 60
    await it.connect()
    assert not await has_chosen(it)
    await choose(it, True)
    await it.connect(NEWS)
    assert await has_chosen(it)


async def test_an_opted_out_edit_leaves_a_shared_post_with_its_deleted_neighbor(it):
    it.use_up_budget()
    deleted, edited = await it.send("a", "b")
    await choose(it, False)
    await it.edit(edited, "private")
    await it.edit(deleted, None)
    await it.settle()
    assert (await it.mark(edited), it.discord.texts()) == ("removed", [])


async def test_a_message_that_is_due_while_disconnected_never_crosses(it):
    due = datetime.fromtimestamp(it.clock.wall() + 3600, UTC).isoformat()
    draft = {"channel_id": str(TALK), "content": "plan", "scheduled_at": due}
    await it.app.call("schedule_message", BOB, draft)
    await it.pick(False)
    it.clock.seconds += 3601
    await it.app.run_job(send_due_messages)
    await it.connect()
    assert (await it.texts(), it.discord.texts()) == (["plan"], [])


@pytest.mark.parametrize("objection", ["none", "opt-out", "ban"])
async def test_a_page_crosses_only_if_its_editors_may(it, objection):
    sent = await it.call("create_message", {"content": "a"}, channel_id=TALK)
    at = {"channel_id": TALK, "message_id": int(sent["id"])}
    page = (await it.call("put_page", {"role_ids": [OLD]}, **at))["page"]
    await it.settle()
    if objection == "opt-out":
        await choose(it, False)
    edit = {"content": "b" * 4000, "page_version_id": page["version_id"]}
    await it.call("update_message", edit, BOB, **at)
    if objection == "ban":
        await it.call("ban_user_from_guild", {}, user_id=BOB)
    await it.settle()
    assert ("bbb" in str(it.discord.texts())) == (objection == "none")


async def test_a_character_crosses_with_its_author_s_username(it):
    mira = await it.app.call("create_character", BOB, {"name": "Mira (ann)"})
    await it.call("update_guild_role", {"permissions": P.ADMINISTRATOR}, role_id=OLD)
    body = {"content": "Well met", "character_id": mira["id"]}
    await it.call("create_message", body, BOB, channel_id=TALK)
    await it.settle()
    assert it.discord.bodies[-1]["username"].startswith("Mira ann (bob)")
