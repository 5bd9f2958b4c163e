"""Notifications from a message to the device: what is sent, what is not, and what explains it."""

from typing import Any

import pytest

from hearth.actions.messages.scheduled import resend_failure_notices, send_due_messages
from hearth.actions.notifications.notifier import (
    MAX_ATTEMPTS,
    RETRY_DELAY_MS,
    SETTLE_TASK,
)
from hearth.actions.notifications.push.outbox import MAX_REQUESTS_PER_SERVICE
from hearth.actions.notifications.recipients import RecipientCache
from hearth.actions.notifications.saved_messages import requeue_lost_reminders, send_due_reminders
from hearth.core.i18n.negotiation import get_translations
from hearth.core.i18n.texts import pluralize
from hearth.core.notifications.models import PREFERENCES_SETTING_KIND
from hearth.core.notifications.push.errors import DELIVERY_ERRORS
from hearth.core.notifications.push.ports import DeliveryResult
from hearth.core.serialization import timestamp
from hearth.core.users.presence import PresencePut, SessionPresence
from hearth.core.users.settings import UserSetting
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.presence import report_presence
from tests.support.actions.push import DeviceEnv, dm, line_up, phones, say
from tests.support.actions.scheduled_events import advance_to, plan
from tests.support.harness import poll_until, wait_until

__all__ = ["phones"]


async def show(app: AppHarness, user_id: int, **put: Any) -> None:
    """Let a client of a user come, and the user do something in it."""
    await report_presence(app, user_id, PresencePut(**put), client="desktop")
    app.leader.activity.record(user_id)


async def test_a_mention_comes_at_once_and_the_rest_a_minute_later(
    app: AppHarness, phones: DeviceEnv
):
    message = await say(app, ANN, f"**hello** <@{BOB}> in <#{HIDDEN}>")
    ((to, notice),) = await phones.notices()
    # Bob cannot see the other channel, so its name stays unknown.
    assert (to, notice.body, notice.kind) == (BOB, "ann: hello @bob in #unknown", "mention")
    assert (notice.title, notice.tag) == ("#text · Den", f"c{TEXT}")
    assert notice.path == f"/channels/{GUILD}/{TEXT}/{message}"
    assert (notice.badge, notice.silent) == (1, False)
    assert await phones.new(58) == []
    assert await phones.new(2) == [(CAT, "ann: hello @bob in #hidden")]
    assert await phones.why(BOB) == ["sent mention"]
    assert await phones.why(CAT) == ["sent all_messages"]
    assert await phones.why(ANN) == []


async def test_a_clock_that_was_set_back_delays_nothing(app: AppHarness, phones: DeviceEnv):
    app.clock.seconds += 1800
    await say(app, ANN, "before")
    await phones.notices(60)
    app.clock.seconds -= 1800
    await say(app, ANN, "after")
    assert await phones.new() == []
    assert [to for to, _ in await phones.notices(60)] == [BOB, CAT]


async def test_a_reminder_reaches_the_devices(app: AppHarness, phones: DeviceEnv):
    message = await say(app, ANN, f"water the plants, <@{BOB}>")
    await phones.notices(60)
    at: dict[str, Any] = {"channel_id": TEXT, "message_id": message}
    for show_text in (True, False):
        await app.call("update_notification_preferences", CAT, {"show_text": show_text})
        now = timestamp(app.leader.wall_ms())
        await app.call("save_message", CAT, {"due_at": now}, **at)
        await app.run_job(send_due_reminders)
        ((to, notice),) = await phones.notices()
        assert (to, notice.kind, notice.is_urgent) == (CAT, "reminder", True)
        assert notice.path == f"/channels/{GUILD}/{TEXT}/{message}"
        text = ("Reminder: message from ann", "water the plants, @bob")
        assert (notice.title, notice.body) == (text if show_text else ("Reminder", ""))


@pytest.mark.low_thresholds
async def test_the_reminder_of_an_event_reaches_the_devices(app: AppHarness, phones: DeviceEnv):
    at = await plan(app)
    await app.call("attend_scheduled_event", CAT, **at)
    await advance_to(app, -60)
    ((to, notice),) = await phones.notices()
    assert (to, notice.title, notice.is_urgent) == (CAT, "Picnic · Den", True)
    assert notice.path == f"/events/{GUILD}/{at['guild_scheduled_event_id']}"


async def test_a_rejected_scheduled_message_reaches_the_devices(app: AppHarness, phones: DeviceEnv):
    now = timestamp(app.leader.wall_ms())
    later = {"channel_id": str(TEXT), "scheduled_at": now, "content": "a secret"}
    await app.call("schedule_message", CAT, later)
    await app.call("leave_guild", CAT, guild_id=GUILD)
    await app.run_job(send_due_messages)
    ((to, notice),) = await phones.notices()
    assert (to, notice.path) == (CAT, f"/channels/{GUILD}/{TEXT}")
    assert "secret" not in notice.title + notice.body


async def test_a_crash_loses_no_news_of_a_rejected_message(app: AppHarness, phones: DeviceEnv):
    now = timestamp(app.leader.wall_ms())
    later = {"channel_id": str(TEXT), "scheduled_at": now, "content": "hi"}
    await app.call("schedule_message", CAT, later)
    await app.call("leave_guild", CAT, guild_id=GUILD)
    phones.open.clear()
    await app.run_job(send_due_messages)
    await phones.restart(crash=True)
    phones.got.clear()
    phones.open.set()
    await resend_failure_notices(app.leader)
    ((to, first),) = set(await phones.notices())
    assert (to, first.path) == (CAT, f"/channels/{GUILD}/{TEXT}")

    async def is_settled() -> bool:
        return not await app.leader.metadata.unpushed_send_failures()

    await poll_until(is_settled)
    await resend_failure_notices(app.leader)
    assert await phones.notices() == []


async def test_a_long_spoiler_stays_hidden(app: AppHarness, phones: DeviceEnv):
    await say(app, ANN, f"<@{BOB}> ||{'secret ' * 200}||")
    assert await phones.new() == [(BOB, "ann: @bob (spoiler)")]


async def test_messages_of_a_channel_are_one_notification(app: AppHarness, phones: DeviceEnv):
    for text in ("one", "two", "three"):
        await say(app, ANN, text)
    assert await phones.new() == []
    assert await phones.new(60) == [(BOB, "ann: three and 2 more"), (CAT, "ann: three and 2 more")]
    await say(app, ANN, f"four <@{BOB}>")
    ((_, notice),) = await phones.notices()
    # It replaces the one before. Within 30 seconds, the channel makes no other sound.
    assert (notice.tag, notice.body) == (f"c{TEXT}", "ann: four @bob and 3 more")
    assert notice.silent
    await say(app, ANN, f"five <@{BOB}>")
    ((_, notice),) = await phones.notices(30)
    assert not notice.silent


async def test_a_burst_in_many_channels_is_one_notification(app: AppHarness, phones: DeviceEnv):
    channels = [
        int((await app.call("create_guild_channel", ANN, {"name": f"c{i}"}, guild_id=GUILD))["id"])
        for i in range(5)
    ]
    for channel in channels:
        await say(app, ANN, f"<@{BOB}>", channel)
        app.clock.seconds += 1
    found = [notice for _, notice in await phones.notices()]
    assert [notice.tag for notice in found] == [*(f"c{item}" for item in channels[:3]), "burst"]
    assert found[-1].title == "4 messages in 1 community"
    ((_, notice),) = await phones.notices(20)
    assert (notice.tag, notice.title) == ("burst", "5 messages in 1 community")
    assert notice.body == "ann in #c4 · Den: @bob"
    # Reading a channel takes its own notification away too. The last one ends that of the burst.
    newest = [await say(app, ANN, f"<@{BOB}>", channel) for channel in channels]
    await phones.notices(20)
    cleared: list[str] = []
    for channel, message in zip(channels, newest, strict=True):
        await app.call("ack_message", BOB, channel_id=channel, message_id=message)
        cleared += [notice.tag for _, notice in await phones.notices() if notice.kind == "read"]
    assert cleared == [*(f"c{item}" for item in channels[:3]), "burst"]


async def test_reading_on_one_device_clears_the_others(app: AppHarness, phones: DeviceEnv):
    await phones.add(BOB, "https://web.push.apple.com/")
    channel = await dm(app, ANN, BOB)
    message = await say(app, ANN, "hello", channel)
    found = await phones.notices()
    assert [(to, notice.title, notice.body) for to, notice in found] == 2 * [(BOB, "ann", "hello")]
    await app.call("ack_message", BOB, channel_id=channel, message_id=message)
    # Apple wants every push to show something, so the iPhone gets nothing.
    ((to, notice),) = await phones.notices()
    assert (to, notice.kind, notice.tag, notice.badge) == (BOB, "read", f"c{channel}", 0)


async def test_a_notification_is_looked_at_again_when_it_is_due(app: AppHarness, phones: DeviceEnv):
    message = await say(app, ANN, "read elsewhere")
    await phones.new()
    await app.call("ack_message", BOB, channel_id=TEXT, message_id=message)
    assert await phones.new(60) == [(CAT, "ann: read elsewhere")]
    assert await phones.why(BOB) == ["never read"]
    message = await say(app, ANN, "deleted")
    await phones.new()
    await app.call("delete_message", ANN, channel_id=TEXT, message_id=message)
    assert await phones.new(60) == []
    assert (await phones.why(BOB))[0] == "never deleted"
    await say(app, ANN, "muted")
    await phones.new()
    muted = {"channel_overrides": {str(TEXT): {"muted": True}}}
    await app.call("update_notification_settings", BOB, muted, guild_id=str(GUILD))
    assert await phones.new(60) == [(CAT, "ann: muted and 1 more")]
    assert (await phones.why(BOB))[0] == "never channel_muted"


async def test_users_get_nothing_of_channels_that_they_cannot_see(
    app: AppHarness, phones: DeviceEnv
):
    await say(app, ANN, f"secret <@{BOB}> <@{CAT}> @everyone", HIDDEN)
    assert [to for to, _ in await phones.new()] == [CAT]
    await say(app, ANN, "later", HIDDEN)
    await phones.new()
    await app.call("delete_guild_member_role", ANN, guild_id=GUILD, user_id=CAT, role_id=MODS)
    assert await phones.new(60) == []
    assert await phones.why(BOB) == []
    assert (await phones.why(CAT))[0] == "never no_access"


async def test_an_active_user_is_notified_if_the_client_vanishes(
    app: AppHarness, phones: DeviceEnv
):
    channel = await dm(app, ANN, BOB)
    await show(app, BOB)
    await say(app, ANN, "seen", channel)
    assert await phones.new() == []
    app.clock.seconds += 10
    heard = app.clock.now()
    await say(app, ANN, "lost", channel)
    assert await phones.new() == []
    assert await phones.why(BOB) == ["never active", "never active"]
    app.leader.activity.on_client_lost(BOB, heard)
    assert await phones.new(5) == [(BOB, "lost")]


async def test_an_idle_client_is_no_reader(app: AppHarness, phones: DeviceEnv):
    channel = await dm(app, ANN, BOB)
    await show(app, BOB, afk=True)
    await say(app, ANN, "one", channel)
    assert await phones.new() == [(BOB, "one")]
    await show(app, BOB)
    app.clock.seconds += 301
    await say(app, ANN, "two", channel)
    assert await phones.new() == []
    assert await phones.new(5) == [(BOB, "two and 1 more")]
    await show(app, BOB, status="dnd")
    await say(app, ANN, "three", channel)
    assert await phones.new() == []
    assert (await phones.why(BOB))[0] == "digest do_not_disturb"


@pytest.mark.low_thresholds
async def test_the_history_names_an_open_page_that_gets_no_push(app: AppHarness, phones: DeviceEnv):
    phones.answers[f"phone {BOB}"] = DeliveryResult(result="gone")
    idle_page = SessionPresence(BOB, "s", "web", PresencePut(afk=True))
    app.leader_of(BOB).presence.report(idle_page, confirms=True)
    await say(app, ANN, f"<@{BOB}>")
    await phones.new(5)
    assert await phones.why(BOB) == ["never page_open"]


async def test_a_push_waits_for_the_read_mark_of_an_open_client(app: AppHarness, phones: DeviceEnv):
    await show(app, BOB, status="idle")
    message = await say(app, ANN, f"<@{BOB}>")
    assert await phones.new(4) == []
    state = {"channel_id": str(TEXT), "message_id": str(message), "read_at": 0}
    await app.call("ack_bulk", BOB, {"read_states": [state]})
    assert await phones.new(2) == []
    assert await phones.why(BOB) == ["never read"]


async def test_a_keyword_survives_that_wait_in_a_large_channel(
    app: AppHarness, phones: DeviceEnv, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("hearth.actions.notifications.fanout.LARGE_AUDIENCE_SIZE", 1)
    await app.call("update_notification_preferences", BOB, {"keywords": ["kiln"]})
    mentions_only = {"message_notifications": 1}
    await app.call("update_notification_settings", BOB, mentions_only, guild_id=str(GUILD))
    await show(app, BOB, status="idle")
    for text in ("first", "kiln", "a", "b", "c", "d"):
        await say(app, ANN, text)
        assert await phones.new() == []
    assert await phones.new(2) == [(BOB, "ann: kiln")]


@pytest.mark.low_thresholds
async def test_each_of_many_mentions_counts_in_a_large_channel(
    app: AppHarness, phones: DeviceEnv, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("hearth.actions.notifications.fanout.LARGE_AUDIENCE_SIZE", 1)
    await show(app, BOB, status="idle")
    for number in range(8):
        await say(app, ANN, f"{number} <@{BOB}>")
    assert await phones.new() == [(BOB, "ann: 7 @bob and 7 more")]


async def test_text_is_the_persons_choice(app: AppHarness, phones: DeviceEnv):
    await app.call("update_notification_preferences", BOB, {"show_text": False, "delay_s": 0})
    app.leader.activity.active_at.clear()
    await say(app, ANN, "hello")
    ((to, notice),) = await phones.notices()
    assert (to, notice.title, notice.body, notice.icon) == (BOB, "New messages", "", "")


async def test_notifications_are_in_the_readers_language(app: AppHarness, phones: DeviceEnv):
    await say(app, ANN, f"hello <@{BOB}>")
    assert await phones.new() == [(BOB, "ann: hello @bob")]
    # A change counts for the next notification.
    await app.call("update_user_settings", BOB, {"locale": "de"})
    await say(app, ANN, f"||a secret|| <@{BOB}>")
    german = get_translations("de").notifications
    body = german.and_more.format(text=f"ann: {german.spoiler} @bob", count=1)
    assert await phones.new(1) == [(BOB, body)]
    await app.call("update_notification_preferences", BOB, {"show_text": False})
    await say(app, ANN, f"again <@{BOB}>")
    ((_, notice),) = await phones.notices(1)
    expected = (german.hidden["mention"], pluralize(german.messages, 3), "de")
    assert (notice.title, notice.body, notice.language) == expected


async def test_a_restart_loses_and_repeats_nothing(app: AppHarness, phones: DeviceEnv):
    await say(app, ANN, f"one <@{BOB}>")
    assert await phones.new() == [(BOB, "ann: one @bob")]
    await phones.notifier.save(all_users=False)
    # The crash comes before cat's minute is over, and before the journal's place is saved.
    await phones.restart(crash=True)
    await say(app, ANN, f"two <@{BOB}>")
    assert await phones.new() == [(BOB, "ann: two @bob")]
    assert await phones.new(60) == [(CAT, "ann: two @bob and 1 more")]
    await phones.restart()
    assert await phones.new(60) == []
    assert await phones.why(CAT) == ["sent all_messages", "sent all_messages"]


@pytest.mark.low_thresholds
async def test_everyone_who_waits_is_notified_after_a_restart(app: AppHarness, phones: DeviceEnv):
    await say(app, ANN, "hello")
    assert await phones.new() == []
    await phones.restart()
    assert await phones.new(60) == [(BOB, "ann: hello"), (CAT, "ann: hello")]


async def test_a_long_delay_survives_a_restart(app: AppHarness, phones: DeviceEnv):
    await app.call("update_notification_preferences", BOB, {"delay_s": 1800})
    await say(app, ANN, "hello")
    assert await phones.new(60) == [(CAT, "ann: hello")]
    assert await phones.why(BOB) == ["waiting all_messages"]
    await phones.restart()
    app.leader.activity.active_at.clear()
    assert await phones.new(1700) == []
    assert await phones.new(40) == [(BOB, "ann: hello")]


async def test_messages_that_only_count_are_sent_once(app: AppHarness, phones: DeviceEnv):
    await app.call("update_notification_preferences", BOB, {"delay_s": 1800})
    app.leader.activity.active_at.clear()
    for i in range(25):
        await say(app, ANN, str(i))
    await phones.notices(60)
    assert await phones.new(1800) == [(BOB, "ann: 24 and 24 more")]
    assert {*await phones.why(BOB)} == {"sent all_messages"}
    await phones.restart()
    assert await phones.new(60) == []


async def test_failures_are_explained_and_tried_again(
    app: AppHarness, phones: DeviceEnv, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("hearth.actions.notifications.push.outbox.INITIAL_BACKOFF_S", 0.01)
    address = f"phone {BOB}"
    phones.answers[address] = DeliveryResult(
        result="refused", reason=DELIVERY_ERRORS["unsubscribed"]
    )
    await say(app, ANN, f"one <@{BOB}>")
    assert await phones.new() == []
    assert await phones.why(BOB) == ["failed mention"]
    (shown,) = await app.call("list_notification_decisions", BOB)
    assert (shown["result"], shown["detail"]) == ("failed", DELIVERY_ERRORS["unsubscribed"])
    assert shown["detail_name"] == "unsubscribed"
    phones.answers[address] = DeliveryResult(result="later", reason="The service is busy.")
    await say(app, ANN, f"two <@{BOB}>")
    assert await phones.new() == []
    assert (await phones.why(BOB))[0] == "waiting mention"
    del phones.answers[address]
    await phones.something()
    assert (await phones.why(BOB))[0] == "sent mention"
    phones.answers[address] = DeliveryResult(result="gone")
    await say(app, ANN, f"three <@{BOB}>")
    await phones.new(5)
    assert (await phones.why(BOB))[0] == "never no_device"
    assert (await app.call("list_devices", BOB))["devices"] == []


async def test_the_newest_of_two_failed_notifications_is_tried_again(
    app: AppHarness, phones: DeviceEnv, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("hearth.actions.notifications.push.outbox.INITIAL_BACKOFF_S", 0.1)
    await line_up(app, phones, [f"one <@{BOB}>", f"two <@{BOB}>"])
    phones.answers[f"phone {BOB}"] = DeliveryResult(result="later")
    phones.open.set()
    await phones.wait_until_sent()
    phones.answers.clear()
    await phones.something()
    assert await phones.new() == [(BOB, "ann: two @bob and 1 more")]
    assert await phones.why(BOB) == ["sent mention", "sent mention"]


async def test_a_failed_notification_does_not_replace_a_newer_one(
    app: AppHarness, phones: DeviceEnv
):
    await line_up(app, phones, [f"one <@{BOB}>", f"two <@{BOB}>"])
    phones.once.append(DeliveryResult(result="later"))
    phones.open.set()
    assert await phones.new() == [(BOB, "ann: two @bob and 1 more")]
    assert not any(each.outbox._retries for each in phones.notifiers)
    assert await phones.why(BOB) == ["sent mention", "sent mention"]


async def test_a_newer_notification_on_another_device_stays(app: AppHarness, phones: DeviceEnv):
    await phones.add(BOB, "tablet")
    phones.quick.add(f"tablet {BOB}")
    phones.once.append(DeliveryResult(result="later"))
    # The tablet lacks the first notification, and gets the second one before the phone has any.
    await line_up(app, phones, [f"one <@{BOB}>", f"two <@{BOB}>"])
    await wait_until(lambda: bool(phones.got))
    phones.open.set()
    texts = [text for _, text in await phones.new()]
    assert texts == ["ann: two @bob and 1 more", "ann: one @bob", "ann: two @bob and 1 more"]
    assert not any(each.outbox._retries for each in phones.notifiers)


async def test_silent_devices_of_one_user_delay_nobody_else(app: AppHarness, phones: DeviceEnv):
    for i in range(MAX_REQUESTS_PER_SERVICE):
        await phones.add(BOB, f"tablet {i}")
    phones.quick.add(f"phone {CAT}")
    await line_up(app, phones, [f"<@{BOB}> hello"])
    await say(app, ANN, f"<@{CAT}> hello")
    await phones.queue_due()
    await wait_until(lambda: [to for to, _ in phones.got] == [CAT])
    phones.open.set()
    assert len(await phones.notices()) == MAX_REQUESTS_PER_SERVICE + 2


async def test_damaged_preferences_do_not_stop_others(
    app: AppHarness, phones: DeviceEnv, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("hearth.actions.notifications.fanout.RETRY_DELAY_S", 0)
    channel = await dm(app, ANN, BOB)
    await app.leader.write([UserSetting(user_id=CAT, kind=PREFERENCES_SETTING_KIND, data=b"{")])
    await say(app, ANN, f"<@{BOB}>")
    await say(app, ANN, "hello", channel)
    assert await app.leader.metadata.get_keywords(None) == {}
    assert sorted(await phones.new()) == [(BOB, "ann: @bob"), (BOB, "hello")]


async def test_a_user_who_cannot_be_looked_up_is_given_up(
    app: AppHarness, phones: DeviceEnv, caplog: pytest.LogCaptureFixture
):
    await say(app, ANN, "hello")
    assert await phones.new() == []
    await app.leader.write([UserSetting(user_id=BOB, kind=PREFERENCES_SETTING_KIND, data=b"{")])
    phones.notifier.recipients.invalidate(BOB)
    assert await phones.new(60) == []
    # The second attempt reaches everyone else.
    assert await phones.new(RETRY_DELAY_MS / 1000) == [(CAT, "ann: hello")]
    for tries in range(1, MAX_ATTEMPTS - 1):
        assert any(phones.notifier.delay_queue.unsent_rows())
        due_ms = phones.notifier.delay_queue.next_due_ms
        assert due_ms == app.leader.wall_ms() + RETRY_DELAY_MS * 2**tries
        assert await phones.new(RETRY_DELAY_MS * 2**tries / 1000) == []
    assert not any(phones.notifier.delay_queue.unsent_rows())
    assert caplog.messages[-1] == f"notifications given up channel={TEXT} users=1"


@pytest.mark.parametrize("failures", [0, 1])
async def test_a_call_rings_at_once_and_stops_everywhere(
    app: AppHarness, phones: DeviceEnv, monkeypatch: pytest.MonkeyPatch, failures: int
):
    monkeypatch.setattr("hearth.actions.notifications.push.outbox.INITIAL_BACKOFF_S", 0.01)
    phones.once += [DeliveryResult(result="later")] * failures
    channel = await dm(app, ANN, BOB)
    body = {"channel_id": channel}
    at: dict[str, Any] = {"channel_id": channel, "session_id": "s", "endpoint": "here/voice"}
    await app.call("request_call_state", ANN, body, **at)
    await app.call("ring_call", ANN, {"recipients": None}, channel_id=channel)
    await phones.something()
    ((to, notice),) = await phones.notices()
    assert (to, notice.title, notice.kind) == (BOB, "ann is calling", "call")
    await app.call("stop_ringing", BOB, {}, channel_id=channel)
    ((to, after),) = await phones.notices()
    assert (to, after.kind, after.tag) == (BOB, "read", notice.tag)


async def test_a_message_that_is_read_on_its_way_disappears_again(
    app: AppHarness, phones: DeviceEnv
):
    message = await say(app, ANN, f"<@{BOB}>")
    await phones.queue_due()
    # The request to the push service has not begun yet.
    await app.call("ack_message", BOB, channel_id=TEXT, message_id=message)
    assert [notice.kind for _, notice in await phones.notices()] in ([], ["mention", "read"])


async def test_large_channels_cost_little_and_forget_nobody(
    app: AppHarness, phones: DeviceEnv, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("hearth.actions.notifications.fanout.LARGE_AUDIENCE_SIZE", 1)
    monkeypatch.setattr("hearth.actions.notifications.notifier.MAX_SMALL_BATCH", 1)
    for i in range(7):
        await say(app, ANN, f"{i}")
    await phones.new()
    await phones.new(60)
    # Bob and cat are a large group here, whose notifications come one by one.
    await phones.notifier.send_large_batches()
    assert await phones.new() == [(BOB, "ann: 6 and 6 more"), (CAT, "ann: 6 and 6 more")]
    await say(app, ANN, "quiet")
    assert await phones.new(5) == []
    await say(app, ANN, f"<@{CAT}>")
    assert await phones.new(5) == [(CAT, "ann: @cat and 8 more")]
    muted = {"channel_overrides": {str(TEXT): {"muted": True}}}
    await app.call("update_notification_settings", BOB, muted, guild_id=str(GUILD))
    await say(app, ANN, "muted")
    assert [to for to, _ in await phones.new(60)] == [CAT]


async def test_a_large_channel_notifies_once_it_leaves_a_muted_category(
    app: AppHarness, phones: DeviceEnv, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("hearth.actions.notifications.fanout.LARGE_AUDIENCE_SIZE", 1)
    body = {"name": "quiet", "type": 4}
    category = await app.call("create_guild_channel", ANN, body, guild_id=GUILD)
    await app.call("update_channel", ANN, {"parent_id": category["id"]}, channel_id=TEXT)
    muted = {"channel_overrides": {category["id"]: {"muted": True}}}
    await app.call("update_notification_settings", BOB, muted, guild_id=str(GUILD))
    await say(app, ANN, "inside")
    await phones.new()
    await app.call("update_channel", ANN, {"parent_id": None}, channel_id=TEXT)
    await say(app, ANN, "outside")
    await phones.new()
    assert BOB in [to for to, _ in await phones.new(61)]


async def test_the_author_in_a_large_channel_gets_the_answer(
    app: AppHarness, phones: DeviceEnv, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("hearth.actions.notifications.fanout.LARGE_AUDIENCE_SIZE", 1)
    await say(app, BOB, "question")
    await phones.new()
    await say(app, ANN, "answer")
    await phones.new()
    assert (BOB, "ann: answer") in await phones.new(61)


async def test_a_channel_that_never_rests_notifies(app: AppHarness, phones: DeviceEnv):
    got: list[int] = []
    for i in range(45):
        await say(app, ANN, f"{i}")
        app.clock.seconds += 1
        got += [to for to, _ in await phones.new()]
    # Only the last 20 messages are looked at again, and those are never a minute old.
    assert got == [BOB, CAT]


async def test_a_push_that_is_tried_again_has_the_present_text(
    app: AppHarness, phones: DeviceEnv, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("hearth.actions.notifications.push.outbox.INITIAL_BACKOFF_S", 0.01)
    address = f"phone {BOB}"
    channel = await dm(app, ANN, BOB)
    phones.answers[address] = DeliveryResult(result="later")
    first = await say(app, ANN, "frist", channel)
    assert await phones.new() == []
    await app.call(
        "update_message", ANN, {"content": "first"}, channel_id=channel, message_id=first
    )
    del phones.answers[address]
    await phones.something()
    assert await phones.new() == [(BOB, "first")]
    phones.answers[address] = DeliveryResult(result="later")
    second = await say(app, ANN, "second", channel)
    assert await phones.new(5) == []
    await app.call("delete_message", ANN, channel_id=channel, message_id=second)
    del phones.answers[address]
    fresh = phones.notifiers[app.leaders.index(app.leader_of(channel))].decision_log.get_unsaved
    await wait_until(lambda: any(item.rule == "deleted" for item in fresh(BOB)))
    assert await phones.new() == []
    assert await phones.why(BOB) == ["never deleted", "sent dm"]


async def test_a_message_that_changes_before_its_turn(app: AppHarness, phones: DeviceEnv):
    channel = await dm(app, ANN, BOB)
    sent = await line_up(app, phones, ["one", "tow", "three"], channel)
    await app.call("delete_message", ANN, channel_id=channel, message_id=sent[2])
    await app.call(
        "update_message", ANN, {"content": "two"}, channel_id=channel, message_id=sent[1]
    )
    phones.open.set()
    assert await phones.new() == [(BOB, "one"), (BOB, "two and 1 more")]


async def test_a_user_without_access_gets_nothing_more(app: AppHarness, phones: DeviceEnv):
    await line_up(app, phones, [f"one <@{BOB}>", f"two <@{BOB}>"])
    await app.call("delete_guild_member", ANN, guild_id=GUILD, user_id=BOB)
    phones.open.set()
    assert await phones.new() == [(BOB, "ann: one @bob")]
    assert await phones.why(BOB) == ["never no_access", "sent mention"]


def settling(app: AppHarness) -> bool:
    """Return whether the outcome of a reminder is still being saved."""
    return any(task.get_name() == SETTLE_TASK for task in app.leader.tasks._running)


async def test_a_crash_repeats_a_reminder_that_reached_no_device(
    app: AppHarness, phones: DeviceEnv
):
    message = await say(app, ANN, "water the plants")
    await phones.notices(60)
    now = timestamp(app.leader.wall_ms())
    body: dict[str, Any] = {"channel_id": TEXT, "message_id": message}
    await app.call("save_message", CAT, {"due_at": now}, **body)
    app.leader.activity.active_at.clear()
    await phones.notifier.save()
    phones.answers[f"phone {CAT}"] = DeliveryResult(result="later")
    await app.run_job(send_due_reminders)
    assert await phones.new() == []
    for notifier in phones.notifiers:
        await notifier.outbox.close()
    await phones.restart(crash=True)
    phones.answers.clear()
    for expected in ([(CAT, "water the plants")], []):
        await requeue_lost_reminders(app.leader)
        await app.run_job(send_due_reminders)
        assert await phones.new() == expected
        await wait_until(lambda: not settling(app))


async def test_a_device_gets_nothing_after_a_log_out(app: AppHarness, phones: DeviceEnv):
    channel = await dm(app, ANN, BOB)
    await line_up(app, phones, ["one", "two"], channel)
    await app.call("logout", BOB, {})
    phones.open.set()
    assert await phones.new() == [(BOB, "one")]


async def test_closing_the_last_tab_is_no_reload(app: AppHarness, phones: DeviceEnv):
    def set_connected(connected: bool) -> None:
        session = SessionPresence(BOB, "s", "desktop", PresencePut())
        app.leader.presence.report(session)
        app.leader.presence.report(session, connected=connected)

    channel = await dm(app, ANN, BOB)
    await show(app, BOB)
    # The browser was closed without a goodbye, so the client is still shown as online.
    set_connected(False)
    await say(app, ANN, "one", channel)
    assert await phones.new(3) == []
    assert await phones.new(2) == [(BOB, "one")]
    set_connected(False)
    await say(app, ANN, "two", channel)
    assert await phones.new(1) == []
    set_connected(True)
    assert await phones.new(10) == []
    assert (await phones.why(BOB))[0] == "never active"


@pytest.mark.low_thresholds
async def test_old_notifications_are_not_sent_after_a_long_stop(app: AppHarness, phones: DeviceEnv):
    await say(app, ANN, "before")
    await phones.new(60)
    await app.call("update_notification_preferences", CAT, {"delay_s": 1800})
    app.leader.activity.active_at.clear()
    await say(app, ANN, "hello")
    await phones.new()
    await say(app, ANN, f"<@{BOB}>")
    app.clock.seconds += 2 * 3600
    await phones.restart()
    assert await phones.new() == []
    old = ["never too_old", "sent all_messages"]
    assert await phones.why(BOB) == ["digest too_old", *old]
    assert await phones.why(CAT) == ["never too_old", *old]
    await say(app, ANN, f"<@{BOB}>")
    assert await phones.new() == [(BOB, "ann: @bob")]


async def test_activity_in_another_aggregate_counts(app: AppHarness) -> None:
    await report_presence(app, BOB, PresencePut())
    elsewhere, recipients = app.leader_of(CAT), RecipientCache(app.leader)
    elsewhere.activity.record(BOB)
    if app.cluster is not None:
        elsewhere.presence.uplink.sweep()
        await elsewhere.tasks.wait("activity")
    await recipients.load([ANN, BOB])
    assert (recipients.is_active(ANN), recipients.is_active(BOB)) == (False, True)
