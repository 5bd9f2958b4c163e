"""Raid protection: the alarm, the queue and the pauses."""

from typing import Any

import pytest

from hearth.core.errors import CANNOT_MESSAGE_USER, INVITES_PAUSED, MISSING_PERMISSIONS, ApiError
from hearth.core.messages.events import MessageCreate
from hearth.core.permissions import P
from hearth.core.serialization import timestamp
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.oauth import APP, add_bot, create_application, obtain_tokens
from tests.support.actions.onboarding import (
    DAN,
    DAY_MS,
    add_old_members,
    call_in_guild,
    create_accounts,
    create_invite,
    form_errors,
    get_member,
    set_mod_permissions,
    wait_for_tasks,
)

RAIDER = 50_000


async def established(app: AppHarness, members: int = 60) -> str:
    """Give the guild members of long standing; return the code of an invite."""
    await add_old_members(app, [(30 + i % 300) * DAY_MS for i in range(members)])
    await set_mod_permissions(app, P.KICK_MEMBERS)
    return await create_invite(app)


async def arrive(app: AppHarness, code: str, count: int, gap_s: float, first: int = RAIDER) -> None:
    for item in await create_accounts(app, first, count):
        app.clock.seconds += gap_s
        await app.call("accept_invite", item, code=code)


async def waiting(app: AppHarness) -> list[int]:
    return [int(item["user"]["id"]) for item in await call_in_guild(app, "list_raid_queue")]


async def write(app: AppHarness, who: int) -> bool:
    """Send a message; return whether that was allowed."""
    try:
        await app.call("create_message", who, {"content": "spam"}, channel_id=TEXT)
    except ApiError as refused:
        assert refused.error is MISSING_PERMISSIONS  # noqa: PT017
        return False
    await wait_for_tasks("judge-newcomers")
    return True


@pytest.mark.parametrize("app", [1], indirect=True)
@pytest.mark.parametrize(("gap_s", "messages"), [(0.06, 1), (2, 4)], ids=["fast", "talkative"])
async def test_a_raid_of_500_on_1000_members(app: AppHarness, gap_s: float, messages: int) -> None:
    code = await established(app, 997)
    await call_in_guild(app, "update_guild", ANN, {"system_channel_id": TEXT})
    before = set((await app.snapshot()).members)
    app.take_events()
    for item in await create_accounts(app, RAIDER, 500):
        app.clock.seconds += gap_s
        await app.call("accept_invite", item, code=code)
        for _ in range(messages):
            if not await write(app, item):
                break
    received = [event for commit in app.commits for event in commit.events]
    seen = [e for e in received if isinstance(e, MessageCreate) and e.message.author_id >= RAIDER]
    assert 0 < len(seen) <= 20, "greetings count too"
    assert await write(app, BOB)
    done = await call_in_guild(app, "decide_raid_queue", CAT, {"action": "kick"})
    assert (len(done["user_ids"]), done["waiting"]) == (500, 0)
    assert set((await app.snapshot()).members) == before
    await wait_for_tasks("ban-sweep")
    left = await app.call("list_messages", BOB, channel_id=TEXT)
    assert [item["author"]["username"] for item in left] == ["bob", "Hearth"]


async def test_the_alarm_holds_earlier_newcomers_and_alerts_moderators(app: AppHarness) -> None:
    code = await established(app)
    await call_in_guild(app, "update_guild", ANN, {"safety_alerts_channel_id": HIDDEN})
    await arrive(app, code, 1, 1, first=DAN)
    app.clock.seconds += 700
    await arrive(app, code, 9, 1)
    assert await waiting(app) == []
    await arrive(app, code, 2, 1, first=RAIDER + 9)
    assert await waiting(app) == list(range(RAIDER, RAIDER + 11))
    assert (await get_member(app, RAIDER))["pending"] is True
    assert [await write(app, item) for item in (RAIDER, DAN)] == [False, True]
    incidents = (await call_in_guild(app, "get_guild", BOB))["incidents_data"]
    assert incidents["invites_disabled_until"] > incidents["raid_detected_at"]
    (alert,) = await app.call("list_messages", CAT, channel_id=HIDDEN)
    assert "10 accounts" in alert["content"]
    assert (alert["mentions"][0]["id"], alert["mention_roles"]) == (str(ANN), [str(MODS)])


async def test_letting_all_in_ends_the_alarm_for_an_hour(app: AppHarness) -> None:
    code = await established(app)
    await arrive(app, code, 10, 1)
    await call_in_guild(app, "decide_raid_queue", CAT, {"action": "admit"})
    assert await write(app, RAIDER)
    assert (await call_in_guild(app, "get_guild"))["incidents_data"] is None
    await arrive(app, code, 12, 1, first=RAIDER + 100)
    assert await waiting(app) == []
    app.clock.seconds += 3600
    await arrive(app, code, 10, 1, first=RAIDER + 200)
    assert len(await waiting(app)) == 10


async def test_a_pause_from_a_clock_that_was_ahead_is_over(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    code = await established(app)
    await arrive(app, code, 10, 1)
    with monkeypatch.context() as wrong:
        wrong.setattr(app.clock, "wall", lambda wall=app.clock.wall: wall() + 86_400)
        await call_in_guild(app, "update_raid_protection", ANN, {"active": True})
        await call_in_guild(app, "decide_raid_queue", CAT, {"action": "admit"})
    await arrive(app, code, 10, 1, first=RAIDER + 100)
    assert len(await waiting(app)) == 10


async def test_a_decision_touches_only_the_queue(app: AppHarness) -> None:
    code = await established(app)
    await arrive(app, code, 10, 1)
    app.take_events()
    ban = {"action": "ban", "user_ids": [RAIDER, BOB]}
    await app.expect_error(MISSING_PERMISSIONS, "decide_raid_queue", CAT, ban, guild_id=GUILD)
    done = await call_in_guild(app, "decide_raid_queue", ANN, ban)
    assert done == {"user_ids": [str(RAIDER)], "waiting": 9}
    assert len(await call_in_guild(app, "list_guild_bans")) == 1
    await call_in_guild(
        app, "decide_raid_queue", CAT, {"action": "admit", "user_ids": [RAIDER + 1]}
    )
    app.clock.seconds += 3600
    await arrive(app, code, 1, 1, first=DAN)
    assert await waiting(app) == list(range(RAIDER + 2, RAIDER + 10)), "the queue outlasts"


async def test_the_first_evening_of_a_community_raises_no_alarm(app: AppHarness) -> None:
    await arrive(app, await create_invite(app), 60, 0.2)
    assert await waiting(app) == []
    state = await call_in_guild(app, "get_raid_protection")
    assert (state["limit"], state["longer_limits"]) == (100, [])


async def test_moderators_set_a_limit_and_raise_the_alarm_by_hand(app: AppHarness) -> None:
    code = await create_invite(app)
    await arrive(app, code, 2, 1)
    state = await call_in_guild(app, "update_raid_protection", ANN, {"active": True})
    assert state["waiting"] == 2
    patch: dict[str, Any] = {"active": False, "joins_per_minute": 3, "enabled": False}
    assert (await call_in_guild(app, "update_raid_protection", ANN, patch))["active_until"] is None
    await arrive(app, code, 3, 1, first=RAIDER + 2)
    assert len(await waiting(app)) == 2
    await call_in_guild(app, "update_raid_protection", ANN, {"enabled": True})
    await arrive(app, code, 1, 1, first=DAN)
    assert len(await waiting(app)) == 6


async def test_invites_pause_until_their_time(app: AppHarness) -> None:
    code, now = await create_invite(app), app.leader.wall_ms()
    await create_accounts(app)
    name = "update_guild_incident_actions"
    late = {"dms_disabled_until": timestamp(now + 2 * DAY_MS), "invites_disabled_until": None}
    assert "dms_disabled_until" in await form_errors(app, name, ANN, late)
    pause = {"invites_disabled_until": timestamp(now + 60_000)}
    assert await call_in_guild(app, name, ANN, pause) == {**pause, "dms_disabled_until": None}
    assert app.take_events() == ["GUILD_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    await app.expect_error(INVITES_PAUSED, "accept_invite", DAN, code=code)
    app.clock.seconds += 60
    assert (await app.call("accept_invite", DAN, code=code))["new_member"]


async def test_pauses_and_the_queue_stop_dms_except_with_moderators(app: AppHarness) -> None:
    async def reaches(writer: int, reader: int) -> bool:
        try:
            dm = await app.call("create_dm", writer, {"recipient_id": reader})
            await app.call("create_message", writer, {"content": "hi"}, channel_id=int(dm["id"]))
        except ApiError as refused:
            assert refused.error is CANNOT_MESSAGE_USER  # noqa: PT017
            return False
        return True

    await call_in_guild(app, "update_raid_protection", ANN, {"active": True})
    await arrive(app, await create_invite(app), 1, 1, first=DAN)
    assert [await reaches(DAN, BOB), await reaches(DAN, ANN)] == [False, True]
    pause = {"dms_disabled_until": timestamp(app.leader.wall_ms() + 60_000)}
    await call_in_guild(app, "update_guild_incident_actions", ANN, pause)
    assert [await reaches(BOB, CAT), await reaches(ANN, BOB)] == [False, True]
    app.clock.seconds += 60
    assert await reaches(BOB, CAT)


async def test_users_in_the_queue_cannot_rewrite_their_messages(app: AppHarness) -> None:
    await arrive(app, await create_invite(app), 1, 1)
    sent = await app.call("create_message", RAIDER, {"content": "hi"}, channel_id=TEXT)
    await call_in_guild(app, "update_raid_protection", ANN, {"active": True})
    app.take_events()
    at = {"channel_id": TEXT, "message_id": int(sent["id"])}
    await app.expect_error(MISSING_PERMISSIONS, "update_message", RAIDER, {"content": "spam"}, **at)
    await app.call("delete_message", RAIDER, **at)


async def test_a_bot_adds_users_to_a_guild_that_has_turned_invites_off(app: AppHarness) -> None:
    await create_application(app)
    await add_bot(app, ANN, 0)
    await create_accounts(app)
    granted = {"access_token": (await obtain_tokens(app, DAN, "guilds.join"))["access_token"]}
    await call_in_guild(app, "update_guild", ANN, {"features": ["INVITES_DISABLED"]})
    assert not (await call_in_guild(app, "add_guild_member", APP, granted, user_id=DAN))["pending"]


async def test_vanity_address_and_bots_lead_into_the_same_queue(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hearth.actions.guilds.join.MAX_RAID_QUEUE_SIZE", 2)
    await create_application(app)
    await add_bot(app, ANN, 0)
    first, second, third = await create_accounts(app, RAIDER, 3)
    granted = {"access_token": (await obtain_tokens(app, second, "guilds.join"))["access_token"]}
    await call_in_guild(app, "update_guild_vanity_url", ANN, {"code": "den"})
    await call_in_guild(app, "update_raid_protection", ANN, {"active": True})
    await app.call("accept_invite", first, code="den")
    assert (await call_in_guild(app, "add_guild_member", APP, granted, user_id=second))["pending"]
    assert await waiting(app) == [first, second]
    app.take_events()
    await app.expect_error(INVITES_PAUSED, "accept_invite", third, code="den")
