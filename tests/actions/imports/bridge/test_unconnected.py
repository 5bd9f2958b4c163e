"""Moderation covers the channels that only sync from Discord, and leaves their history whole."""

from datetime import UTC, datetime
from unittest.mock import AsyncMock

import pytest

from hearth.actions.imports.bridge import copier
from hearth.core.errors import UNKNOWN_MEMBER, ApiError
from hearth.core.imports.foreign import ForeignEmoji, ForeignOverwrite, ForeignReaction, ForeignUser
from hearth.core.imports.ports import ImportSourceError
from hearth.core.permissions import P
from tests.support.actions.app import BOB
from tests.support.actions.fake_bridge import DENIED
from tests.support.actions.fake_source import EVE, NEWS, OLD, TALK, THREAD
from tests.support.actions.import_runs import losses

ZOE = ForeignUser(id=OLD + 97, username="zoe")
SANCTIONS = ["ban", "claimed_ban", "automod", "timeout", "mute"]


def stamp(it, offset_s=0):
    it.clock.seconds += 1
    return datetime.fromtimestamp(it.clock.wall() + offset_s, UTC).isoformat()


async def sanction(it, kind):
    if kind == "automod":
        await it.block("spam")
    elif kind == "ban":
        await it.call("ban_user_from_guild", {}, user_id=EVE)
    elif kind == "claimed_ban":
        await it.claim()
        await it.call("ban_user_from_guild", {}, user_id=BOB)
    elif kind == "timeout":
        await it.claim()
        body = {"communication_disabled_until": stamp(it, 3600)}
        await it.call("update_guild_member", body, user_id=BOB)
    else:
        await it.claim()
        await it.overwrite(BOB, P.SEND_MESSAGES | P.SEND_MESSAGES_IN_THREADS)


@pytest.mark.parametrize("kind", SANCTIONS)
async def test_a_sync_rejects_only_what_was_written_after_a_sanction(imported, kind):
    it = imported
    await it.connect(NEWS)
    it.discord.write("earlier spam")
    await sanction(it, kind)
    it.discord.write("spam")
    it.discord.write("spam", THREAD)
    it.discord.write("", type=7)  # A join doesn't count as a rejected message.
    thread = it.discord.add_thread("spam")
    it.discord.write("reply", thread.id, author=ZOE)
    await it.sync()
    assert (await it.texts(), await it.texts(THREAD)) == (["earlier spam"], ["word0"])
    assert (await it.call("get_channel", channel_id=thread.id))["name"] == "[Deleted]"
    assert await it.texts(thread.id) == ["reply"]
    old = it.discord.said[THREAD][0]
    old.content, old.edited_timestamp = "spam", stamp(it)
    it.discord.channel(THREAD).name, it.discord.channel(THREAD).owner_id = "spam", EVE
    await it.job.save(follow=False)
    assert await it.finish() == {"bridge_rejected": 3}
    it.discord.write("last spam")
    await it.sync()
    assert sum(gap["count"] for gap in (await it.call("get_bridge"))["gaps"]) == 4
    assert (await it.texts(), it.discord.refused) == (["earlier spam"], [])
    assert "spam" not in str(await it.texts(THREAD))
    assert (await it.call("get_channel", channel_id=THREAD))["name"] == "[Deleted]"


@pytest.mark.parametrize("follow", [False, True])
async def test_only_an_import_that_syncs_applies_the_rules(imported, follow):
    it = imported
    await it.block("spam")
    it.discord.write("spam")
    await it.job.save(follow=follow, fetched_at_ms=None)
    await it.sync()
    assert await it.texts() == ([] if follow else ["spam"])
    assert losses(await it.move.shown()).get("bridge_rejected", 0) == follow


async def test_a_rejection_outlasts_its_ban_and_leaves_no_poll_or_reaction(imported):
    it = imported
    await sanction(it, "ban")
    answers = [{"answer_id": 1, "poll_media": {"text": "a"}}]
    poll = {"question": {"text": "spam"}, "answers": answers, "expiry": stamp(it, 3600)}
    it.discord.write("", poll=poll)
    users = [ForeignUser(id=EVE), ZOE]
    reaction = ForeignReaction(emoji=ForeignEmoji(name="🎉"), count=2, users=users)
    it.discord.write("fine", author=ZOE, reactions=[reaction])
    await it.sync()
    await it.call("unban_user_from_guild", {}, user_id=EVE)
    await it.runtime.write([], await it.runtime.metadata.list_import_cursors(it.job.run.id))
    await it.sync()
    [copy] = await it.call("list_messages", channel_id=TALK)
    assert (copy["content"], copy["reactions"][0]["count"]) == ("fine", 1)


async def test_a_read_only_mirror_keeps_syncing_and_a_rule_can_merely_alert(imported):
    it = imported
    await it.overwrite(OLD, P.SEND_MESSAGES)
    await it.block("odd", {"type": 2, "metadata": {"channel_id": str(TALK)}})
    it.discord.write("odd")
    thread = it.discord.add_thread("Ownerless", owner_id=None)
    await it.sync()
    messages = await it.call("list_messages", channel_id=TALK)
    assert sorted(each["type"] for each in messages) == [0, 24]
    assert (await it.call("get_channel", channel_id=thread.id))["name"] == "Ownerless"


async def test_a_failed_check_decides_nothing(imported):
    it = imported
    await sanction(it, "mute")
    it.discord.write("spam")
    it.discord.before("get_access", DENIED)
    with pytest.raises(ImportSourceError, match="source_unreachable"):
        await it.sync()
    await it.sync()
    assert (await it.texts(), losses(await it.move.shown())["bridge_rejected"]) == ([], 1)


@pytest.mark.parametrize("error", [KeyError(), ApiError(UNKNOWN_MEMBER)], ids=["bug", "4xx"])
@pytest.mark.parametrize("is_connected", [False, True])
async def test_only_a_verdict_rejects(imported, caplog, error, is_connected):
    it = imported
    await it.connect(TALK if is_connected else NEWS)
    it.discord.write("fine")
    thread = it.discord.add_thread("Title")
    it.discord.write("reply", thread.id)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(copier, "require_unsanctioned", AsyncMock(side_effect=error))
        await (it.settle() if is_connected else it.sync())
    assert "failed to copy" in caplog.text
    caplog.clear()
    assert (await it.finish(), await it.texts(), it.discord.refused) == ({}, ["fine"], [])
    id = (await it.threads())["Title"] if is_connected else thread.id
    copy = await it.call("get_channel", channel_id=id)
    assert (copy["name"], await it.texts(id)) == ("Title", ["reply"])


async def test_a_failed_check_keeps_a_title_and_is_repeated(it):
    thread = it.discord.add_thread("Old")
    it.discord.write("reply", thread.id)
    await it.settle()
    thread.name = "New"
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(copier, "screen_texts", AsyncMock(side_effect=ApiError(UNKNOWN_MEMBER)))
        await it.compare()
    assert "Old" in await it.threads()
    await it.compare()
    assert "New" in await it.threads()


async def test_finish_changes_nothing_in_a_channel_whose_history_is_hidden(imported):
    it, old = imported, imported.discord.said[THREAD][0]
    await it.connect(NEWS)
    await it.pick(False)
    old.content, old.edited_timestamp = "edited", stamp(it)
    it.discord.permissions &= ~P.READ_MESSAGE_HISTORY
    assert (await it.finish(), await it.texts(THREAD)) == ({}, ["word0"])


async def test_a_ban_that_deletes_messages_covers_those_that_arrive_later(imported):
    it = imported
    it.discord.write("history")
    it.clock.seconds += 7200
    it.discord.write("spam")
    await it.call("ban_user_from_guild", {"delete_message_seconds": 3600}, user_id=EVE)
    await it.runtime.tasks.wait("ban-sweep")
    await it.sync()
    assert await it.texts() == ["history"]


@pytest.mark.parametrize("follow", [False, True])
async def test_without_a_bridge_a_channel_that_became_private_waits(imported, follow):
    it = imported
    await it.job.save(follow=follow)
    hidden = ForeignOverwrite(id=OLD, type=0, deny=P.VIEW_CHANNEL)
    it.discord.channel(TALK).permission_overwrites = [hidden]
    it.discord.write("secret")
    it.discord.write("secret", THREAD)
    await it.sync()
    await it.sync()
    [notice] = await it.call("list_messages", channel_id=TALK)
    assert "has stopped syncing" in notice["content"]
    assert "secret" not in await it.texts(THREAD)
    assert losses(await it.move.shown())["bridge_held"] == 1
    assert await it.runtime.metadata.list_bridged_channels(OLD, it.job.run.id) == []
    await it.overwrite(OLD, P.VIEW_CHANNEL)
    await it.sync()
    assert "secret" in await it.texts()
    assert "secret" in await it.texts(THREAD)
    assert "bridge_held" not in losses(await it.move.shown())


async def test_a_source_without_permissions_holds_no_channel(imported):
    it = imported
    it.discord.channel(TALK).permission_overwrites = None
    it.discord.channel(TALK).nsfw = True
    it.discord.write("new")
    await it.sync()
    assert await it.texts() == ["new"]
