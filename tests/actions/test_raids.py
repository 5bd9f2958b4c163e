"""Raid protection: the alarm, the queue and the pauses; in one World and in two."""

from typing import Any

import pytest

from hearth.core.errors import CANNOT_MESSAGE_USER, INVITES_PAUSED, MISSING_PERMISSIONS, Refused
from hearth.core.events.messages import MessageCreate
from hearth.core.permissions import P
from hearth.core.wire import timestamp
from tests.actions.house import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, House
from tests.actions.newcomers import (
    DAN,
    DAY_MS,
    accounts,
    faults,
    finish,
    in_guild,
    invite,
    let_mods,
    member,
    old_members,
)
from tests.actions.oauth import APP, add_bot, application, tokens

RAIDER = 50_000


async def established(house: House, members: int = 60) -> str:
    """Give the guild members of long standing; return the code of an invite."""
    await old_members(house, [(30 + i % 300) * DAY_MS for i in range(members)])
    await let_mods(house, P.KICK_MEMBERS)
    return await invite(house)


async def arrive(house: House, code: str, count: int, gap_s: float, first: int = RAIDER) -> None:
    for each in await accounts(house, first, count):
        house.clock.seconds += gap_s
        await house.call("accept_invite", each, code=code)


async def waiting(house: House) -> list[int]:
    return [int(each["user"]["id"]) for each in await in_guild(house, "list_raid_queue")]


async def write(house: House, who: int) -> bool:
    """Send a message; return whether that was allowed."""
    try:
        await house.call("create_message", who, {"content": "spam"}, channel_id=TEXT)
    except Refused as refused:
        assert refused.error is MISSING_PERMISSIONS  # noqa: PT017
        return False
    await finish("judge-newcomers")
    return True


@pytest.mark.parametrize("house", [1], indirect=True)
@pytest.mark.parametrize(("gap_s", "messages"), [(0.06, 1), (2, 4)], ids=["fast", "talkative"])
async def test_a_raid_of_500_on_1000_members(house: House, gap_s: float, messages: int) -> None:
    code = await established(house, 997)
    await in_guild(house, "update_guild", ANN, {"system_channel_id": TEXT})
    before = set((await house.snapshot()).members)
    house.told()
    for each in await accounts(house, RAIDER, 500):
        house.clock.seconds += gap_s
        await house.call("accept_invite", each, code=code)
        for _ in range(messages):
            if not await write(house, each):
                break
    told = [event for commit in house.commits for event in commit.tell]
    seen = [e for e in told if isinstance(e, MessageCreate) and e.message.author_id >= RAIDER]
    assert 0 < len(seen) <= 20, "greetings count too"
    assert await write(house, BOB)
    done = await in_guild(house, "decide_raid_queue", CAT, {"action": "kick"})
    assert (len(done["user_ids"]), done["waiting"]) == (500, 0)
    assert set((await house.snapshot()).members) == before
    await finish("ban-sweep")
    left = await house.call("list_messages", BOB, channel_id=TEXT)
    assert [each["author"]["username"] for each in left] == ["bob", "Hearth"]


async def test_the_alarm_holds_earlier_newcomers_and_alerts_moderators(house: House) -> None:
    code = await established(house)
    await in_guild(house, "update_guild", ANN, {"safety_alerts_channel_id": HIDDEN})
    await arrive(house, code, 1, 1, first=DAN)
    house.clock.seconds += 700
    await arrive(house, code, 9, 1)
    assert await waiting(house) == []
    await arrive(house, code, 2, 1, first=RAIDER + 9)
    assert await waiting(house) == list(range(RAIDER, RAIDER + 11))
    assert (await member(house, RAIDER))["pending"] is True
    assert [await write(house, each) for each in (RAIDER, DAN)] == [False, True]
    incidents = (await in_guild(house, "get_guild", BOB))["incidents_data"]
    assert incidents["invites_disabled_until"] > incidents["raid_detected_at"]
    (alert,) = await house.call("list_messages", CAT, channel_id=HIDDEN)
    assert "10 accounts" in alert["content"]
    assert (alert["mentions"][0]["id"], alert["mention_roles"]) == (str(ANN), [str(MODS)])


async def test_letting_all_in_ends_the_alarm_for_an_hour(house: House) -> None:
    code = await established(house)
    await arrive(house, code, 10, 1)
    await in_guild(house, "decide_raid_queue", CAT, {"action": "admit"})
    assert await write(house, RAIDER)
    assert (await in_guild(house, "get_guild"))["incidents_data"] is None
    await arrive(house, code, 12, 1, first=RAIDER + 100)
    assert await waiting(house) == []
    house.clock.seconds += 3600
    await arrive(house, code, 10, 1, first=RAIDER + 200)
    assert len(await waiting(house)) == 10


async def test_a_decision_touches_only_the_queue(house: House) -> None:
    code = await established(house)
    await arrive(house, code, 10, 1)
    house.told()
    ban = {"action": "ban", "user_ids": [RAIDER, BOB]}
    await house.refused(MISSING_PERMISSIONS, "decide_raid_queue", CAT, ban, guild_id=GUILD)
    done = await in_guild(house, "decide_raid_queue", ANN, ban)
    assert done == {"user_ids": [str(RAIDER)], "waiting": 9}
    assert len(await in_guild(house, "list_guild_bans")) == 1
    await in_guild(house, "decide_raid_queue", CAT, {"action": "admit", "user_ids": [RAIDER + 1]})
    house.clock.seconds += 3600
    await arrive(house, code, 1, 1, first=DAN)
    assert await waiting(house) == list(range(RAIDER + 2, RAIDER + 10)), "the queue outlasts"


async def test_the_first_evening_of_a_community_raises_no_alarm(house: House) -> None:
    await arrive(house, await invite(house), 60, 0.2)
    assert await waiting(house) == []
    assert (await in_guild(house, "get_raid_protection"))["limit"] is None


async def test_moderators_set_a_limit_and_raise_the_alarm_by_hand(house: House) -> None:
    code = await invite(house)
    await arrive(house, code, 2, 1)
    state = await in_guild(house, "update_raid_protection", ANN, {"active": True})
    assert state["waiting"] == 2
    patch: dict[str, Any] = {"active": False, "joins_per_minute": 3, "enabled": False}
    assert (await in_guild(house, "update_raid_protection", ANN, patch))["active_until"] is None
    await arrive(house, code, 3, 1, first=RAIDER + 2)
    assert len(await waiting(house)) == 2
    await in_guild(house, "update_raid_protection", ANN, {"enabled": True})
    await arrive(house, code, 1, 1, first=DAN)
    assert len(await waiting(house)) == 6


async def test_invites_pause_until_their_time(house: House) -> None:
    code, now = await invite(house), house.owner.wall_ms()
    await accounts(house)
    name = "update_guild_incident_actions"
    late = {"dms_disabled_until": timestamp(now + 2 * DAY_MS), "invites_disabled_until": None}
    assert "dms_disabled_until" in await faults(house, name, ANN, late)
    pause = {"invites_disabled_until": timestamp(now + 60_000)}
    assert await in_guild(house, name, ANN, pause) == {**pause, "dms_disabled_until": None}
    assert house.told() == ["GUILD_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    await house.refused(INVITES_PAUSED, "accept_invite", DAN, code=code)
    house.clock.seconds += 60
    assert (await house.call("accept_invite", DAN, code=code))["new_member"]


async def test_pauses_and_the_queue_stop_dms_except_with_moderators(house: House) -> None:
    async def reaches(writer: int, reader: int) -> bool:
        try:
            dm = await house.call("create_dm", writer, {"recipient_id": reader})
            await house.call("create_message", writer, {"content": "hi"}, channel_id=int(dm["id"]))
        except Refused as refused:
            assert refused.error is CANNOT_MESSAGE_USER  # noqa: PT017
            return False
        return True

    await in_guild(house, "update_raid_protection", ANN, {"active": True})
    await arrive(house, await invite(house), 1, 1, first=DAN)
    assert [await reaches(DAN, BOB), await reaches(DAN, ANN)] == [False, True]
    pause = {"dms_disabled_until": timestamp(house.owner.wall_ms() + 60_000)}
    await in_guild(house, "update_guild_incident_actions", ANN, pause)
    assert [await reaches(BOB, CAT), await reaches(ANN, BOB)] == [False, True]
    house.clock.seconds += 60
    assert await reaches(BOB, CAT)


async def test_people_in_the_queue_cannot_rewrite_their_messages(house: House) -> None:
    await arrive(house, await invite(house), 1, 1)
    sent = await house.call("create_message", RAIDER, {"content": "hi"}, channel_id=TEXT)
    await in_guild(house, "update_raid_protection", ANN, {"active": True})
    house.told()
    at = {"channel_id": TEXT, "message_id": int(sent["id"])}
    await house.refused(MISSING_PERMISSIONS, "update_message", RAIDER, {"content": "spam"}, **at)
    await house.call("delete_message", RAIDER, **at)


async def test_a_bot_adds_people_to_a_guild_that_has_turned_invites_off(house: House) -> None:
    await application(house)
    await add_bot(house, ANN, 0)
    await accounts(house)
    granted = {"access_token": (await tokens(house, DAN, "guilds.join"))["access_token"]}
    await in_guild(house, "update_guild", ANN, {"features": ["INVITES_DISABLED"]})
    assert not (await in_guild(house, "add_guild_member", APP, granted, user_id=DAN))["pending"]


async def test_vanity_address_and_bots_lead_into_the_same_queue(
    house: House, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hearth.actions.guilds.joining.MOST_WAITING", 2)
    await application(house)
    await add_bot(house, ANN, 0)
    first, second, third = await accounts(house, RAIDER, 3)
    granted = {"access_token": (await tokens(house, second, "guilds.join"))["access_token"]}
    await in_guild(house, "update_guild_vanity_url", ANN, {"code": "den"})
    await in_guild(house, "update_raid_protection", ANN, {"active": True})
    await house.call("accept_invite", first, code="den")
    assert (await in_guild(house, "add_guild_member", APP, granted, user_id=second))["pending"]
    assert await waiting(house) == [first, second]
    house.told()
    await house.refused(INVITES_PAUSED, "accept_invite", third, code="den")
