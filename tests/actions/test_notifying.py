"""Notifications from a message to the device: what is sent, what is not, and what explains it."""

import asyncio
from typing import Any

import pytest

from hearth.actions.messages.scheduled import send_due, tell_again
from hearth.actions.notifications.notifier import AGAIN_MS, MOST_TRIES, Notifier
from hearth.actions.notifications.outbox import LANE
from hearth.actions.notifications.saved import remind_again, remind_now
from hearth.core.models.notifying import PREFERENCES
from hearth.core.models.presence import PresencePut
from hearth.core.models.settings import Setting
from hearth.core.models.users import Token
from hearth.core.operations import OPERATIONS, SYSTEM, Principal
from hearth.core.ports.ways import Device, Notice, Sent
from hearth.core.push_faults import FAULTS
from hearth.core.wire import timestamp
from hearth.world.gate import call
from tests.actions.house import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, House
from tests.actions.test_scheduled_events import plan, wait_until
from tests.harness import until, until_yes

SENT = Sent(result="sent")


class Phones:
    """Devices of ann, bob and cat, and a way that keeps what they get."""

    def __init__(self, house: House) -> None:
        self.house = house
        self.got: list[tuple[int, Notice]] = []
        self.answers: dict[str, Sent] = {}
        """The answers of the push service, by the address of the device."""
        self.once: list[Sent] = []
        """Its answers to the next requests, before all others."""
        self.more = asyncio.Event()
        self.open = asyncio.Event()
        """Cleared while the push service does not answer."""
        self.open.set()
        self.quick: set[str] = set()
        """Devices whose push service always answers."""
        house.owner.ways = {"gcm": self}
        self.notifier = Notifier(house.owner)

    async def send(self, device: Device, notice: Notice) -> Sent:
        """Keep a notice if the device gets it."""
        if device.address not in self.quick:
            await self.open.wait()
        answer = self.once.pop(0) if self.once else self.answers.get(device.address, SENT)
        if answer is SENT:
            self.got.append((device.user_id, notice))
            self.more.set()
        return answer

    async def add(self, user_id: int, name: str = "phone") -> None:
        """Register a device."""
        token = Token(hash=f"{user_id}".encode(), user_id=user_id, created_at_ms=1)
        await self.house.owner.save([token])
        who = Principal(kind="user", user_id=user_id, token=token.hash)
        self.house.principals[user_id] = who
        body = {"provider": "gcm", "token": f"{name} {user_id}"}
        await self.house.call("register_device", user_id, body)
        self.house.owner.activity.last.clear()

    async def notices(self, later_s: float = 0) -> list[tuple[int, Notice]]:
        """Return the notices that people get by now, after this time."""
        self.house.clock.seconds += later_s
        while await self.notifier.take():
            pass
        await self.notifier.send_due()
        async with asyncio.timeout(10):
            await self.notifier.outbox.idle.wait()
        found = sorted(self.got, key=lambda each: each[0])
        self.got.clear()
        return found

    async def something(self) -> None:
        """Wait until somebody gets a notice."""
        self.more.clear()
        async with asyncio.timeout(10):
            await self.more.wait()

    async def new(self, later_s: float = 0) -> list[tuple[int, str]]:
        """Return who gets which text by now, after this time."""
        return [(to, notice.body) for to, notice in await self.notices(later_s)]

    async def restart(self, *, crash: bool = False) -> None:
        """Continue with a new notifier, as after a restart of the server."""
        if not crash:
            await self.notifier.save()
        self.house.owner.receivers.remove(self.notifier.receive)
        self.notifier = Notifier(self.house.owner)
        await self.notifier.begin()

    async def why(self, user_id: int) -> list[str]:
        """Return the results and rules that a person sees, newest first."""
        shown = await self.house.call("list_notification_decisions", user_id)
        return [f"{each['result']} {each['rule']}" for each in shown]


@pytest.fixture
async def phones(house: House) -> Phones:
    made = Phones(house)
    for user_id in (ANN, BOB, CAT):
        await made.add(user_id)
    return made


async def say(house: House, who: int, content: str, channel: int = TEXT, **more: Any) -> int:
    house.clock.seconds += 1  # Stay within the rate limits.
    body = {"content": content, **more}
    return int((await house.call("create_message", who, body, channel_id=channel))["id"])


async def dm(house: House, who: int, other: int) -> int:
    made = await house.call("create_dm", who, {"recipient_id": str(other)})
    return int(made["id"])


async def line_up(house: House, phones: Phones, texts: list[str], channel: int = TEXT) -> list[int]:
    """Send messages while the push service does not answer, and return their IDs.

    The notification of the first message is on its way. The others wait for it.
    """
    phones.open.clear()
    sent: list[int] = []
    for text in texts:
        sent.append(await say(house, ANN, text, channel))
        house.clock.seconds += 1
        while await phones.notifier.take():
            pass
        await phones.notifier.send_due()
        await until(lambda: not phones.notifier.outbox._waiting)
    return sent


async def show(house: House, user_id: int, **put: Any) -> None:
    """Let a client of a person come, and the person do something in it."""
    params: dict[str, int | str] = {"user_id": user_id, "session_id": "s", "client": "desktop"}
    await call(house.owner, OPERATIONS["set_session_presence"], SYSTEM, params, PresencePut(**put))
    house.owner.activity.note(user_id)


async def test_a_mention_comes_at_once_and_the_rest_a_minute_later(house: House, phones: Phones):
    message = await say(house, ANN, f"**hello** <@{BOB}> in <#{HIDDEN}>")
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


async def test_a_clock_that_was_set_back_delays_nothing(house: House, phones: Phones):
    house.clock.seconds += 1800
    await say(house, ANN, "before")
    await phones.notices(60)
    house.clock.seconds -= 1800
    await say(house, ANN, "after")
    assert await phones.new() == []
    assert [to for to, _ in await phones.notices(60)] == [BOB, CAT]


async def test_a_reminder_reaches_the_devices(house: House, phones: Phones):
    message = await say(house, ANN, f"water the plants, <@{BOB}>")
    await phones.notices(60)
    at: dict[str, Any] = {"channel_id": TEXT, "message_id": message}
    for show_text in (True, False):
        await house.call("update_notification_preferences", CAT, {"show_text": show_text})
        now = timestamp(house.owner.wall_ms())
        await house.call("save_message", CAT, {"due_at": now}, **at)
        await remind_now(house.owner)
        ((to, notice),) = await phones.notices()
        assert (to, notice.kind, notice.urgent) == (CAT, "reminder", True)
        assert notice.path == f"/channels/{GUILD}/{TEXT}/{message}"
        text = ("Reminder: message from ann", "water the plants, @bob")
        assert (notice.title, notice.body) == (text if show_text else ("Reminder", ""))


async def test_the_reminder_of_an_event_reaches_the_devices(house: House, phones: Phones):
    at = await plan(house)
    await house.call("attend_scheduled_event", CAT, **at)
    await wait_until(house, -60)
    ((to, notice),) = await phones.notices()
    assert (to, notice.title, notice.urgent) == (CAT, "Picnic · Den", True)
    assert notice.path == f"/events/{GUILD}/{at['guild_scheduled_event_id']}"


async def test_a_refused_scheduled_message_reaches_the_devices(house: House, phones: Phones):
    now = timestamp(house.owner.wall_ms())
    later = {"channel_id": str(TEXT), "scheduled_at": now, "content": "a secret"}
    await house.call("schedule_message", CAT, later)
    await house.call("leave_guild", CAT, guild_id=GUILD)
    await send_due(house.owner)
    ((to, notice),) = await phones.notices()
    assert (to, notice.path) == (CAT, f"/channels/{GUILD}/{TEXT}")
    assert "secret" not in notice.title + notice.body


async def test_a_crash_loses_no_news_of_a_refused_message(house: House, phones: Phones):
    now = timestamp(house.owner.wall_ms())
    later = {"channel_id": str(TEXT), "scheduled_at": now, "content": "hi"}
    await house.call("schedule_message", CAT, later)
    await house.call("leave_guild", CAT, guild_id=GUILD)
    phones.open.clear()
    await send_due(house.owner)
    await phones.restart(crash=True)
    phones.got.clear()
    phones.open.set()
    await tell_again(house.owner)
    ((to, first),) = set(await phones.notices())
    assert (to, first.path) == (CAT, f"/channels/{GUILD}/{TEXT}")

    async def is_settled() -> bool:
        return not await house.owner.directory.unpushed_refusals()

    await until_yes(is_settled)
    await tell_again(house.owner)
    assert await phones.notices() == []


async def test_a_long_spoiler_stays_hidden(house: House, phones: Phones):
    await say(house, ANN, f"<@{BOB}> ||{'secret ' * 200}||")
    assert await phones.new() == [(BOB, "ann: @bob (spoiler)")]


async def test_messages_of_a_channel_are_one_notification(house: House, phones: Phones):
    for text in ("one", "two", "three"):
        await say(house, ANN, text)
    assert await phones.new() == []
    assert await phones.new(60) == [(BOB, "ann: three and 2 more"), (CAT, "ann: three and 2 more")]
    await say(house, ANN, f"four <@{BOB}>")
    ((_, notice),) = await phones.notices()
    # It replaces the one before. Within 30 seconds, the channel makes no other sound.
    assert (notice.tag, notice.body) == (f"c{TEXT}", "ann: four @bob and 3 more")
    assert notice.silent
    await say(house, ANN, f"five <@{BOB}>")
    ((_, notice),) = await phones.notices(30)
    assert not notice.silent


async def test_a_burst_in_many_channels_is_one_notification(house: House, phones: Phones):
    channels = [
        int(
            (await house.call("create_guild_channel", ANN, {"name": f"c{i}"}, guild_id=GUILD))["id"]
        )
        for i in range(5)
    ]
    for channel in channels:
        await say(house, ANN, f"<@{BOB}>", channel)
        house.clock.seconds += 1
    found = [notice for _, notice in await phones.notices()]
    assert [notice.tag for notice in found] == [*(f"c{each}" for each in channels[:3]), "burst"]
    assert found[-1].title == "4 messages in 1 community"
    ((_, notice),) = await phones.notices(20)
    assert (notice.tag, notice.title) == ("burst", "5 messages in 1 community")
    assert notice.body == "ann in #c4 · Den: @bob"
    # Reading a channel takes its own notification away too. The last one ends that of the burst.
    newest = [await say(house, ANN, f"<@{BOB}>", channel) for channel in channels]
    await phones.notices(20)
    cleared: list[str] = []
    for channel, message in zip(channels, newest, strict=True):
        await house.call("ack_message", BOB, channel_id=channel, message_id=message)
        cleared += [notice.tag for _, notice in await phones.notices() if notice.kind == "read"]
    assert cleared == [*(f"c{each}" for each in channels[:3]), "burst"]


async def test_reading_on_one_device_clears_the_others(house: House, phones: Phones):
    await phones.add(BOB, "https://web.push.apple.com/")
    channel = await dm(house, ANN, BOB)
    message = await say(house, ANN, "hello", channel)
    found = await phones.notices()
    assert [(to, notice.title, notice.body) for to, notice in found] == 2 * [(BOB, "ann", "hello")]
    await house.call("ack_message", BOB, channel_id=channel, message_id=message)
    # Apple wants every push to show something, so the iPhone gets nothing.
    ((to, notice),) = await phones.notices()
    assert (to, notice.kind, notice.tag, notice.badge) == (BOB, "read", f"c{channel}", 0)


async def test_a_notification_is_looked_at_again_when_it_is_due(house: House, phones: Phones):
    message = await say(house, ANN, "read elsewhere")
    await phones.new()
    await house.call("ack_message", BOB, channel_id=TEXT, message_id=message)
    assert await phones.new(60) == [(CAT, "ann: read elsewhere")]
    assert await phones.why(BOB) == ["never read"]
    message = await say(house, ANN, "deleted")
    await phones.new()
    await house.call("delete_message", ANN, channel_id=TEXT, message_id=message)
    assert await phones.new(60) == []
    assert (await phones.why(BOB))[0] == "never deleted"
    await say(house, ANN, "muted")
    await phones.new()
    muted = {"channel_overrides": {str(TEXT): {"muted": True}}}
    await house.call("update_notification_settings", BOB, muted, guild_id=str(GUILD))
    assert await phones.new(60) == [(CAT, "ann: muted and 1 more")]
    assert (await phones.why(BOB))[0] == "never channel_muted"


async def test_people_get_nothing_of_channels_that_they_cannot_see(house: House, phones: Phones):
    await say(house, ANN, f"secret <@{BOB}> <@{CAT}> @everyone", HIDDEN)
    assert [to for to, _ in await phones.new()] == [CAT]
    await say(house, ANN, "later", HIDDEN)
    await phones.new()
    await house.call("delete_guild_member_role", ANN, guild_id=GUILD, user_id=CAT, role_id=MODS)
    assert await phones.new(60) == []
    assert await phones.why(BOB) == []
    assert (await phones.why(CAT))[0] == "never no_access"


async def test_an_active_person_is_notified_if_the_client_vanishes(house: House, phones: Phones):
    channel = await dm(house, ANN, BOB)
    await show(house, BOB)
    await say(house, ANN, "seen", channel)
    assert await phones.new() == []
    house.clock.seconds += 10
    heard = house.clock.now()
    await say(house, ANN, "lost", channel)
    assert await phones.new() == []
    assert await phones.why(BOB) == ["never active", "never active"]
    house.owner.activity.lose(BOB, heard)
    assert await phones.new() == [(BOB, "lost")]


async def test_an_idle_client_is_no_reader(house: House, phones: Phones):
    channel = await dm(house, ANN, BOB)
    await show(house, BOB, afk=True)
    await say(house, ANN, "one", channel)
    assert await phones.new() == [(BOB, "one")]
    await show(house, BOB)
    house.clock.seconds += 301
    await say(house, ANN, "two", channel)
    assert await phones.new() == [(BOB, "two and 1 more")]
    await show(house, BOB, status="dnd")
    await say(house, ANN, "three", channel)
    assert await phones.new() == []
    assert (await phones.why(BOB))[0] == "digest do_not_disturb"


async def test_text_is_the_persons_choice(house: House, phones: Phones):
    await house.call("update_notification_preferences", BOB, {"show_text": False, "delay_s": 0})
    house.owner.activity.last.clear()
    await say(house, ANN, "hello")
    ((to, notice),) = await phones.notices()
    assert (to, notice.title, notice.body, notice.icon) == (BOB, "New messages", "", "")


async def test_notifications_are_in_the_readers_language(house: House, phones: Phones):
    await say(house, ANN, f"hello <@{BOB}>")
    assert await phones.new() == [(BOB, "ann: hello @bob")]
    # A change counts for the next notification.
    await house.call("update_user_settings", BOB, {"locale": "de"})
    await say(house, ANN, f"||a secret|| <@{BOB}>")
    assert await phones.new(1) == [(BOB, "ann: (Spoiler) @bob und 1 weitere")]
    await house.call("update_notification_preferences", BOB, {"show_text": False})
    await say(house, ANN, f"again <@{BOB}>")
    ((_, notice),) = await phones.notices(1)
    expected = ("Neue Erwähnung", "3 Nachrichten", "de")
    assert (notice.title, notice.body, notice.language) == expected


async def test_a_restart_loses_and_repeats_nothing(house: House, phones: Phones):
    await say(house, ANN, f"one <@{BOB}>")
    assert await phones.new() == [(BOB, "ann: one @bob")]
    await phones.notifier.save(everybody=False)
    # The crash comes before cat's minute is over, and before the journal's place is saved.
    await phones.restart(crash=True)
    await say(house, ANN, f"two <@{BOB}>")
    assert await phones.new() == [(BOB, "ann: two @bob")]
    assert await phones.new(60) == [(CAT, "ann: two @bob and 1 more")]
    await phones.restart()
    assert await phones.new(60) == []
    assert await phones.why(CAT) == ["sent all_messages", "sent all_messages"]


async def test_a_long_delay_survives_a_restart(house: House, phones: Phones):
    await house.call("update_notification_preferences", BOB, {"delay_s": 1800})
    await say(house, ANN, "hello")
    assert await phones.new(60) == [(CAT, "ann: hello")]
    assert await phones.why(BOB) == ["waiting all_messages"]
    await phones.restart()
    house.owner.activity.last.clear()
    assert await phones.new(1700) == []
    assert await phones.new(40) == [(BOB, "ann: hello")]


async def test_messages_that_only_count_are_sent_once(house: House, phones: Phones):
    await house.call("update_notification_preferences", BOB, {"delay_s": 1800})
    house.owner.activity.last.clear()
    for i in range(25):
        await say(house, ANN, str(i))
    await phones.notices(60)
    assert await phones.new(1800) == [(BOB, "ann: 24 and 24 more")]
    assert {*await phones.why(BOB)} == {"sent all_messages"}
    await phones.restart()
    assert await phones.new(60) == []


async def test_failures_are_explained_and_tried_again(
    house: House, phones: Phones, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("hearth.actions.notifications.outbox.FIRST_WAIT_S", 0.01)
    address = f"phone {BOB}"
    phones.answers[address] = Sent(result="refused", reason=FAULTS["unsubscribed"])
    await say(house, ANN, f"one <@{BOB}>")
    assert await phones.new() == []
    (shown,) = await house.call("list_notification_decisions", BOB)
    assert (shown["result"], shown["detail"]) == ("failed", FAULTS["unsubscribed"])
    assert shown["detail_name"] == "unsubscribed"
    phones.answers[address] = Sent(result="later", reason="The service is busy.")
    await say(house, ANN, f"two <@{BOB}>")
    assert await phones.new() == []
    assert (await phones.why(BOB))[0] == "waiting mention"
    del phones.answers[address]
    await phones.something()
    assert (await phones.why(BOB))[0] == "sent mention"
    phones.answers[address] = Sent(result="gone")
    await say(house, ANN, f"three <@{BOB}>")
    await phones.new(5)
    assert (await phones.why(BOB))[0] == "never no_device"
    assert (await house.call("list_devices", BOB))["devices"] == []


async def test_the_newest_of_two_failed_notifications_is_tried_again(
    house: House, phones: Phones, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("hearth.actions.notifications.outbox.FIRST_WAIT_S", 0.1)
    await line_up(house, phones, [f"one <@{BOB}>", f"two <@{BOB}>"])
    phones.answers[f"phone {BOB}"] = Sent(result="later")
    phones.open.set()
    await phones.notifier.outbox.idle.wait()
    phones.answers.clear()
    await phones.something()
    assert await phones.new() == [(BOB, "ann: two @bob and 1 more")]
    assert await phones.why(BOB) == ["sent mention", "sent mention"]


async def test_a_failed_notification_does_not_replace_a_newer_one(house: House, phones: Phones):
    await line_up(house, phones, [f"one <@{BOB}>", f"two <@{BOB}>"])
    phones.once.append(Sent(result="later"))
    phones.open.set()
    assert await phones.new() == [(BOB, "ann: two @bob and 1 more")]
    assert not phones.notifier.outbox._retries
    assert await phones.why(BOB) == ["sent mention", "sent mention"]


async def test_a_newer_notification_on_another_device_stays(house: House, phones: Phones):
    await phones.add(BOB, "tablet")
    phones.quick.add(f"tablet {BOB}")
    phones.once.append(Sent(result="later"))
    # The tablet lacks the first notification, and gets the second one before the phone has any.
    await line_up(house, phones, [f"one <@{BOB}>", f"two <@{BOB}>"])
    await until(lambda: bool(phones.got))
    phones.open.set()
    texts = [text for _, text in await phones.new()]
    assert texts == ["ann: two @bob and 1 more", "ann: one @bob", "ann: two @bob and 1 more"]
    assert not phones.notifier.outbox._retries


async def test_silent_devices_of_one_person_delay_nobody_else(house: House, phones: Phones):
    for i in range(LANE):
        await phones.add(BOB, f"tablet {i}")
    phones.quick.add(f"phone {CAT}")
    await line_up(house, phones, [f"<@{BOB}> hello"])
    await say(house, ANN, f"<@{CAT}> hello")
    while await phones.notifier.take():
        pass
    await phones.notifier.send_due()
    await until(lambda: [to for to, _ in phones.got] == [CAT])
    phones.open.set()
    assert len(await phones.notices()) == LANE + 2


async def test_damaged_preferences_do_not_stop_others(
    house: House, phones: Phones, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("hearth.actions.notifications.first_look.AGAIN_S", 0)
    channel = await dm(house, ANN, BOB)
    await house.owner.write([Setting(user_id=CAT, kind=PREFERENCES, data=b"{")])
    await say(house, ANN, f"<@{BOB}>")
    await say(house, ANN, "hello", channel)
    assert await phones.new() == [(BOB, "ann: @bob"), (BOB, "hello")]


async def test_a_person_who_cannot_be_looked_up_is_given_up(
    house: House, phones: Phones, caplog: pytest.LogCaptureFixture
):
    await say(house, ANN, "hello")
    assert await phones.new() == []
    await house.owner.write([Setting(user_id=BOB, kind=PREFERENCES, data=b"{")])
    phones.notifier.readers.forget(BOB)
    assert await phones.new(60) == []
    # The second attempt reaches everybody else.
    assert await phones.new(AGAIN_MS / 1000) == [(CAT, "ann: hello")]
    for tries in range(1, MOST_TRIES - 1):
        assert phones.notifier.moments.oldest() is not None
        due_ms = phones.notifier.moments.next_ms
        assert due_ms == house.owner.wall_ms() + AGAIN_MS * 2**tries
        assert await phones.new(AGAIN_MS * 2**tries / 1000) == []
    assert phones.notifier.moments.oldest() is None
    assert caplog.messages[-1] == f"notifications given up channel={TEXT} people=1"


@pytest.mark.parametrize("failures", [0, 1])
async def test_a_call_rings_at_once_and_stops_everywhere(
    house: House, phones: Phones, monkeypatch: pytest.MonkeyPatch, failures: int
):
    monkeypatch.setattr("hearth.actions.notifications.outbox.FIRST_WAIT_S", 0.01)
    phones.once += [Sent(result="later")] * failures
    channel = await dm(house, ANN, BOB)
    body = {"channel_id": channel}
    at: dict[str, Any] = {"channel_id": channel, "session_id": "s", "endpoint": "here/voice"}
    await house.call("request_call_state", ANN, body, **at)
    await house.call("ring_call", ANN, {"recipients": None}, channel_id=channel)
    await phones.something()
    ((to, notice),) = await phones.notices()
    assert (to, notice.title, notice.kind) == (BOB, "ann is calling", "call")
    await house.call("stop_ringing", BOB, {}, channel_id=channel)
    ((to, after),) = await phones.notices()
    assert (to, after.kind, after.tag) == (BOB, "read", notice.tag)


async def test_a_message_that_is_read_on_its_way_disappears_again(house: House, phones: Phones):
    message = await say(house, ANN, f"<@{BOB}>")
    while await phones.notifier.take():
        pass
    await phones.notifier.send_due()
    # The request to the push service has not begun yet.
    await house.call("ack_message", BOB, channel_id=TEXT, message_id=message)
    assert [notice.kind for _, notice in await phones.notices()] in ([], ["mention", "read"])


async def test_large_channels_cost_little_and_forget_nobody(
    house: House, phones: Phones, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("hearth.actions.notifications.first_look.LARGE", 1)
    monkeypatch.setattr("hearth.actions.notifications.notifier.FEW", 1)
    for i in range(7):
        await say(house, ANN, f"{i}")
    await phones.new()
    await phones.new(60)
    # Bob and cat are a large group here, whose notifications come one by one.
    await phones.notifier.send_many()
    assert await phones.new() == [(BOB, "ann: 6 and 6 more"), (CAT, "ann: 6 and 6 more")]
    await say(house, ANN, "quiet")
    assert await phones.new(5) == []
    await say(house, ANN, f"<@{CAT}>")
    assert await phones.new(5) == [(CAT, "ann: @cat and 8 more")]
    muted = {"channel_overrides": {str(TEXT): {"muted": True}}}
    await house.call("update_notification_settings", BOB, muted, guild_id=str(GUILD))
    await say(house, ANN, "muted")
    assert [to for to, _ in await phones.new(60)] == [CAT]


async def test_the_author_in_a_large_channel_gets_the_answer(
    house: House, phones: Phones, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("hearth.actions.notifications.first_look.LARGE", 1)
    await say(house, BOB, "question")
    await phones.new()
    await say(house, ANN, "answer")
    await phones.new()
    assert (BOB, "ann: answer") in await phones.new(61)


async def test_a_channel_that_never_rests_notifies(house: House, phones: Phones):
    got: list[int] = []
    for i in range(45):
        await say(house, ANN, f"{i}")
        house.clock.seconds += 1
        got += [to for to, _ in await phones.new()]
    # Only the last 20 messages are looked at again, and those are never a minute old.
    assert got == [BOB, CAT]


async def test_a_push_that_is_tried_again_has_the_present_text(
    house: House, phones: Phones, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("hearth.actions.notifications.outbox.FIRST_WAIT_S", 0.01)
    address = f"phone {BOB}"
    channel = await dm(house, ANN, BOB)
    phones.answers[address] = Sent(result="later")
    first = await say(house, ANN, "frist", channel)
    assert await phones.new() == []
    await house.call(
        "update_message", ANN, {"content": "first"}, channel_id=channel, message_id=first
    )
    del phones.answers[address]
    await phones.something()
    assert await phones.new() == [(BOB, "first")]
    phones.answers[address] = Sent(result="later")
    second = await say(house, ANN, "second", channel)
    assert await phones.new(5) == []
    await house.call("delete_message", ANN, channel_id=channel, message_id=second)
    del phones.answers[address]
    fresh = phones.notifier.explained.of
    await until(lambda: any(each.rule == "deleted" for each in fresh(BOB)))
    assert await phones.new() == []
    assert await phones.why(BOB) == ["never deleted", "sent dm"]


async def test_a_message_that_changes_before_its_turn(house: House, phones: Phones):
    channel = await dm(house, ANN, BOB)
    sent = await line_up(house, phones, ["one", "tow", "three"], channel)
    await house.call("delete_message", ANN, channel_id=channel, message_id=sent[2])
    await house.call(
        "update_message", ANN, {"content": "two"}, channel_id=channel, message_id=sent[1]
    )
    phones.open.set()
    assert await phones.new() == [(BOB, "one"), (BOB, "two and 1 more")]


async def test_a_person_without_access_gets_nothing_more(house: House, phones: Phones):
    await line_up(house, phones, [f"one <@{BOB}>", f"two <@{BOB}>"])
    await house.call("delete_guild_member", ANN, guild_id=GUILD, user_id=BOB)
    phones.open.set()
    assert await phones.new() == [(BOB, "ann: one @bob")]
    assert await phones.why(BOB) == ["never no_access", "sent mention"]


def settling(house: House) -> bool:
    """Return whether the outcome of a reminder is still being saved."""
    return any(task.get_name() == "settle-reminder" for task in house.owner.tasks._running)


async def test_a_crash_repeats_a_reminder_that_reached_no_device(house: House, phones: Phones):
    message = await say(house, ANN, "water the plants")
    await phones.notices(60)
    now = timestamp(house.owner.wall_ms())
    body: dict[str, Any] = {"channel_id": TEXT, "message_id": message}
    await house.call("save_message", CAT, {"due_at": now}, **body)
    house.owner.activity.last.clear()
    await phones.notifier.save()
    phones.answers[f"phone {CAT}"] = Sent(result="later")
    await remind_now(house.owner)
    assert await phones.new() == []
    await phones.notifier.outbox.close()
    await phones.restart(crash=True)
    phones.answers.clear()
    for expected in ([(CAT, "water the plants")], []):
        await remind_again(house.owner)
        await remind_now(house.owner)
        assert await phones.new() == expected
        await until(lambda: not settling(house))


async def test_a_device_gets_nothing_after_a_log_out(house: House, phones: Phones):
    channel = await dm(house, ANN, BOB)
    await line_up(house, phones, ["one", "two"], channel)
    await house.call("logout", BOB, {})
    phones.open.set()
    assert await phones.new() == [(BOB, "one")]


async def test_closing_the_last_tab_is_no_reload(house: House, phones: Phones):
    channel, activity = await dm(house, ANN, BOB), house.owner.activity
    await show(house, BOB)
    # The browser was closed without a goodbye, so the client is still shown as online.
    activity.leave(BOB)
    await say(house, ANN, "one", channel)
    assert await phones.new(3) == []
    assert await phones.new(1) == [(BOB, "one")]
    activity.leave(BOB)
    await say(house, ANN, "two", channel)
    assert await phones.new(1) == []
    activity.enter(BOB)
    assert await phones.new(10) == []
    assert (await phones.why(BOB))[0] == "never active"


async def test_old_notifications_are_not_sent_after_a_long_stop(house: House, phones: Phones):
    await say(house, ANN, "before")
    await phones.new(60)
    await house.call("update_notification_preferences", CAT, {"delay_s": 1800})
    house.owner.activity.last.clear()
    await say(house, ANN, "hello")
    await phones.new()
    await say(house, ANN, f"<@{BOB}>")
    house.clock.seconds += 2 * 3600
    await phones.restart()
    assert await phones.new() == []
    old = ["never too_old", "sent all_messages"]
    assert await phones.why(BOB) == ["digest too_old", *old]
    assert await phones.why(CAT) == ["never too_old", *old]
    await say(house, ANN, f"<@{BOB}>")
    assert await phones.new() == [(BOB, "ann: @bob")]
