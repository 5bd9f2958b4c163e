"""Calendar files, and subscriptions at a secret address."""

import pytest

from hearth.actions.community.scheduled_events import calendars
from hearth.core.community.scheduled_events import lifecycle
from hearth.core.errors import (
    EVENT_FINISHED,
    ROUTE_NOT_FOUND,
    SHUTTING_DOWN,
    UNKNOWN_SCHEDULED_EVENT,
    ApiError,
)
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.console import run_admin
from tests.support.actions.scheduled_events import (
    DAY,
    HOUR,
    START,
    UPDATE,
    advance_to,
    plan,
    sent_reminders,
    time,
)
from tests.support.calendars import parse_events, read_dates

DAILY = {"start": time(), "frequency": 3}
LATER_END = {"scheduled_end_time": time(DAY + HOUR)}


async def subscribe(app: AppHarness, who: int = BOB) -> dict[str, str]:
    path = (await app.call("get_or_create_calendar_address", who))["path"]
    return {"calendar_token": path.split("/")[-2]}


async def fetch(app: AppHarness, address: dict[str, str], **params: str) -> dict[str, str]:
    return await app.call("download_calendar", 0, **address, **params)


async def names(app: AppHarness, address: dict[str, str]) -> list[str]:
    return [event.summary.value for event in parse_events((await fetch(app, address))["text"])]


async def test_an_address_is_the_same_until_it_is_reset(app: AppHarness) -> None:
    old, anns = await subscribe(app), await subscribe(app, ANN)
    assert await subscribe(app) == old != anns
    assert old["calendar_token"] not in repr(await app.state())
    await app.call("delete_calendar_address", BOB)
    new = await subscribe(app)
    for address in old, {"calendar_token": new["calendar_token"][:-4]}, {"calendar_token": "é"}:
        await app.expect_error(ROUTE_NOT_FOUND, "download_calendar", 0, **address)
    assert await names(app, new) == await names(app, anns) == []


async def test_each_address_has_its_own_rate_limit(app: AppHarness) -> None:
    for leader in app.leaders:
        leader.settings.scale = 1
    old = await subscribe(app)
    for _ in range(10):
        await fetch(app, old)
    with pytest.raises(ApiError) as refused:
        await fetch(app, old)
    assert refused.value.error.status == 429
    await app.call("delete_calendar_address", BOB)
    await fetch(app, await subscribe(app))


async def test_a_calendar_has_what_its_user_can_see_now(app: AppHarness) -> None:
    body = {"name": "Lounge", "type": 2}
    room = int((await app.call("create_guild_channel", ANN, body, guild_id=GUILD))["id"])
    at = await plan(app, name="Talk", entity_type=2, channel_id=room)
    await plan(app)
    address = await subscribe(app)
    talk, _ = parse_events((await fetch(app, address))["text"])
    assert talk.location.value == "Lounge (Den)"

    hide = {"type": 0, "deny": P.VIEW_CHANNEL}
    await app.call(
        "set_channel_permission_overwrite", ANN, hide, channel_id=room, overwrite_id=GUILD
    )
    assert await names(app, address) == ["Picnic"]
    app.take_events()
    await app.expect_error(UNKNOWN_SCHEDULED_EVENT, "download_scheduled_event", BOB, **at)

    timeout = {"communication_disabled_until": time()}
    await app.call("update_guild_member", ANN, timeout, guild_id=GUILD, user_id=BOB)
    assert await names(app, address) == ["Picnic"]
    await app.call("leave_guild", BOB, guild_id=GUILD)
    assert await names(app, address) == []


async def test_a_deleted_community_is_left_out(app: AppHarness) -> None:
    await plan(app)
    address = await subscribe(app)
    await run_admin(app, "delete_guild_as_operator", guild="Den")
    assert await names(app, address) == []


async def test_an_outage_is_no_empty_calendar(app: AppHarness, monkeypatch) -> None:
    async def fail(*_) -> None:
        raise ApiError(SHUTTING_DOWN)

    await plan(app)
    address = await subscribe(app)
    monkeypatch.setattr(calendars, "_build_entries", fail)
    await app.expect_error(SHUTTING_DOWN, "download_calendar", 0, **address)


async def test_the_etag_changes_with_the_content(app: AppHarness) -> None:
    at, address = await plan(app), await subscribe(app)
    etag = (await fetch(app, address))["etag"]
    app.clock.seconds += 60
    assert await fetch(app, address, etag=f"W/{etag}") == {"etag": etag, "text": None}
    await app.call(UPDATE, ANN, {"scheduled_start_time": time(60)}, **at)
    text = (await fetch(app, address, etag=etag))["text"]
    assert read_dates(text, START + DAY) == [(START + 60, START + HOUR)]
    await app.call(UPDATE, ANN, {"status": 4}, **at)
    assert await names(app, address) == []
    app.take_events()
    await app.expect_error(EVENT_FINISHED, "download_scheduled_event", BOB, **at)


async def test_a_series_follows_its_users_answers(app: AppHarness) -> None:
    at, address = await plan(app, recurrence_rule=DAILY), await subscribe(app)
    dates = await app.call("list_scheduled_event_occurrences", BOB, **at)

    async def answer(day: int, response: int) -> None:
        date = {"guild_scheduled_event_exception_id": int(dates[day]["event_exception_id"])}
        await app.call(
            "answer_scheduled_event_occurrence", BOB, {"response": response}, **at, **date
        )

    def days(file: dict[str, str]) -> list[int]:
        return [(start - START) // DAY for start, _ in read_dates(file["text"], START + 4 * DAY)]

    async def is_busy() -> bool:
        return parse_events((await fetch(app, address))["text"])[0].transp.value == "OPAQUE"

    assert not await is_busy()
    await app.call("attend_scheduled_event", BOB, **at)
    assert await is_busy()
    await answer(1, 0)
    assert days(await fetch(app, address)) == [0, 2, 3]
    assert days(await app.call("download_scheduled_event", ANN, **at)) == [0, 1, 2, 3]
    assert days(await app.call("download_scheduled_event", BOB, **at)) == [0, 2, 3]

    await app.call("attend_scheduled_event", BOB, {"response": 0}, **at)
    assert days(await fetch(app, address)) == []
    assert days(await app.call("download_scheduled_event", BOB, **at)) == [0, 1, 2, 3]
    await answer(2, 1)
    assert days(await fetch(app, address)) == [2]
    await advance_to(app, 2 * DAY + 2 * HOUR)
    assert days(await fetch(app, address)) == []


async def hold(app: AppHarness, day: int) -> None:
    await advance_to(app, day * DAY)
    await advance_to(app, day * DAY + 2 * HOUR)


async def test_an_event_stays_for_a_month_after_its_end(app: AppHarness) -> None:
    await plan(app)
    early = await plan(app, name="Ended early", scheduled_start_time=time(DAY), **LATER_END)
    for status in 2, 3:
        await app.call(UPDATE, ANN, {"status": status}, **early)
    address = await subscribe(app)
    (before,) = parse_events((await fetch(app, address))["text"])
    await hold(app, 0)
    (after,) = parse_events((await fetch(app, address))["text"])
    assert (after.uid, after.dtstart) == (before.uid, before.dtstart)
    await advance_to(app, 32 * DAY)
    assert await names(app, address) == []


async def test_a_past_event_is_hidden_with_its_channel(app: AppHarness) -> None:
    body = {"name": "Lounge", "type": 2}
    room = int((await app.call("create_guild_channel", ANN, body, guild_id=GUILD))["id"])
    at = await plan(app, entity_type=2, channel_id=room)
    for status in 2, 3:
        await app.call(UPDATE, ANN, {"status": status}, **at)
    await advance_to(app, DAY)
    address = await subscribe(app)
    assert await names(app, address) == ["Picnic"]
    hide = {"type": 0, "deny": P.VIEW_CHANNEL}
    await app.call(
        "set_channel_permission_overwrite", ANN, hide, channel_id=room, overwrite_id=GUILD
    )
    assert await names(app, address) == []


async def test_a_series_keeps_the_dates_that_took_place(app: AppHarness) -> None:
    at = await plan(app, recurrence_rule=DAILY)
    dates = await app.call("list_scheduled_event_occurrences", BOB, **at)
    first = {"guild_scheduled_event_exception_id": int(dates[0]["event_exception_id"])}
    await app.call("answer_scheduled_event_occurrence", BOB, {"response": 0}, **at, **first)
    await app.call("answer_scheduled_event_occurrence", ANN, {"response": 1}, **at, **first)
    cancel = {"original_scheduled_start_time": time(DAY), "is_canceled": True}
    await app.call("create_guild_scheduled_event_exception", ANN, cancel, **at)

    async def days(who: int) -> list[int]:
        text = (await fetch(app, await subscribe(app, who)))["text"]
        return [(start - START) // DAY for start, _ in read_dates(text, START + 5 * DAY)]

    for day in 0, 2:
        await hold(app, day)
    await app.call("attend_scheduled_event", BOB, **at)
    assert (await days(ANN), await days(BOB)) == ([0, 2, 3, 4], [2, 3, 4])
    await app.call(UPDATE, ANN, {"status": 4}, **at)
    assert (await days(ANN), await days(BOB)) == ([0, 2], [2])
    await advance_to(app, 31 * DAY)
    assert await days(ANN) == [2]


async def test_an_answer_for_a_past_date_brings_no_reminder(app: AppHarness) -> None:
    at = await plan(app, recurrence_rule=DAILY)
    dates = await app.call("list_scheduled_event_occurrences", BOB, **at)
    first = {"guild_scheduled_event_exception_id": int(dates[0]["event_exception_id"])}
    await app.call("answer_scheduled_event_occurrence", BOB, {"response": 1}, **at, **first)
    await hold(app, 0)
    app.take_events()
    await app.call(UPDATE, ANN, {"status": 4}, **at)
    assert await sent_reminders(app) == []


async def test_old_dates_go_with_their_answers(app: AppHarness, monkeypatch) -> None:
    monkeypatch.setattr(lifecycle, "PAST_DAYS", 1)
    at = await plan(app, recurrence_rule=DAILY)
    dates = await app.call("list_scheduled_event_occurrences", BOB, **at)
    first = {"guild_scheduled_event_exception_id": int(dates[0]["event_exception_id"])}
    await app.call("answer_scheduled_event_occurrence", BOB, {"response": 1}, **at, **first)
    for day, count in (0, 1), (1, 0):
        await hold(app, day)
        assert len(await app.leader.metadata.member_attendances(GUILD, BOB)) == count


async def test_a_full_calendar_keeps_what_its_user_attends(app: AppHarness, monkeypatch) -> None:
    monkeypatch.setattr(calendars, "MAX_CALENDAR_DATES", 2)
    last = await plan(app, name="Last", scheduled_start_time=time(120))
    await plan(app, name="Second", scheduled_start_time=time(60))
    await plan(app, name="First")
    await app.call("attend_scheduled_event", BOB, **last)
    assert await names(app, await subscribe(app)) == ["Last", "First"]


async def test_markdown_and_mentions_become_words(app: AppHarness) -> None:
    description = (
        f"# Plan\n**Ask** <@{ANN}> or <@&{MODS}> in <#{TEXT}>, not <#{HIDDEN}> or <@5>.\n\n"
        "- [Map](https://maps.example/p)\n- ||Cake|| at <t:1800000000:t>"
    )
    at = await plan(app, name="*Picnic*", description=description)
    (event,) = parse_events((await app.call("download_scheduled_event", BOB, **at))["text"])
    assert event.summary.value == "*Picnic*"
    assert event.description.value == (
        "Plan\nAsk @ann or @mods in #text, not #unknown or @unknown.\n\n"
        "• Map (https://maps.example/p)\n• (spoiler) at 08:00 UTC\n\n"
        f"http://localhost/events/{GUILD}/{at['guild_scheduled_event_id']}"
    )


async def test_a_declined_event_is_left_out(app: AppHarness) -> None:
    at = await plan(app)
    await app.call("attend_scheduled_event", BOB, {"response": 0}, **at)
    assert await names(app, await subscribe(app)) == []
    assert await names(app, await subscribe(app, ANN)) == ["Picnic"]
