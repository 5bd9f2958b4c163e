"""The list of recent mentions: its content, access and age."""

from collections.abc import AsyncIterator
from typing import Any
from unittest.mock import AsyncMock

import pytest

from hearth.actions.messages.consumers import unread
from hearth.actions.users import mentions
from hearth.core.errors import UNKNOWN_MESSAGE, USERS_ONLY
from hearth.core.guilds.members import Member
from hearth.core.permissions import P
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.users.models import User
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness

DAY_S = 86_400
BOT = 1005


@pytest.fixture(params=[1, 2], ids=["leader", "cluster"])
async def app(request: pytest.FixtureRequest) -> AsyncIterator[AppHarness]:
    env = await AppHarness.build(request.param)
    env.clock.seconds += 10
    yield env
    await env.close()


async def say(app: AppHarness, who: int, content: str, channel: int = TEXT) -> int:
    app.clock.seconds += 2  # Stay within the rate limits.
    sent = await app.call("create_message", who, {"content": content}, channel_id=channel)
    return int(sent["id"])


async def listed(app: AppHarness, who: int, **query: Any) -> list[str]:
    """Return the text of the listed messages, after all sent messages have been counted."""
    while await app.run_job(unread.step):
        pass
    requested = {name: str(value) for name, value in query.items()}
    found = await app.call("list_recent_mentions", who, query=requested)
    return [item["content"] for item in found]


async def test_mentions_are_listed_newest_first(app: AppHarness):
    await say(app, BOB, f"one <@{CAT}>")
    await say(app, ANN, f"two <@&{MODS}>")
    last = await say(app, ANN, "three @everyone")
    await say(app, ANN, "nobody")
    direct, role, everyone = f"one <@{CAT}>", f"two <@&{MODS}>", "three @everyone"
    assert await listed(app, CAT) == [everyone, role, direct]
    assert await listed(app, BOB) == [everyone]
    # A user's own messages are not in their list.
    assert await listed(app, ANN) == []
    assert await listed(app, CAT, roles="false") == [everyone, direct]
    assert await listed(app, CAT, everyone="false") == [role, direct]
    assert await listed(app, CAT, roles="false", everyone="false") == [direct]
    assert await listed(app, CAT, limit=1) == [everyone]
    assert await listed(app, CAT, before=last) == [role, direct]
    assert await listed(app, CAT, before=last, limit=1) == [role]
    assert await listed(app, CAT, guild_id=GUILD) == [everyone, role, direct]
    assert await listed(app, CAT, guild_id=TEXT) == []
    (shown,) = await app.call("list_recent_mentions", BOB, query={})
    assert (shown["id"], shown["channel_id"]) == (str(last), str(TEXT))
    assert shown["author"]["username"] == "ann"


async def test_a_message_with_two_mentions_is_listed_once(app: AppHarness):
    await say(app, ANN, f"<@{CAT}> <@&{MODS}> @everyone")
    assert len(await listed(app, CAT)) == 1


async def test_mentions_in_hidden_channels_are_not_listed(app: AppHarness):
    first = await say(app, ANN, f"hidden <@{CAT}> <@{BOB}> @everyone", HIDDEN)
    await say(app, ANN, f"open <@{CAT}>")
    assert await listed(app, CAT) == [f"open <@{CAT}>", f"hidden <@{CAT}> <@{BOB}> @everyone"]
    assert await listed(app, BOB) == []
    app.take_events()
    await app.expect_error(UNKNOWN_MESSAGE, "delete_recent_mention", BOB, message_id=first)
    await app.call("delete_guild_member_role", ANN, guild_id=GUILD, user_id=CAT, role_id=MODS)
    assert await listed(app, CAT) == [f"open <@{CAT}>"]
    app.take_events()
    await app.expect_error(UNKNOWN_MESSAGE, "delete_recent_mention", CAT, message_id=first)
    await app.call("delete_guild_member", ANN, guild_id=GUILD, user_id=CAT)
    assert await listed(app, CAT) == []
    # After rejoining, a member does not see earlier mentions.
    app.clock.seconds += 1
    now = app.leader.wall_ms()
    await app.leader.save(
        [Member(guild_id=GUILD, user_id=CAT, joined_at_ms=now)], aggregate_id=GUILD
    )
    app.leader.aggregates.clear()
    app.entry.aggregates.clear()
    assert await listed(app, CAT) == []
    await say(app, ANN, f"again <@{CAT}>")
    assert await listed(app, CAT) == [f"again <@{CAT}>"]


async def test_mentions_need_the_message_history_permission(app: AppHarness):
    await say(app, ANN, f"<@{BOB}>")
    assert len(await listed(app, BOB)) == 1
    shut = {"type": 1, "allow": "0", "deny": str(int(P.READ_MESSAGE_HISTORY))}
    await app.call("set_channel_permission_overwrite", ANN, shut, channel_id=TEXT, overwrite_id=BOB)
    assert await listed(app, BOB) == []


async def test_mentions_by_blocked_users_are_not_listed(app: AppHarness):
    await say(app, BOB, f"<@{CAT}>")
    assert len(await listed(app, CAT)) == 1
    await app.call("create_relationship", CAT, {"type": 2}, user_id=BOB)
    assert await listed(app, CAT) == []
    await app.call("delete_relationship", CAT, user_id=BOB)
    assert len(await listed(app, CAT)) == 1


async def test_deleted_messages_and_removed_mentions_are_not_listed(app: AppHarness):
    at = {"channel_id": TEXT}
    first = await say(app, ANN, f"a <@{CAT}>")
    second = await say(app, ANN, f"b <@{CAT}>")
    third = await say(app, ANN, "@everyone")
    assert len(await listed(app, CAT)) == 3
    await app.call("update_message", ANN, {"content": "b"}, **at, message_id=second)
    await app.call("update_message", ANN, {"content": "c"}, **at, message_id=third)
    # This includes messages deleted before they were counted.
    await app.call("delete_message", ANN, **at, message_id=first)
    assert await app.call("list_recent_mentions", CAT, query={}) == []
    assert await listed(app, CAT) == []


async def test_a_page_of_mentions_continues_after_outdated_ones(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(mentions, "PAGE_SIZE", 2)
    await set_keywords(app, CAT, "deploy")
    for number in range(7):
        last = await say(app, ANN, "deploy" if number in (2, 3, 4, 5) else f"{number} <@{CAT}>")
        await app.run_job(unread.step)
    await app.call("ack_message", CAT, channel_id=TEXT, message_id=last)
    await app.flush_read_states()
    await set_keywords(app, CAT)
    assert await listed(app, CAT, limit=2) == [f"6 <@{CAT}>", f"1 <@{CAT}>"]
    assert len(await listed(app, CAT)) == 3
    monkeypatch.setattr(mentions, "MAX_PAGES", 1)
    assert await listed(app, CAT) == [f"6 <@{CAT}>"]


async def test_a_dismissed_mention_does_not_return(app: AppHarness):
    first = await say(app, ANN, f"a <@{CAT}> <@{BOB}>")
    await say(app, ANN, f"b <@{CAT}>")
    assert len(await listed(app, CAT)) == 2
    app.commits.clear()
    await app.call("delete_recent_mention", CAT, message_id=first)
    ((event,),) = [commit.events for commit in app.commits]
    assert (event.name, event.user_id) == ("RECENT_MENTION_DELETE", CAT)
    assert event.data(app.entry.null_aggregate) == {
        "message_id": str(first),
        "channel_id": str(TEXT),
    }
    app.commits.clear()
    assert await listed(app, CAT) == [f"b <@{CAT}>"]
    assert len(await listed(app, BOB)) == 1
    assert (await mention_count(app, CAT), await mention_count(app, BOB)) == (1, 1)
    await app.expect_error(UNKNOWN_MESSAGE, "delete_recent_mention", CAT, message_id=first)
    for wrong in (0, 1, (1 << 63) - 1):
        await app.expect_error(UNKNOWN_MESSAGE, "delete_recent_mention", CAT, message_id=wrong)


async def test_a_dismissal_can_be_undone(app: AppHarness):
    sent = await say(app, ANN, f"a <@{CAT}> <@{BOB}>")
    for user_id in (BOB, CAT):
        assert await listed(app, user_id)
        await app.call("delete_recent_mention", user_id, message_id=sent)
    app.take_events()
    await app.call("restore_recent_mention", CAT, message_id=sent)
    assert app.take_events() == ["RECENT_MENTION_RESTORE"]
    assert (len(await listed(app, CAT)), await mention_count(app, CAT)) == (1, 1)
    assert await listed(app, BOB) == []
    await app.expect_error(UNKNOWN_MESSAGE, "restore_recent_mention", CAT, message_id=1)


async def test_dms_list_only_real_mentions(app: AppHarness):
    created = await app.call("create_dm", ANN, {"recipients": [str(BOB), str(CAT)]})
    channel = int(created["id"])
    await say(app, ANN, "hi", channel)
    await say(app, ANN, f"hi <@{CAT}>", channel)
    assert await listed(app, CAT) == [f"hi <@{CAT}>"]
    assert await listed(app, BOB) == []
    assert await listed(app, CAT, guild_id=GUILD) == []
    await app.call("delete_group_dm_user", ANN, channel_id=channel, user_id=CAT)
    assert await listed(app, CAT) == []


async def test_mentions_are_listed_for_a_week_or_until_they_are_read(app: AppHarness):
    old = await say(app, ANN, f"old <@{CAT}>")
    app.clock.seconds += 4 * DAY_S
    await say(app, ANN, f"new <@{CAT}>")
    assert len(await listed(app, CAT)) == 2
    app.clock.seconds += 4 * DAY_S
    assert len(await listed(app, CAT)) == await mention_count(app, CAT) == 2
    await app.call("ack_message", CAT, channel_id=TEXT, message_id=old)
    await app.flush_read_states()
    assert await listed(app, CAT) == [f"new <@{CAT}>"]
    app.take_events()
    await app.expect_error(UNKNOWN_MESSAGE, "delete_recent_mention", CAT, message_id=old)


async def test_a_deleted_mention_leaves_the_count(app: AppHarness):
    first = await say(app, ANN, f"one <@{CAT}>")
    await say(app, ANN, f"two <@{CAT}>")
    await listed(app, CAT)
    assert await app.call("get_mention_count", CAT, channel_id=TEXT) == {"mention_count": 2}
    await app.call("delete_message", ANN, channel_id=TEXT, message_id=first)
    await listed(app, CAT)
    assert await app.call("get_mention_count", CAT, channel_id=TEXT) == {"mention_count": 1}


async def test_bots_have_no_list_of_mentions(app: AppHarness):
    app.bots.add(BOB)
    await app.expect_error(USERS_ONLY, "list_recent_mentions", BOB)
    await app.expect_error(USERS_ONLY, "delete_recent_mention", BOB, message_id=1)


async def badge(app: AppHarness, who: int, *targets: int) -> dict[int, int]:
    return await app.leader.metadata.mention_counts(who, [who, *targets])


async def trimmed(app: AppHarness) -> int:
    """Trim old mentions after counting all sent messages, and return how many were deleted."""
    while await app.run_job(unread.step):
        pass
    return await mentions.trim_mentions(app.leader)


async def test_read_mentions_are_deleted_after_a_week(app: AppHarness):
    for number in range(3):
        sent = await say(app, ANN, f"{number} <@{CAT}> <@{BOB}>")
    await app.leader.save([User(id=BOT, username="bot", bot=True)])
    await say(app, ANN, f"<@{BOT}>")
    await say(app, ANN, "@everyone")
    await app.call("ack_message", BOB, channel_id=TEXT, message_id=sent)
    await app.flush_read_states()
    assert await trimmed(app) == 0
    app.clock.seconds += 8 * DAY_S
    # These are the mentions of Bob and of the bot, which never reads anything.
    assert await trimmed(app) == 4
    assert await trimmed(app) == 0
    assert await badge(app, CAT, GUILD) == {TEXT: 4}
    assert await badge(app, BOB, GUILD) == {TEXT: 1}
    app.clock.seconds += 30 * DAY_S
    assert await trimmed(app) == 1
    assert await badge(app, CAT, GUILD) == {TEXT: 3}
    assert await badge(app, BOB, GUILD) == {}


@pytest.mark.low_thresholds
async def test_mentions_in_a_dm_are_kept_until_everyone_has_read_them(app: AppHarness):
    created = await app.call("create_dm", ANN, {"recipients": [str(BOB), str(CAT)]})
    channel = int(created["id"])
    sent = await say(app, ANN, "hi", channel)
    where = {"channel_id": channel, "message_id": sent}
    await app.call("ack_message", BOB, **where)
    app.clock.seconds += 40 * DAY_S
    await app.flush_read_states()
    assert await trimmed(app) == 0
    assert await badge(app, CAT, channel) == {channel: 1}
    await app.call("ack_message", CAT, **where)
    await app.flush_read_states()
    assert await trimmed(app) == 1


async def test_old_mentions_are_deleted_in_several_batches(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("hearth.store.metadata.queries.read_states.TRIM_BATCH_SIZE", 3)
    for number in range(5):
        sent = await say(app, ANN, f"{number} <@{CAT}> <@{BOB}> <@&{MODS}>")
        await app.call("ack_message", BOB, channel_id=TEXT, message_id=sent)
    await app.flush_read_states()
    app.clock.seconds += 8 * DAY_S
    assert await trimmed(app) == 5
    assert await badge(app, CAT, MODS) == {TEXT: 5}


async def test_a_dismissal_is_deleted_with_its_mention(app: AppHarness):
    sent = await say(app, ANN, f"<@{CAT}>")
    await listed(app, CAT)
    await app.call("delete_recent_mention", CAT, message_id=sent)
    store = app.leader.metadata
    assert len((await store.user_state(CAT)).dismissed_mentions) == 1
    await trimmed(app)
    assert len((await store.user_state(CAT)).dismissed_mentions) == 1
    app.clock.seconds += 8 * DAY_S
    await trimmed(app)
    assert (await listed(app, CAT), await badge(app, CAT)) == ([], {})
    await app.call("ack_message", CAT, channel_id=TEXT, message_id=sent)
    await app.flush_read_states()
    await trimmed(app)
    assert (await store.user_state(CAT)).dismissed_mentions == []


async def test_a_dismissed_mention_in_a_dm_is_still_an_unread_message(app: AppHarness):
    channel = int((await app.call("create_dm", ANN, {"recipients": [str(BOB), str(CAT)]}))["id"])
    sent = await say(app, ANN, f"<@{CAT}>", channel)
    await listed(app, CAT)
    await app.call("delete_recent_mention", CAT, message_id=sent)
    assert await badge(app, CAT, channel) == {channel: 1}
    # In a muted DM, only mentions count.
    assert await badge(app, CAT) == {}


async def mention_count(app: AppHarness, who: int) -> int:
    await listed(app, who)
    return (await app.call("get_unread_state", who, channel_id=TEXT))["mention_count"]


async def set_keywords(app: AppHarness, who: int, *keywords: str) -> None:
    await app.call("update_notification_preferences", who, {"keywords": [*keywords]})


async def test_keywords_count_as_mentions(app: AppHarness):
    await set_keywords(app, BOB, "deploy", "Release party", "C++")
    await say(app, BOB, "I deploy")
    hits = ["we **DEPLOY** now", f"<@{BOB}> release party!", "in C++"]
    for text in (*hits, "deployment", "release notes", "https://a.test/deploy"):
        await say(app, ANN, text)
    secret = await say(app, ANN, "deploy in secret", HIDDEN)
    assert await listed(app, BOB) == hits[::-1]
    assert (await mention_count(app, BOB), await mention_count(app, CAT)) == (3, 0)
    assert await app.leader.metadata.message_mentions([(HIDDEN, secret)]) == []

    await set_keywords(app, BOB)
    await set_keywords(app, CAT, "deploy")
    await say(app, ANN, "deploy again")
    assert (await mention_count(app, BOB), await mention_count(app, CAT)) == (3, 1)
    # The matches of a removed keyword still count, so they are still listed.
    assert await listed(app, BOB) == hits[::-1]


async def test_keywords_are_listed_from_threads_that_the_user_has_not_joined(app: AppHarness):
    await set_keywords(app, BOB, "deploy")
    for kind in (11, 12):
        thread = await app.call("create_thread", ANN, {"name": "a", "type": kind}, channel_id=TEXT)
        for text in (f"deploy {kind}", "@everyone"):
            await say(app, ANN, text, int(thread["id"]))
    assert await listed(app, BOB) == ["deploy 11"]
    states = await app.call("list_unread_states", BOB, guild_id=GUILD)
    assert [state["message_count"] for state in states if state["message_count"]] == [2]


@pytest.mark.parametrize("mention", [f"<@{CAT}>", f"<@&{MODS}>", "@here", "deploy"])
async def test_an_edit_removes_a_mention_but_adds_none(app: AppHarness, mention: str):
    await set_keywords(app, CAT, "deploy")
    at = {"channel_id": TEXT, "message_id": await say(app, ANN, mention)}
    assert await mention_count(app, CAT) == 1
    for content, count in ((f"{mention}!", 1), ("never mind", 0), (mention, 0)):
        await app.call("update_message", ANN, {"content": content}, **at)
        assert await mention_count(app, CAT) == count


async def test_an_edit_right_after_sending_adds_no_mention(app: AppHarness):
    at = {"channel_id": TEXT, "message_id": await say(app, ANN, "hello")}
    app.leader.mentions.is_dirty = True  # As the running consumer's hook does.
    await app.call("update_message", ANN, {"content": f"<@{CAT}>"}, **at)
    assert await mention_count(app, CAT) == 0


async def test_counting_an_own_message_keeps_a_later_read_position(app: AppHarness):
    await say(app, BOB, "question")
    answer = await say(app, ANN, f"<@{BOB}>")
    await app.call("ack_message", BOB, channel_id=TEXT, message_id=answer)
    await app.leader.read_states.flush()
    assert await mention_count(app, BOB) == 0
    states = {int(s["id"]): s for s in await app.call("list_unread_states", BOB, guild_id=GUILD)}
    assert states[TEXT]["last_read_id"] == states[TEXT]["last_message_id"] == str(answer)
    assert HIDDEN not in states


async def test_muting_all_dms_clears_their_badges(app: AppHarness):
    dm = int((await app.call("create_dm", ANN, {"recipient_id": str(BOB)}))["id"])
    await say(app, ANN, "hello", dm)
    await listed(app, BOB)
    for muted, count in ((False, 1), (True, 0)):
        await app.call("update_notification_settings", BOB, {"muted": muted}, guild_id="@me")
        assert (await app.call("get_unread_state", BOB, channel_id=dm))["mention_count"] == count


async def test_edits_and_unread_marks_survive_a_database_outage(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    sent = await app.call("create_message", ANN, {"content": f"<@{BOB}>"}, channel_id=TEXT)
    outage = AsyncMock(side_effect=DatabaseUnavailableError("down", retry_s=1))
    monkeypatch.setattr(app.leader.metadata, "message_mentions", outage)
    calls = {
        "update_message": {"content": "x"},
        "ack_message": {"manual": True, "mention_count": 0},
    }
    for name, body in calls.items():
        app.leader.mentions.is_dirty = True
        await app.call(name, ANN, body, channel_id=TEXT, message_id=int(sent["id"]))
    assert outage.await_count == 2
