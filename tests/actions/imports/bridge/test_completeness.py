"""Hearth ends up with what Discord shows, or the owner learns what differs."""

import asyncio
from datetime import UTC, datetime

import pytest

from hearth.actions.imports import ledger
from hearth.actions.imports.bridge import service
from hearth.actions.imports.bridge.follower import REFUSED_TEXT
from hearth.actions.imports.bridge.link import BlockedError
from hearth.core.imports.bridge.models import BridgeMember
from hearth.core.imports.bridge.ports import RemoteEvent
from hearth.core.imports.foreign import ForeignEmoji, ForeignReaction, ForeignTag, ForeignUser
from hearth.core.imports.models import UNMARKED
from hearth.core.imports.ports import ImportSourceError
from hearth.core.permissions import P
from tests.support.actions.app import BOB
from tests.support.actions.fake_bridge import DENIED
from tests.support.actions.fake_source import EVE, NEWS, OLD, TALK, THREAD
from tests.support.harness import wait_until


def edit_on_discord(it, message, text):
    it.clock.seconds += 1
    message.content = text
    message.edited_timestamp = datetime.fromtimestamp(it.clock.wall(), UTC).isoformat()


@pytest.mark.parametrize("state", ["open", "read_only", "private", "private_later"])
async def test_finish_updates_an_unconnected_channel_unless_that_would_leak(imported, state):
    async def restrict():
        it.discord.channel(TALK).nsfw = True

    it, message = imported, imported.discord.said[THREAD][0]
    await it.connect(NEWS)
    edit_on_discord(it, message, "edited")
    message.reactions = [
        ForeignReaction(emoji=ForeignEmoji(name="🎉"), count=1, users=[ForeignUser(id=EVE)])
    ]
    it.discord.channel(THREAD).name = "renamed"
    it.discord.write("The import's last round brings this.", it.discord.add_thread("new").id)
    it.discord.write("And this.")
    if state == "read_only":
        await it.overwrite(OLD, P.SEND_MESSAGES | P.SEND_MESSAGES_IN_THREADS)
        edit_on_discord(it, message, "edited")
    elif state == "private":
        await restrict()
    elif state == "private_later":
        it.discord.before("read_on", restrict)
    assert await it.finish() == {}
    [copy] = await it.call("list_messages", channel_id=THREAD)
    name = (await it.call("get_channel", channel_id=THREAD))["name"]
    expected = ("word0", 0, "side") if "private" in state else ("edited", 1, "renamed")
    assert (copy["content"], len(copy.get("reactions", ())), name) == expected
    assert (await it.texts(), "bridged" in await it.call("get_channel", channel_id=TALK)) == (
        [],
        False,
    )


async def test_a_new_tag_crosses_once(imported):
    it = imported
    await it.connect(NEWS)
    tag = ForeignTag(id=it.discord.make_id(), name="solved")
    it.discord.channel(NEWS).available_tags = [tag]
    post = it.discord.add_thread("Help", parent_id=NEWS, applied_tags=[tag.id])
    it.discord.write("a", post.id, id=post.id)
    await it.settle()
    copy = await it.call("get_channel", channel_id=(await it.threads())["Help"])
    assert copy["applied_tags"] == [str(tag.id)]
    await it.call("update_channel", {"available_tags": []}, channel_id=NEWS)
    await it.settle()
    assert (await it.call("get_channel", channel_id=NEWS))["available_tags"] == []
    await it.call("update_channel", {"available_tags": [{"name": "both"}]}, channel_id=NEWS)
    it.discord.channel(NEWS).available_tags = [ForeignTag(id=it.discord.make_id(), name="both")]
    await it.settle()
    assert len((await it.call("get_channel", channel_id=NEWS))["available_tags"]) == 1


async def test_a_rejected_edit_retracts_the_old_text_and_finish_lists_all_rejections(it):
    message = it.discord.write("my address")
    await it.settle()
    rule = {"name": "Words", "event_type": 1, "trigger_type": 1, "enabled": True}
    rule |= {"trigger_metadata": {"keyword_filter": ["spam"]}, "actions": [{"type": 1}]}
    await it.call("create_auto_moderation_rule", rule)
    edit_on_discord(it, message, "spam")
    it.discord.write("spam", author=ForeignUser(id=OLD + 98, username="CI"), webhook_id=OLD + 98)
    await it.compare()
    assert await it.texts() == [REFUSED_TEXT]
    assert await it.finish() == {"bridge_rejected": 2}


async def test_finish_lists_an_edit_that_only_newer_data_had(it):
    await it.send("a")
    edit_on_discord(it, it.discord.said[TALK][-1], "b")
    assert await it.finish() == {"bridge_incomplete": 1}


async def test_changes_that_the_bot_could_not_see_arrive_when_it_can(it):
    message = it.discord.write("private")
    await it.settle()
    it.discord.permissions &= ~P.READ_MESSAGE_HISTORY
    await it.fail(BlockedError("missing_permissions"))
    it.discord.said[TALK].remove(message)
    it.discord.permissions |= P.READ_MESSAGE_HISTORY
    await it.settle()
    assert await it.texts() == []


@pytest.mark.parametrize("reopens", [False, True])
async def test_text_from_a_pause_in_which_both_sides_match_crosses_but_does_not_leak(it, reopens):
    async def restrict(nsfw):
        it.discord.channel(TALK).nsfw = nsfw
        await it.settle()
        await it.call("update_channel", {"nsfw": nsfw}, channel_id=TALK)
        await it.settle()

    await restrict(True)
    await it.say("adults")
    if reopens:
        await restrict(False)
    await it.connect()
    assert it.discord.texts() == ([] if reopens else ["adults"])


@pytest.mark.parametrize("cause", ["ban", "role", "left_discord", "left_hearth"])
async def test_the_owner_learns_of_a_person_whom_only_hearth_excludes(it, cause):
    await it.claim()
    if cause == "role":
        role_id = int((await it.call("create_guild_role", {"name": "jail"}))["id"])
        await it.overwrite(role_id, P.VIEW_CHANNEL)
        await it.settle()
        await it.connect()
        await it.call("add_guild_member_role", user_id=BOB, role_id=role_id)
    elif cause == "left_hearth":
        await it.call("leave_guild", who=BOB)
    else:
        await it.call("ban_user_from_guild", {}, user_id=BOB)
    if cause == "left_discord":
        it.discord.members.clear()
    await it.settle()
    [state, names] = await it.status("state", "one_sided")
    assert (state, "bob" in names) == ("live", cause in ("ban", "role"))


async def test_an_edit_under_a_sanction_keeps_the_old_text(it):
    message = it.discord.write("history")
    await it.settle()
    await it.overwrite(OLD, P.SEND_MESSAGES)
    edit_on_discord(it, message, "changed")
    await it.compare()
    assert (await it.texts(), await it.finish()) == (["history"], {"bridge_rejected": 1})


async def test_finish_lists_an_unreadable_part_of_an_unconnected_channel(imported):
    it = imported
    await it.connect(NEWS)
    edit_on_discord(it, it.discord.said[THREAD][0], "edited")
    it.discord.before("read_on", DENIED)
    assert (await it.finish(), await it.texts(THREAD)) == ({"bridge_incomplete": 1}, ["edited"])


async def test_connected_channels_relay_while_finish_reads_the_others(imported, monkeypatch):
    async def wait_for_post():
        await wait_until(lambda: "meanwhile" in str(it.discord.bodies))

    it = imported
    await it.connect(NEWS)
    monkeypatch.setattr(service, "RELAY_DELAY_S", 0)
    monkeypatch.setattr(it.discord, "listen", lambda _: asyncio.Event().wait(), raising=False)
    it.clock.seconds += 60
    body = {"name": "Help", "message": {"content": "meanwhile"}}
    await it.call("create_thread", body, channel_id=NEWS)
    it.discord.before("read_on", wait_for_post)
    assert await it.finish() == {}


async def test_finish_stops_at_a_connected_channel_that_it_cannot_read_again(it):
    it.discord.community.channels[:] = [it.discord.channel(TALK)]  # It gets all the hooks.
    it.discord.before("read_on", DENIED)
    with pytest.raises(ImportSourceError, match="bridge_unreadable"):
        await it.finish()


async def test_the_ledger_ignores_a_reaction_that_leaves_a_new_message(it):
    [id] = await it.send("a")
    for name in ("add_my_message_reaction", "delete_my_message_reaction"):
        await it.call(name, channel_id=TALK, message_id=id, emoji_name="🎉")
    await it.queue_changes()
    assert UNMARKED not in await ledger.load_imported_ids(it.runtime, OLD)


async def test_the_list_of_members_is_read_again_after_a_failure(it, monkeypatch):
    async def iter_member_states():
        if next(failures, None):
            raise DENIED
        yield BridgeMember(id=EVE, timeout_until_ms=1 << 50)
        has_read.set()

    failures, has_read = iter([True]), asyncio.Event()
    monkeypatch.setattr(service, "POLL_INTERVAL_S", 0.01)
    gap = RemoteEvent(has_gap=True)
    monkeypatch.setattr(it.discord, "listen", lambda on_event: on_event(gap), raising=False)
    monkeypatch.setattr(it.discord, "iter_member_states", iter_member_states, raising=False)
    task = asyncio.create_task(service.run_bridge(it.job))
    try:
        await wait_until(has_read.is_set)
    finally:
        await service.cancel_tasks([task])
