"""Replies, mentions and rare failures on the way across."""

from datetime import UTC, datetime

import pytest

from hearth.actions.imports.bridge import service
from hearth.actions.imports.bridge.outbound import UNDO_NOTICE
from hearth.actions.imports.bridge.unconnected import list_unsynced_channels
from hearth.core.errors import IMPORT_STEP_IMPOSSIBLE, ApiError
from hearth.core.imports.foreign import ForeignReference, ForeignUser
from hearth.core.imports.ports import ImportSourceError
from hearth.core.permissions import P
from tests.support.actions.app import BOB
from tests.support.actions.fake_bridge import BOT, DENIED, DOWN
from tests.support.actions.fake_source import NEWS, OLD, ROLE, TALK


async def test_replies_lead_to_their_message_on_both_sides(it):
    [id] = await it.send("question")
    copy = it.discord.said[TALK][-1]
    it.discord.write("answer", type=19, message_reference=ForeignReference(message_id=copy.id))
    body = {"content": "more", "message_reference": {"message_id": str(id)}}
    await it.call("create_message", body, BOB, channel_id=TALK)
    await it.settle()
    [answer, *_] = await it.call("list_messages", channel_id=TALK)
    assert [user["id"] for user in answer["mentions"]] == [str(BOB)]
    link = f"https://discord.test/channels/{OLD}/{TALK}/{copy.id}"
    assert it.discord.texts()[-1] == f"-# Reply to {link}\nmore"


async def test_a_role_or_channel_that_discord_lacks_becomes_text_or_a_link(it):
    role = await it.call("create_guild_role", {"name": "*new*"})
    channel = await it.call("create_guild_channel", {"name": "secret"})
    await it.send(f"<@&{role['id']}> <@&{ROLE}> <#{channel['id']}> <#{TALK}>")
    link = f"{it.runtime.settings.origin}/channels/{OLD}/{channel['id']}"
    assert it.discord.texts() == [f"@\\*new\\* <@&{ROLE}> <{link}> <#{TALK}>"]


async def test_a_forward_crosses_as_a_link_without_its_text(it):
    source = await it.call("create_guild_channel", {"name": "secret"})
    id = await it.say("private", int(source["id"]))
    reference = {"type": 1, "channel_id": source["id"], "message_id": str(id)}
    await it.call("create_message", {"message_reference": reference}, BOB, channel_id=TALK)
    await it.settle()
    [text] = it.discord.texts()
    assert f"/channels/{OLD}/{TALK}/" in text
    assert "private" not in text


@pytest.mark.parametrize("owner_id", [None, BOT])
async def test_a_thread_without_a_human_owner_crosses(it, owner_id):
    thread = it.discord.add_thread("Builds", owner_id=owner_id)
    webhook = ForeignUser(id=OLD + 98, username="CI")
    it.discord.write("passed", thread.id, author=webhook, webhook_id=webhook.id)
    await it.settle()
    assert await it.texts((await it.threads())["Builds"]) == ["passed"]


async def test_a_role_that_was_taken_away_later_spares_a_backlog(it):
    await it.claim()
    role = await it.call("create_guild_role", {"permissions": str(P.SEND_MESSAGES)})
    params = {"user_id": BOB, "role_id": int(role["id"])}
    await it.call("add_guild_member_role", **params)
    read_only = {"permissions": str(P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY)}
    for role_id in (OLD, ROLE):
        await it.call("update_guild_role", read_only, role_id=role_id)
    it.discord.write("before")
    await it.call("delete_guild_member_role", **params)
    it.discord.write("after")
    await it.settle()
    assert await it.texts() == ["before"]


async def test_a_post_in_a_thread_is_repeated_if_it_never_arrived(it):
    thread = await it.start_thread("Title")
    await it.settle()
    it.discord.before("post", DOWN)
    await it.say("once", thread)
    await it.fail(DOWN)
    await it.settle()
    assert it.discord.texts(it.discord.side[-1].id) == ["Title", "once"]


async def test_a_late_first_attempt_at_a_forum_post_is_not_copied_back(it):
    await it.connect(NEWS)
    it.discord.add_thread("Empty", parent_id=NEWS)
    it.discord.before("post", DOWN)
    await it.call("create_thread", {"name": "Ours", "message": {"content": "a"}}, channel_id=NEWS)
    await it.fail(DOWN)
    await it.settle()
    late = it.discord.add_thread("Ours", parent_id=NEWS, owner_id=BOT)
    it.discord.write_as_webhook("a", late.id, id=late.id)
    await it.settle()
    assert (await it.status("state"), [*await it.threads()]) == (["live"], ["Ours"])


@pytest.mark.parametrize("failure", [None, DOWN, DENIED])
@pytest.mark.low_thresholds
async def test_undone_deletions_keep_their_copies_and_share_a_notice(it, failure):
    ids = await it.send("a", "b")
    await it.call("bulk_delete_messages", {"messages": [*map(str, ids)]}, channel_id=TALK)
    await it.queue_changes()
    await it.undo()
    it.discord.before("post", failure)
    await it.settle()
    assert (it.discord.texts(), await it.status("state", "queued")) == (["a", "b"], ["live", 0])
    assert [each.content for each in it.discord.said[TALK]].count(UNDO_NOTICE) == 1


async def test_a_removal_that_waits_when_the_import_ends_asks_discord_nothing(it):
    [id] = await it.send("stays")
    await it.edit(id, None)
    await service.close_bridge(it.runtime, it.job.run)
    assert (it.discord.texts(), await it.status("undeleted")) == (["stays"], [1])


async def test_a_channel_that_pauses_at_the_last_moment_stops_the_finish(it):
    await it.worker.reconcile()
    it.discord.channel(TALK).nsfw = True
    with pytest.raises(ImportSourceError, match="bridge_waiting"):
        await it.worker.finish()
    assert it.discord.has_webhook


async def test_a_channel_that_was_not_imported_cannot_be_connected(it):
    it.id = int((await it.call("create_guild_channel", {"name": "new"}))["id"])
    with pytest.raises(ApiError) as caught:
        await it.pick()
    assert caught.value.error is IMPORT_STEP_IMPOSSIBLE


async def test_a_held_channel_stays_held_while_it_is_restricted(it):
    it.discord.channel(NEWS).nsfw = True
    for _ in range(2):
        assert NEWS in await list_unsynced_channels(it.job, it.discord.community)


async def test_a_dropped_edit_that_leaves_the_text_alone_gets_no_note(it):
    message = it.discord.write("kept")
    await it.settle()
    await it.pick(False)
    message.edited_timestamp = datetime.fromtimestamp(it.clock.wall() + 1, UTC).isoformat()
    it.clock.seconds += 2
    await it.connect(drop_backlog=True)
    assert await it.texts() == ["kept"]
