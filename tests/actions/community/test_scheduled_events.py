"""Scheduled events: validation, lifecycle, attendees and reminders."""

import json
from typing import Any

import pytest

from hearth.actions.community.scheduled_events import manage
from hearth.core.community.scheduled_events.events import AttendeeDecline
from hearth.core.errors import (
    EVENT_FINISHED,
    INVALID_FORM,
    MAX_SCHEDULED_EVENTS,
    MISSING_PERMISSIONS,
    UNKNOWN_SCHEDULED_EVENT,
)
from hearth.core.events.base import USERS_ONLY_INTENT
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from hearth.core.serialization import encode
from hearth.core.voice.models import VoiceState
from hearth.runtime.voice import apply_voice_changes
from tests.conformance.facts import schema_errors
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, TEXT, AppHarness
from tests.support.actions.scheduled_events import (
    CREATE,
    DAY,
    HOUR,
    UPDATE,
    At,
    advance_to,
    picnic,
    plan,
    sent_reminders,
    time,
)
from tests.support.actions.undo import undo
from tests.support.samples.images import data_uri, still

EXCEPT = "create_guild_scheduled_event_exception"
SECRET = [{"id": GUILD, "deny": P.VIEW_CHANNEL}, {"id": MODS, "allow": P.VIEW_CHANNEL}]


DAILY = {"start": time(), "frequency": 3}


async def room(app: AppHarness, kind: int = 2, overwrites: Any = ()) -> int:
    body = {"name": "room", "type": kind, "permission_overwrites": overwrites}
    return int((await app.call("create_guild_channel", ANN, body, guild_id=GUILD))["id"])


async def read(app: AppHarness, at: At, who: int = ANN) -> Any:
    return await app.call("get_guild_scheduled_event", who, query={"with_user_count": "1"}, **at)


async def listed(app: AppHarness, who: int) -> list[str]:
    found = await app.call("list_guild_scheduled_events", who, guild_id=GUILD)
    return [item["name"] for item in found]


async def wrong(app: AppHarness, name: str, body: Any, **at: Any) -> set[str]:
    """Return the fields that the owner's call is rejected for."""
    app.take_events()
    return {*(await app.expect_error(INVALID_FORM, name, ANN, body, **at)).extra["errors"]}


async def first_told(app: AppHarness) -> Any:
    """Return the data of the first new gateway event, without fields that only events have."""
    event = next(event for commit in app.commits for event in commit.events)
    data = json.loads(encode(event.data(await app.entry.load_aggregate(GUILD))))
    if "id" not in data:
        assert data.pop("guild_id") == str(GUILD)
    return data


async def state(app: AppHarness, at: At, after_s: int) -> tuple[int, str]:
    await advance_to(app, after_s)
    shown = await read(app, at)
    return shown["status"], shown["scheduled_start_time"]


async def test_an_event_is_created_changed_and_deleted(app: AppHarness) -> None:
    at = await plan(app, image=data_uri(still()))
    cover = f"guild-events/{at['guild_scheduled_event_id']}"
    asset = await app.leader.metadata.asset(cover)
    result = await app.call(UPDATE, ANN, {"name": "Lunch"}, **at)
    assert asset is not None
    assert (result["name"], result["image"], result["creator"]["id"]) == (
        "Lunch",
        asset.hash,
        "1001",
    )
    assert schema_errors("ExternalScheduledEventResponse", await first_told(app), "") == []
    assert app.take_events() == ["GUILD_SCHEDULED_EVENT_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    log = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    renamed = {"key": "name", "old_value": "Picnic", "new_value": "Lunch"}
    assert log["audit_log_entries"][0]["changes"] == [renamed]
    assert [event["name"] for event in log["guild_scheduled_events"]] == ["Lunch"]
    stored = await app.leader.metadata.guild(GUILD)
    assert stored is not None
    assert stored.scheduled_events == (await app.snapshot()).scheduled_events != {}
    await app.call("delete_guild_scheduled_event", ANN, **at)
    assert app.take_events()[0] == "GUILD_SCHEDULED_EVENT_DELETE"
    assert await app.leader.metadata.asset(cover) is None
    await app.expect_error(UNKNOWN_SCHEDULED_EVENT, "get_guild_scheduled_event", ANN, **at)


async def test_each_wrong_field_is_named(app: AppHarness, monkeypatch: pytest.MonkeyPatch) -> None:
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
        ({"entity_type": 1, "channel_id": await room(app)}, "channel_id"),
        ({"image": "data:,"}, "image"),
        ({"recurrence_rule": DAILY | {"interval": 2}}, "recurrence_rule"),
        ({"recurrence_rule": DAILY | {"time_zone": "../x"}}, "recurrence_rule"),
        (
            {"recurrence_rule": DAILY | {"frequency": 0, "by_month": [2], "by_month_day": [30]}},
            "recurrence_rule",
        ),
    ):
        assert await wrong(app, CREATE, picnic(**more), guild_id=GUILD) == {*fields.split()}
    monkeypatch.setattr(manage, "MAX_OPEN_EVENTS", 1)
    channel = await room(app)
    await plan(app, entity_type=2, channel_id=channel)
    await app.expect_error(MAX_SCHEDULED_EVENTS, CREATE, ANN, picnic(), guild_id=GUILD)
    await app.call("delete_channel", ANN, channel_id=channel)
    await plan(app)
    assert len((await app.snapshot()).scheduled_events) == 1


async def test_creators_change_their_own_events_only(app: AppHarness) -> None:
    await app.expect_error(MISSING_PERMISSIONS, CREATE, BOB, picnic(), guild_id=GUILD)
    rights = {"permissions": DEFAULT_PERMISSIONS | P.CREATE_EVENTS}
    await app.call("update_guild_role", ANN, rights, guild_id=GUILD, role_id=GUILD)
    stage = {"entity_type": 1, "channel_id": await room(app, 13)}
    at = await plan(app, BOB)
    await app.expect_error(MISSING_PERMISSIONS, UPDATE, CAT, {"name": "Mine"}, **at)
    await app.expect_error(MISSING_PERMISSIONS, "delete_guild_scheduled_event", CAT, **at)
    await app.expect_error(MISSING_PERMISSIONS, UPDATE, BOB, stage, **at)
    await app.call(UPDATE, BOB, {"status": 4}, **at)
    app.take_events()
    await app.expect_error(EVENT_FINISHED, UPDATE, BOB, {"status": 1}, **at)
    await app.expect_error(EVENT_FINISHED, "attend_scheduled_event", BOB, **at)


async def test_an_event_in_a_hidden_channel_is_hidden(app: AppHarness) -> None:
    at = await plan(app)
    invite = await app.call("create_channel_invite", ANN, channel_id=TEXT)
    request = {"guild_scheduled_event_id": str(at["guild_scheduled_event_id"])}
    result = await app.call("invite_resolve", BOB, query=request, code=invite["code"])
    assert result["guild_scheduled_event"]["name"] == "Picnic"
    for who in (BOB, CAT):
        await app.call("attend_scheduled_event", who, **at)
    secret = {"entity_type": 2, "channel_id": await room(app, 2, SECRET)}
    await app.call(UPDATE, ANN, secret, **at)
    app.take_events()
    assert (await listed(app, BOB), await listed(app, CAT)) == ([], ["Picnic"])
    for name in ("get_guild_scheduled_event", "list_guild_scheduled_event_users"):
        await app.expect_error(UNKNOWN_SCHEDULED_EVENT, name, BOB, **at)
    result = await app.call("invite_resolve", BOB, query=request, code=invite["code"])
    assert "guild_scheduled_event" not in result
    assert [who for who, _ in await advance_to(app, -60)] == [CAT]


async def test_an_external_event_starts_and_ends_by_itself(app: AppHarness) -> None:
    at = await plan(app)
    for who in (BOB, CAT):
        await app.call("attend_scheduled_event", who, **at)
    muted = {"mute_scheduled_events": True}
    await app.call("update_notification_settings", CAT, muted, guild_id=str(GUILD))
    assert await advance_to(app, -901) == []
    assert await advance_to(app, -897) == [(BOB, "The event starts in 15 minutes.")]
    assert await advance_to(app, -600) == []
    await app.call(UPDATE, ANN, {"scheduled_start_time": time(60)}, **at)
    assert await advance_to(app, 0) == [(BOB, "The event starts in 1 minute.")]
    assert await advance_to(app, 60) == [(BOB, "The event has started.")]
    assert app.take_events().count("GUILD_SCHEDULED_EVENT_UPDATE") == 1
    assert await wrong(app, UPDATE, {"status": 4}, **at) == {"status"}
    assert await state(app, at, HOUR - 1) == (2, time(60))
    assert await state(app, at, HOUR) == (3, time(60))
    assert (await listed(app, ANN), (await read(app, at))["user_count"]) == ([], 2)
    await advance_to(app, 91 * DAY)
    await app.expect_error(UNKNOWN_SCHEDULED_EVENT, "get_guild_scheduled_event", ANN, **at)


async def test_a_voice_event_follows_the_users_in_its_channel(app: AppHarness) -> None:
    channel = await room(app)
    at = await plan(app, entity_type=2, channel_id=channel, scheduled_end_time=None)
    unvisited = await plan(app, entity_type=2, channel_id=await room(app))
    aggregate = await app.leader.load_aggregate(GUILD)
    participant = VoiceState(
        home_id=GUILD,
        user_id=BOB,
        channel_id=channel,
        session_id="",
        session="",
        endpoint="",
        joined_at_ms=0,
    )
    assert (await state(app, at, 60))[0] == 1
    apply_voice_changes(app.leader, aggregate, [(None, participant)])
    assert (await state(app, at, 65))[0] == 2
    assert (await state(app, unvisited, HOUR))[0] == 4
    apply_voice_changes(app.leader, aggregate, [(participant, None)])
    assert [(await state(app, at, HOUR + s))[0] for s in (5, 304, 305)] == [2, 2, 3]


async def test_a_stage_and_its_event_start_and_end_together(app: AppHarness) -> None:
    channel = await room(app, 13)
    at = await plan(app, entity_type=1, channel_id=channel, recurrence_rule=DAILY)
    event_id = str(at["guild_scheduled_event_id"])
    body = {"topic": "x", "channel_id": channel, "guild_scheduled_event_id": event_id}
    elsewhere = body | {"channel_id": await room(app, 13)}
    app.take_events()
    await app.expect_error(UNKNOWN_SCHEDULED_EVENT, "create_stage_instance", ANN, elsewhere)
    stage = await app.call("create_stage_instance", ANN, body)
    shown = await read(app, at)
    assert (shown["status"], shown["entity_id"]) == (2, stage["id"])
    await app.call("delete_stage_instance", ANN, channel_id=channel)
    shown = await read(app, at)
    assert (shown["status"], shown["scheduled_start_time"]) == (1, time(DAY))
    shown = await app.call(UPDATE, ANN, {"status": 2}, **at)
    stage = await app.call("get_stage_instance", ANN, channel_id=channel)
    assert (stage["id"], stage["guild_scheduled_event_id"]) == (shown["entity_id"], event_id)
    shown = await app.call(UPDATE, ANN, {"status": 3}, **at)
    assert (shown["scheduled_start_time"], (await app.snapshot()).stages) == (time(2 * DAY), {})


async def test_a_series_follows_its_exceptions(app: AppHarness) -> None:
    at = await plan(app, recurrence_rule=DAILY | {"end": time(9 * DAY)})
    first = {"original_scheduled_start_time": time(), "is_canceled": True}
    skipped = int((await app.call(EXCEPT, ANN, first, **at))["event_exception_id"])
    assert schema_errors("GuildScheduledEventExceptionResponse", await first_told(app), "") == []
    assert app.take_events()[:2] == [
        "GUILD_SCHEDULED_EVENT_EXCEPTION_CREATE",
        "GUILD_SCHEDULED_EVENT_UPDATE",
    ]
    assert (await read(app, at))["scheduled_start_time"] == time(DAY)
    second = {"original_scheduled_start_time": time(DAY)}
    for body, field in (
        (first, "original_scheduled_start_time"),
        ({"original_scheduled_start_time": time(60)}, "original_scheduled_start_time"),
        (second | {"scheduled_start_time": time(2 * DAY)}, "scheduled_start_time"),
        (second | {"scheduled_start_time": time()}, "scheduled_start_time"),
        (second | {"scheduled_end_time": time(DAY)}, "scheduled_end_time"),
    ):
        assert await wrong(app, EXCEPT, body, **at) == {field}
    await app.call("delete_guild_scheduled_event_exception", ANN, exception_id=skipped, **at)
    await app.call(EXCEPT, ANN, second | {"scheduled_start_time": time(DAY + 2 * HOUR)}, **at)
    assert await state(app, at, 0) == (2, time())
    assert await wrong(app, EXCEPT, first, **at) == {"is_canceled"}
    assert await state(app, at, HOUR) == (1, time(DAY + 2 * HOUR))
    # A client sends back the times that it was shown.
    same = {
        "scheduled_start_time": time(DAY + 2 * HOUR),
        "scheduled_end_time": time(DAY + 3 * HOUR),
    }
    result = await app.call(UPDATE, ANN, same, **at)
    assert (len(result["guild_scheduled_event_exceptions"]), app.take_events()[2:]) == (1, [])
    result = await app.call(UPDATE, ANN, {"recurrence_rule": DAILY | {"end": time(8 * DAY)}}, **at)
    assert len(result["guild_scheduled_event_exceptions"]) == 1
    over = {"recurrence_rule": DAILY | {"end": time(HOUR)}}
    assert await wrong(app, UPDATE, over, **at) == {"recurrence_rule"}
    assert await state(app, at, DAY + HOUR) == (1, time(DAY + 2 * HOUR))
    # The server was off for days.
    assert await state(app, at, 5 * DAY + 2 * HOUR) == (1, time(6 * DAY))
    assert (await read(app, at))["guild_scheduled_event_exceptions"] == []
    later = {"scheduled_start_time": time(6 * DAY + 60)}
    await app.call(UPDATE, ANN, later, **at)
    assert await state(app, at, 6 * DAY + HOUR) == (1, time(7 * DAY + 60))
    assert (await state(app, at, 10 * DAY))[0] == 3


async def test_users_attend_a_series_or_single_dates(app: AppHarness) -> None:
    at = await plan(app, recurrence_rule=DAILY)
    dates = await app.call("list_scheduled_event_occurrences", BOB, **at)
    ids = [date["event_exception_id"] for date in dates]
    first = at | {"guild_scheduled_event_exception_id": int(ids[0])}
    for who in (ANN, BOB, BOB):
        await app.call("attend_scheduled_event", who, **at)
    await app.call("answer_scheduled_event_occurrence", BOB, {"response": 0}, **first)
    await app.call("answer_scheduled_event_occurrence", CAT, {"response": 1}, **first)
    assert schema_errors("ScheduledEventUserResponse", await first_told(app), "") == []
    assert [name.rpartition("_")[2] for name in app.take_events()] == [
        "ADD",
        "ADD",
        "REMOVE",
        "ADD",
    ]

    async def users(name: str, place: At, **query: Any) -> list[int]:
        found = await app.call(name, ANN, query={k: str(v) for k, v in query.items()}, **place)
        return [int(item["user"]["id"]) for item in found]

    assert await users("list_guild_scheduled_event_exception_users", first) == [ANN, CAT]
    assert await users("list_guild_scheduled_event_users", at) == [ANN, BOB]
    assert await users("list_guild_scheduled_event_users", at, after=ANN) == [BOB]
    assert await users("list_guild_scheduled_event_users", at, before=CAT, limit=1) == [BOB]
    request = {"guild_scheduled_event_exception_ids": ids[0]}
    counts = await app.call("count_guild_scheduled_event_users", ANN, query=request, **at)
    assert counts["guild_scheduled_event_exception_counts"] == {ids[0]: 2}
    dates = await app.call("list_scheduled_event_occurrences", BOB, **at)
    assert [item["attends"] for item in dates[:2]] == [False, True]
    assert [who for who, _ in await advance_to(app, 0)] == [ANN, CAT]
    await advance_to(app, HOUR)
    assert [who for who, _ in await advance_to(app, DAY - 60)] == [ANN, BOB]
    assert (await read(app, at, BOB))["user_rsvp"]["response"] == 1
    await app.call("leave_guild", BOB, guild_id=GUILD)
    await app.call("leave_scheduled_event", ANN, **at)
    assert (await read(app, at))["user_count"] == 0


@pytest.mark.parametrize(
    ("change", "text"),
    [
        ({"scheduled_start_time": time(60)}, "The event was rescheduled and starts on"),
        ({"entity_metadata": {"location": "Beach"}}, "The event has a new location."),
        ({"status": 4}, "The event was canceled."),
        (None, "The event was canceled."),
    ],
)
async def test_other_attendees_learn_of_a_change(
    app: AppHarness, change: dict[str, Any] | None, text: str
) -> None:
    at = await plan(app, recurrence_rule=DAILY)
    for who in (ANN, BOB):
        await app.call("attend_scheduled_event", who, **at)
    await answer_second_date(app, at, CAT, response=1)
    await app.call(UPDATE, ANN, {"name": "Lunch"}, **at)
    assert await sent_reminders(app) == []
    if change is None:
        await app.call("delete_guild_scheduled_event", ANN, **at)
    else:
        await app.call(UPDATE, ANN, change, **at)
    sent = await sent_reminders(app)
    assert [(who, body[: len(text)]) for who, body in sent] == [(BOB, text), (CAT, text)]


async def answer_second_date(app: AppHarness, at: At, who: int, response: int) -> int:
    """Accept or decline the second occurrence of a series, and return its ID."""
    dates = await app.call("list_scheduled_event_occurrences", who, **at)
    date_id = int(dates[1]["event_exception_id"])
    date: At = {**at, "guild_scheduled_event_exception_id": date_id}
    await app.call("answer_scheduled_event_occurrence", who, {"response": response}, **date)
    return date_id


async def test_attendees_learn_of_a_dates_changes_and_decliners_of_its_move(
    app: AppHarness,
) -> None:
    at = await plan(app, recurrence_rule=DAILY)
    for who in (ANN, BOB):
        await app.call("attend_scheduled_event", who, **at)
    await answer_second_date(app, at, BOB, response=0)
    date: At = {**at, "exception_id": await answer_second_date(app, at, CAT, response=1)}
    await app.call("update_notification_preferences", CAT, {"time_zone": "Asia/Tokyo"})
    moved = {"original_scheduled_start_time": time(DAY), "scheduled_start_time": time(DAY + HOUR)}
    await app.call(EXCEPT, ANN, moved, **at)
    await app.call("update_guild_scheduled_event_exception", ANN, {"is_canceled": True}, **date)
    await app.call("delete_guild_scheduled_event_exception", ANN, **date)
    assert await sent_reminders(app) == [
        (BOB, "The event on Jan 17, 2027, 08:16 UTC was moved to Jan 17, 2027, 09:16 UTC."),
        (CAT, "The event on Jan 17, 2027, 17:16 JST was moved to Jan 17, 2027, 18:16 JST."),
        (CAT, "The event on Jan 17, 2027, 18:16 JST was canceled."),
        (CAT, "The event on Jan 17, 2027, 17:16 JST will take place after all."),
    ]


async def test_a_move_to_a_hidden_channel_reaches_only_its_viewers(app: AppHarness) -> None:
    at = await plan(app)
    for who in (BOB, CAT):
        await app.call("attend_scheduled_event", who, **at)
    await app.call(UPDATE, ANN, {"entity_type": 2, "channel_id": await room(app, 2, SECRET)}, **at)
    assert await sent_reminders(app) == [(CAT, "The event has a new location.")]


async def give_answer(app: AppHarness, at: At, response: int | None) -> list[str]:
    """Give or withdraw bob's answer to an event, and return the last word of each gateway event."""
    app.take_events()
    if "guild_scheduled_event_exception_id" in at:
        await app.call("answer_scheduled_event_occurrence", BOB, {"response": response}, **at)
    elif response is None:
        await app.call("leave_scheduled_event", BOB, **at)
    else:
        await app.call("attend_scheduled_event", BOB, {"response": response}, **at)
    return [name.rpartition("_")[2] for name in app.take_events()]


@pytest.mark.parametrize("is_for_one_date", [False, True])
@pytest.mark.parametrize("old", [None, 0, 1])
@pytest.mark.parametrize("new", [None, 0, 1])
async def test_bots_learn_only_of_changes_in_attendance(
    app: AppHarness, is_for_one_date: bool, old: int | None, new: int | None
) -> None:
    series = at = await plan(app, recurrence_rule=DAILY)
    if is_for_one_date:
        date_id = await answer_second_date(app, at, CAT, response=1)
        at = at | {"guild_scheduled_event_exception_id": date_id}
    await give_answer(app, at, old)
    told = "ADD" if new == 1 else "REMOVE" if old == 1 else "DECLINE"
    assert await give_answer(app, at, new) == ([] if old == new else [told])
    assert AttendeeDecline.intent == USERS_ONLY_INTENT
    date = (await app.call("list_scheduled_event_occurrences", BOB, **series))[1]
    assert (date["attends"], date["declines"]) == (new == 1, new == 0)


async def test_those_who_cant_go_are_counted_apart_and_told_only_of_a_new_time(
    app: AppHarness,
) -> None:
    at = await plan(app)
    await app.call("attend_scheduled_event", CAT, **at)
    await give_answer(app, at, 0)
    query = {"with_user_count": "true"}
    (listed,) = await app.call("list_guild_scheduled_events", BOB, query=query, guild_id=GUILD)
    for event in (listed, await read(app, at, BOB)):
        assert (event["user_count"], event["declined_count"]) == (1, 1)
        assert event["user_rsvp"]["response"] == 0
    for query, who in (({}, CAT), ({"declined": "true"}, BOB)):
        found = await app.call("list_guild_scheduled_event_users", ANN, query=query, **at)
        assert [int(item["user_id"]) for item in found] == [who]
    await app.call(UPDATE, ANN, {"entity_metadata": {"location": "Beach"}}, **at)
    await app.call(UPDATE, ANN, {"scheduled_start_time": time(60)}, **at)
    assert [who for who, _ in await sent_reminders(app)] == [CAT, BOB, CAT]
    assert [who for who, _ in await advance_to(app, 0)] == [CAT]
    await app.call("leave_guild", BOB, guild_id=GUILD)
    assert "declined_count" not in await read(app, at)


async def test_an_answer_for_one_date_overrides_that_for_the_series(app: AppHarness) -> None:
    at = await plan(app, recurrence_rule=DAILY)
    await give_answer(app, at, 0)
    date_id = await answer_second_date(app, at, BOB, response=1)
    await answer_second_date(app, at, CAT, response=0)
    date = at | {"guild_scheduled_event_exception_id": date_id}
    query = {"declined": "true"}
    found = await app.call("list_guild_scheduled_event_exception_users", ANN, query=query, **date)
    assert [int(item["user_id"]) for item in found] == [CAT]
    assert "occurrence_rsvp" not in await read(app, at, BOB)
    assert await advance_to(app, 0) == []
    await advance_to(app, HOUR)
    assert (await read(app, at, BOB))["occurrence_rsvp"]["response"] == 1
    assert [who for who, _ in await advance_to(app, DAY - 60)] == [BOB]
    app.take_events()
    await app.call("attend_scheduled_event", CAT, **at)
    assert app.take_events() == ["GUILD_SCHEDULED_EVENT_USER_ADD"]


async def test_a_restored_event_remembers_who_cant_go(app: AppHarness) -> None:
    at = await plan(app)
    await give_answer(app, at, 0)
    await app.call("delete_guild_scheduled_event", ANN, **at)
    assert await sent_reminders(app) == []
    await undo(app, user_id=str(ANN))
    assert (await read(app, at))["declined_count"] == 1


async def test_whoever_declined_one_date_is_told_when_the_series_moves(app: AppHarness) -> None:
    at = await plan(app, recurrence_rule=DAILY)
    await answer_second_date(app, at, BOB, response=0)
    await app.call(UPDATE, ANN, {"entity_metadata": {"location": "Beach"}}, **at)
    assert await sent_reminders(app) == []
    await app.call(UPDATE, ANN, {"scheduled_start_time": time(60)}, **at)
    assert [who for who, _ in await sent_reminders(app)] == [BOB]
