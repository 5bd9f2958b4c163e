"""Scheduled events: their rules, their course, attendees and reminders; in one World and in two."""

import asyncio
import json
from typing import Any

import pytest

from hearth.actions.community import scheduled_events
from hearth.actions.community.event_clock import advance_events
from hearth.core.errors import (
    EVENT_FINISHED,
    INVALID_FORM,
    MAX_SCHEDULED_EVENTS,
    MISSING_PERMISSIONS,
    UNKNOWN_SCHEDULED_EVENT,
)
from hearth.core.events.scheduled_events import EventReminder
from hearth.core.models.voice import VoiceState
from hearth.core.permissions import EVERYONE, P
from hearth.core.wire import encode, timestamp
from hearth.world.voicing import change
from tests.actions.house import ANN, BOB, CAT, GUILD, MODS, TEXT, House
from tests.conformance.facts import faults
from tests.pictures import data_uri, still

HOUR, DAY = 3600, 86_400
START = 1_800_001_000 + DAY
"""The start of the events, a day after the start of each test."""

CREATE, UPDATE = "create_guild_scheduled_event", "update_guild_scheduled_event"
EXCEPT = "create_guild_scheduled_event_exception"
SECRET = [{"id": GUILD, "deny": P.VIEW_CHANNEL}, {"id": MODS, "allow": P.VIEW_CHANNEL}]

At = dict[str, Any]


def time(after_s: int = 0) -> str:
    return timestamp((START + after_s) * 1000)


DAILY = {"start": time(), "frequency": 3}


def picnic(**more: Any) -> dict[str, Any]:
    place = {"entity_type": 3, "entity_metadata": {"location": "Park"}}
    times = {"scheduled_start_time": time(), "scheduled_end_time": time(HOUR)}
    return {"name": "Picnic", **place, **times, **more}


async def plan(house: House, who: int = ANN, **more: Any) -> At:
    made = await house.call(CREATE, who, picnic(**more), guild_id=GUILD)
    house.told()
    return {"guild_id": GUILD, "guild_scheduled_event_id": int(made["id"])}


async def room(house: House, kind: int = 2, overwrites: Any = ()) -> int:
    body = {"name": "room", "type": kind, "permission_overwrites": overwrites}
    return int((await house.call("create_guild_channel", ANN, body, guild_id=GUILD))["id"])


async def read(house: House, at: At, who: int = ANN) -> Any:
    return await house.call("get_guild_scheduled_event", who, query={"with_user_count": "1"}, **at)


async def listed(house: House, who: int) -> list[str]:
    found = await house.call("list_guild_scheduled_events", who, guild_id=GUILD)
    return [each["name"] for each in found]


async def wrong(house: House, name: str, body: Any, **at: Any) -> set[str]:
    """Return the fields that the owner's call is refused for."""
    house.told()
    return {*(await house.refused(INVALID_FORM, name, ANN, body, **at)).more["errors"]}


async def first_told(house: House) -> Any:
    """Return the data of the first new gateway event, without fields that only events have."""
    event = next(event for commit in house.commits for event in commit.tell)
    data = json.loads(encode(event.data(await house.entry.home(GUILD))))
    if "id" not in data:
        assert data.pop("guild_id") == str(GUILD)
    return data


async def wait_until(house: House, after_s: int) -> list[tuple[int, str]]:
    """Move the clock, let the server look at the events, and return the reminders."""
    house.told()
    house.clock.seconds += START + after_s - house.clock.wall()
    await advance_events(house.owner)
    await asyncio.sleep(0)
    told = [event for commit in house.commits for event in commit.tell]
    return [(each.user, each.notice.body) for each in told if isinstance(each, EventReminder)]


async def state(house: House, at: At, after_s: int) -> tuple[int, str]:
    await wait_until(house, after_s)
    shown = await read(house, at)
    return shown["status"], shown["scheduled_start_time"]


async def test_an_event_is_created_changed_and_deleted(house: House) -> None:
    at = await plan(house, image=data_uri(still()))
    cover = f"guild-events/{at['guild_scheduled_event_id']}"
    asset = await house.owner.directory.asset(cover)
    shown = await house.call(UPDATE, ANN, {"name": "Lunch"}, **at)
    assert asset is not None
    assert (shown["name"], shown["image"], shown["creator"]["id"]) == ("Lunch", asset.hash, "1001")
    assert faults("ExternalScheduledEventResponse", await first_told(house), "") == []
    assert house.told() == ["GUILD_SCHEDULED_EVENT_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    log = await house.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    renamed = {"key": "name", "old_value": "Picnic", "new_value": "Lunch"}
    assert log["audit_log_entries"][0]["changes"] == [renamed]
    assert [each["name"] for each in log["guild_scheduled_events"]] == ["Lunch"]
    stored = await house.owner.directory.guild(GUILD)
    assert stored is not None
    assert stored.scheduled_events == (await house.snapshot()).scheduled_events != {}
    await house.call("delete_guild_scheduled_event", ANN, **at)
    assert house.told()[0] == "GUILD_SCHEDULED_EVENT_DELETE"
    assert await house.owner.directory.asset(cover) is None
    await house.refused(UNKNOWN_SCHEDULED_EVENT, "get_guild_scheduled_event", ANN, **at)


async def test_each_wrong_field_is_named(house: House, monkeypatch: pytest.MonkeyPatch) -> None:
    for more, fields in (
        (
            {"entity_metadata": None, "scheduled_end_time": None},
            "entity_metadata scheduled_end_time",
        ),
        ({"scheduled_start_time": time(-2 * DAY)}, "scheduled_start_time"),
        ({"scheduled_start_time": "soon"}, "scheduled_start_time"),
        ({"scheduled_end_time": "9999-01-01T00:00:00Z"}, "scheduled_end_time"),
        ({"scheduled_end_time": time()}, "scheduled_end_time"),
        ({"channel_id": TEXT}, "channel_id"),
        ({"entity_type": 2}, "channel_id"),
        ({"entity_type": 1, "channel_id": await room(house)}, "channel_id"),
        ({"image": "data:,"}, "image"),
        ({"recurrence_rule": DAILY | {"interval": 2}}, "recurrence_rule"),
        ({"recurrence_rule": DAILY | {"time_zone": "../x"}}, "recurrence_rule"),
        (
            {"recurrence_rule": DAILY | {"frequency": 0, "by_month": [2], "by_month_day": [30]}},
            "recurrence_rule",
        ),
    ):
        assert await wrong(house, CREATE, picnic(**more), guild_id=GUILD) == {*fields.split()}
    monkeypatch.setattr(scheduled_events, "MOST_EVENTS", 1)
    channel = await room(house)
    await plan(house, entity_type=2, channel_id=channel)
    await house.refused(MAX_SCHEDULED_EVENTS, CREATE, ANN, picnic(), guild_id=GUILD)
    await house.call("delete_channel", ANN, channel_id=channel)
    await plan(house)
    assert len((await house.snapshot()).scheduled_events) == 1


async def test_creators_change_their_own_events_only(house: House) -> None:
    await house.refused(MISSING_PERMISSIONS, CREATE, BOB, picnic(), guild_id=GUILD)
    rights = {"permissions": EVERYONE | P.CREATE_EVENTS}
    await house.call("update_guild_role", ANN, rights, guild_id=GUILD, role_id=GUILD)
    stage = {"entity_type": 1, "channel_id": await room(house, 13)}
    at = await plan(house, BOB)
    await house.refused(MISSING_PERMISSIONS, UPDATE, CAT, {"name": "Mine"}, **at)
    await house.refused(MISSING_PERMISSIONS, "delete_guild_scheduled_event", CAT, **at)
    await house.refused(MISSING_PERMISSIONS, UPDATE, BOB, stage, **at)
    await house.call(UPDATE, BOB, {"status": 4}, **at)
    house.told()
    await house.refused(EVENT_FINISHED, UPDATE, BOB, {"status": 1}, **at)
    await house.refused(EVENT_FINISHED, "attend_scheduled_event", BOB, **at)


async def test_an_event_in_a_hidden_channel_is_hidden(house: House) -> None:
    at = await plan(house)
    invite = await house.call("create_channel_invite", ANN, channel_id=TEXT)
    asked = {"guild_scheduled_event_id": str(at["guild_scheduled_event_id"])}
    shown = await house.call("invite_resolve", BOB, query=asked, code=invite["code"])
    assert shown["guild_scheduled_event"]["name"] == "Picnic"
    for who in (BOB, CAT):
        await house.call("attend_scheduled_event", who, **at)
    secret = {"entity_type": 2, "channel_id": await room(house, 2, SECRET)}
    await house.call(UPDATE, ANN, secret, **at)
    house.told()
    assert (await listed(house, BOB), await listed(house, CAT)) == ([], ["Picnic"])
    for name in ("get_guild_scheduled_event", "list_guild_scheduled_event_users"):
        await house.refused(UNKNOWN_SCHEDULED_EVENT, name, BOB, **at)
    shown = await house.call("invite_resolve", BOB, query=asked, code=invite["code"])
    assert "guild_scheduled_event" not in shown
    assert [who for who, _ in await wait_until(house, -60)] == [CAT]


async def test_an_external_event_starts_and_ends_by_itself(house: House) -> None:
    at = await plan(house)
    for who in (BOB, CAT):
        await house.call("attend_scheduled_event", who, **at)
    muted = {"mute_scheduled_events": True}
    await house.call("update_notification_settings", CAT, muted, guild_id=str(GUILD))
    assert await wait_until(house, -901) == []
    assert await wait_until(house, -897) == [(BOB, "The event starts in 15 minutes.")]
    assert await wait_until(house, -600) == []
    await house.call(UPDATE, ANN, {"scheduled_start_time": time(60)}, **at)
    assert await wait_until(house, 0) == [(BOB, "The event starts in 1 minute.")]
    assert await wait_until(house, 60) == [(BOB, "The event has started.")]
    assert house.told().count("GUILD_SCHEDULED_EVENT_UPDATE") == 1
    assert await wrong(house, UPDATE, {"status": 4}, **at) == {"status"}
    assert await state(house, at, HOUR - 1) == (2, time(60))
    assert await state(house, at, HOUR) == (3, time(60))
    assert (await listed(house, ANN), (await read(house, at))["user_count"]) == ([], 2)
    await wait_until(house, 91 * DAY)
    await house.refused(UNKNOWN_SCHEDULED_EVENT, "get_guild_scheduled_event", ANN, **at)


async def test_a_voice_event_follows_the_people_in_its_channel(house: House) -> None:
    channel = await room(house)
    at = await plan(house, entity_type=2, channel_id=channel, scheduled_end_time=None)
    unvisited = await plan(house, entity_type=2, channel_id=await room(house))
    home = await house.owner.home(GUILD)
    seat = VoiceState(
        home_id=GUILD,
        user_id=BOB,
        channel_id=channel,
        session_id="",
        session="",
        endpoint="",
        joined_at_ms=0,
    )
    assert (await state(house, at, 60))[0] == 1
    change(house.owner, home, [(None, seat)])
    assert (await state(house, at, 65))[0] == 2
    assert (await state(house, unvisited, HOUR))[0] == 4
    change(house.owner, home, [(seat, None)])
    assert [(await state(house, at, HOUR + s))[0] for s in (5, 304, 305)] == [2, 2, 3]


async def test_a_stage_and_its_event_start_and_end_together(house: House) -> None:
    channel = await room(house, 13)
    at = await plan(house, entity_type=1, channel_id=channel, recurrence_rule=DAILY)
    event_id = str(at["guild_scheduled_event_id"])
    body = {"topic": "x", "channel_id": channel, "guild_scheduled_event_id": event_id}
    elsewhere = body | {"channel_id": await room(house, 13)}
    house.told()
    await house.refused(UNKNOWN_SCHEDULED_EVENT, "create_stage_instance", ANN, elsewhere)
    stage = await house.call("create_stage_instance", ANN, body)
    shown = await read(house, at)
    assert (shown["status"], shown["entity_id"]) == (2, stage["id"])
    await house.call("delete_stage_instance", ANN, channel_id=channel)
    shown = await read(house, at)
    assert (shown["status"], shown["scheduled_start_time"]) == (1, time(DAY))
    shown = await house.call(UPDATE, ANN, {"status": 2}, **at)
    stage = await house.call("get_stage_instance", ANN, channel_id=channel)
    assert (stage["id"], stage["guild_scheduled_event_id"]) == (shown["entity_id"], event_id)
    shown = await house.call(UPDATE, ANN, {"status": 3}, **at)
    assert (shown["scheduled_start_time"], (await house.snapshot()).stages) == (time(2 * DAY), {})


async def test_a_series_follows_its_exceptions(house: House) -> None:
    at = await plan(house, recurrence_rule=DAILY | {"end": time(9 * DAY)})
    first = {"original_scheduled_start_time": time(), "is_canceled": True}
    skipped = int((await house.call(EXCEPT, ANN, first, **at))["event_exception_id"])
    assert faults("GuildScheduledEventExceptionResponse", await first_told(house), "") == []
    assert house.told()[:2] == [
        "GUILD_SCHEDULED_EVENT_EXCEPTION_CREATE",
        "GUILD_SCHEDULED_EVENT_UPDATE",
    ]
    assert (await read(house, at))["scheduled_start_time"] == time(DAY)
    second = {"original_scheduled_start_time": time(DAY)}
    for body, field in (
        (first, "original_scheduled_start_time"),
        ({"original_scheduled_start_time": time(60)}, "original_scheduled_start_time"),
        (second | {"scheduled_start_time": time(2 * DAY)}, "scheduled_start_time"),
        (second | {"scheduled_start_time": time()}, "scheduled_start_time"),
        (second | {"scheduled_end_time": time(DAY)}, "scheduled_end_time"),
    ):
        assert await wrong(house, EXCEPT, body, **at) == {field}
    await house.call("delete_guild_scheduled_event_exception", ANN, exception_id=skipped, **at)
    await house.call(EXCEPT, ANN, second | {"scheduled_start_time": time(DAY + 2 * HOUR)}, **at)
    assert await state(house, at, 0) == (2, time())
    assert await wrong(house, EXCEPT, first, **at) == {"is_canceled"}
    assert await state(house, at, HOUR) == (1, time(DAY + 2 * HOUR))
    # A client sends back the times that it was shown.
    same = {
        "scheduled_start_time": time(DAY + 2 * HOUR),
        "scheduled_end_time": time(DAY + 3 * HOUR),
    }
    shown = await house.call(UPDATE, ANN, same, **at)
    assert (len(shown["guild_scheduled_event_exceptions"]), house.told()[2:]) == (1, [])
    shown = await house.call(UPDATE, ANN, {"recurrence_rule": DAILY | {"end": time(8 * DAY)}}, **at)
    assert len(shown["guild_scheduled_event_exceptions"]) == 1
    over = {"recurrence_rule": DAILY | {"end": time(HOUR)}}
    assert await wrong(house, UPDATE, over, **at) == {"recurrence_rule"}
    assert await state(house, at, DAY + HOUR) == (1, time(DAY + 2 * HOUR))
    # The server was off for days.
    assert await state(house, at, 5 * DAY + 2 * HOUR) == (1, time(6 * DAY))
    assert (await read(house, at))["guild_scheduled_event_exceptions"] == []
    later = {"scheduled_start_time": time(6 * DAY + 60)}
    await house.call(UPDATE, ANN, later, **at)
    assert await state(house, at, 6 * DAY + HOUR) == (1, time(7 * DAY + 60))
    assert (await state(house, at, 10 * DAY))[0] == 3


async def test_people_attend_a_series_or_single_dates(house: House) -> None:
    at = await plan(house, recurrence_rule=DAILY)
    dates = await house.call("list_scheduled_event_occurrences", BOB, **at)
    ids = [each["event_exception_id"] for each in dates]
    first = at | {"guild_scheduled_event_exception_id": int(ids[0])}
    for who in (ANN, BOB, BOB):
        await house.call("attend_scheduled_event", who, **at)
    await house.call("answer_scheduled_event_occurrence", BOB, {"response": 0}, **first)
    await house.call("answer_scheduled_event_occurrence", CAT, {"response": 1}, **first)
    assert faults("ScheduledEventUserResponse", await first_told(house), "") == []
    assert [name.rpartition("_")[2] for name in house.told()] == ["ADD", "ADD", "REMOVE", "ADD"]

    async def users(name: str, place: At, **query: Any) -> list[int]:
        found = await house.call(name, ANN, query={k: str(v) for k, v in query.items()}, **place)
        return [int(each["user"]["id"]) for each in found]

    assert await users("list_guild_scheduled_event_exception_users", first) == [ANN, CAT]
    assert await users("list_guild_scheduled_event_users", at) == [ANN, BOB]
    assert await users("list_guild_scheduled_event_users", at, after=ANN) == [BOB]
    assert await users("list_guild_scheduled_event_users", at, before=CAT, limit=1) == [BOB]
    asked = {"guild_scheduled_event_exception_ids": ids[0]}
    counts = await house.call("count_guild_scheduled_event_users", ANN, query=asked, **at)
    assert counts["guild_scheduled_event_exception_counts"] == {ids[0]: 2}
    dates = await house.call("list_scheduled_event_occurrences", BOB, **at)
    assert [each["attends"] for each in dates[:2]] == [False, True]
    assert [who for who, _ in await wait_until(house, 0)] == [ANN, CAT]
    await wait_until(house, HOUR)
    assert await house.owner.directory.occurrence_answers(at["guild_scheduled_event_id"]) == []
    assert [who for who, _ in await wait_until(house, DAY - 60)] == [ANN, BOB]
    assert (await read(house, at, BOB))["user_rsvp"]["response"] == 1
    await house.call("leave_guild", BOB, guild_id=GUILD)
    await house.call("leave_scheduled_event", ANN, **at)
    assert (await read(house, at))["user_count"] == 0
