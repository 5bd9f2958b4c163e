"""What no client confirms is pushed once, with the sessions in the leader or in a worker."""

import asyncio

import pytest

from hearth.actions.messages.scheduled import send_due_messages
from hearth.actions.notifications.notifier import Notifier
from hearth.actions.notifications.saved_messages import requeue_lost_reminders, send_due_reminders
from hearth.core.community.scheduled_events.events import EventReminder
from hearth.core.notifications.push.ports import DeliveryResult, Device, Notification
from hearth.core.serialization import timestamp
from hearth.net.gateway.arrivals import dump_session, load_session
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.presence.confirmations import CHECK_INTERVAL_S
from tests.support.integration.gateway import ANN, BOB, GUILD_ID, TEXT, GatewayEnv, MemoryClient
from tests.support.integration.gossip_workers import GossipWorkers

LEFT_GUILD_ID = 3000

KINDS = {
    "dm": "dm",
    "mention": "mention",
    "role": "mention",
    "keyword": "mention",
    "undelayed": "message",
    "call": "call",
    "reminder": "reminder",
    "event": "reminder",
    "unsent": "reminder",
}
"""Everything that is pushed at once, and the kind of its push."""


class Scene:
    """Ann notifies Bob, who has a push device and any number of pages."""

    def __init__(self, env: GatewayEnv, gateway: Gateway) -> None:
        self.env = env
        self.gateway = gateway
        self.notifier = Notifier(env.runtime)
        self.dm = 0
        self.running: list[MemoryClient] = []
        """The pages that answer heartbeat requests."""
        self.request_count = 0
        self._pushes: list[str] = []
        env.runtime.notifications.push_transports = {"gcm": self}

    async def send(self, device: Device, notification: Notification) -> DeliveryResult:
        if notification.kind != "read":
            self._pushes.append(notification.device_kind)
        return DeliveryResult(result="sent")

    async def open(self, *, is_frozen: bool = False, confirms: bool = True) -> MemoryClient:
        number = self.env.gateways.index(self.gateway)
        page = await self.env.connect(f"token{BOB}", gateway=number, confirms=confirms)
        if not is_frozen:
            self.running.append(page)
        return page

    async def say(self, content: str, channel_id: int = TEXT) -> int:
        await self.env.call("create_message", ANN, {"content": content}, channel_id=channel_id)
        return self.env.log.last_id(channel_id) or 0

    async def cause(self, what: str) -> None:
        env = self.env
        notice = Notification(
            tag="t", title="", body="", path="/", kind="reminder", at_ms=0, guild_id=GUILD_ID
        )
        match what:
            case "dm":
                await self.say("hello", self.dm)
            case "mention":
                await self.say(f"<@{BOB}>")
            case "role":
                role = await env.call("create_guild_role", ANN, guild_id=GUILD_ID)
                await env.call(
                    "add_guild_member_role",
                    ANN,
                    guild_id=GUILD_ID,
                    user_id=BOB,
                    role_id=int(role.id),
                )
                await self.say(f"<@&{role.id}>")
            case "keyword":
                await env.call("update_notification_preferences", BOB, {"keywords": ["tea"]})
                await self.say("tea is ready")
            case "undelayed":
                await env.call("update_notification_preferences", BOB, {"delay_s": 0})
                await self.say("hello")
            case "call":
                caller = await env.connect(f"token{ANN}")
                caller.say((4, {"guild_id": None, "channel_id": str(self.dm)}))
                await env.settle()
                await env.call("ring_call", ANN, channel_id=self.dm)
            case "reminder":
                message_id = await self.say("later")
                body = {"due_at": timestamp(env.runtime.wall_ms())}
                await env.call("save_message", BOB, body, channel_id=TEXT, message_id=message_id)
                await send_due_reminders(env.runtime)
            case "event":
                env.runtime.notify_user(EventReminder(BOB, 1, notice))
            case _:
                await env.guild(LEFT_GUILD_ID, ANN, [BOB])
                due = timestamp(env.runtime.wall_ms())
                body = {"channel_id": str(LEFT_GUILD_ID + 1), "scheduled_at": due, "content": "hi"}
                await env.call("schedule_message", BOB, body)
                await env.call("leave_guild", BOB, guild_id=LEFT_GUILD_ID)
                await send_due_messages(env.runtime)

    async def pushes(self, seconds: float = 4) -> list[str]:
        """Let time pass, and return the kinds of the pushes meanwhile."""
        for _ in range(int(seconds / CHECK_INTERVAL_S)):
            await self.notifier.process_journal()
            self.env.clock.seconds += CHECK_INTERVAL_S
            await self.env.settle()
            self.gateway.sweep()
            await self.gateway.confirmations.check()
            for page in self.running:
                if 1 in page.ops():
                    self.request_count += 1
                    page.say((1, page.seq))
            await self.env.settle()
            self.notifier.settle()
            await self.notifier.send_due()
            await self.env.settle()
        pushes = self._pushes
        self._pushes = []
        return pushes

    async def restart_leader(self) -> None:
        runtime = self.env.runtime
        await self.notifier.stop_waiting()
        await self.notifier.save()
        runtime.receivers.remove(self.notifier.on_commit)
        runtime.activity.hooks.remove(self.notifier.on_connection_lost)
        self.notifier = Notifier(runtime)
        await self.notifier.recover()
        await requeue_lost_reminders(runtime)
        await send_due_reminders(runtime)


@pytest.fixture(autouse=True)
def no_timer(monkeypatch: pytest.MonkeyPatch) -> None:
    """Leave the checks to `Scene.pushes`. On a busy machine, the real timer would add its own."""
    monkeypatch.setattr("hearth.net.gateway.presence.confirmations.CHECK_INTERVAL_S", 3600)


@pytest.fixture(params=["leader", "worker"])
async def scene(gateway_env: GatewayEnv, request: pytest.FixtureRequest) -> Scene:
    env = gateway_env
    scene = Scene(env, env.gateway if request.param == "leader" else GossipWorkers(env).add())
    await env.call("register_device", BOB, {"provider": "gcm", "token": "phone"})
    scene.dm = int((await env.call("create_dm", ANN, {"recipient_id": str(BOB)})).id)
    return scene


@pytest.mark.parametrize("what", KINDS)
async def test_a_frozen_page_suppresses_nothing(scene: Scene, what: str) -> None:
    page = await scene.open(is_frozen=True)
    sender_started = asyncio.Event()
    scene.env.runtime.notifications.start_sender = sender_started.set
    await scene.cause(what)
    assert await scene.pushes(2) == []
    assert sender_started.is_set()
    assert await scene.pushes(2) == [KINDS[what]]
    page.cut()
    assert await scene.pushes(20) == []


@pytest.mark.low_thresholds
async def test_a_reader_gets_no_push_for_a_frozen_phone(scene: Scene) -> None:
    phone = await scene.open(is_frozen=True)
    await scene.open()
    for what in KINDS:
        await scene.cause(what)
    assert await scene.pushes() == []
    phone.cut()
    assert await scene.pushes(20) == []
    assert scene.request_count


@pytest.mark.parametrize("what", ["dm", "call", "reminder"])
async def test_a_frozen_phone_proves_no_use_of_another_client(scene: Scene, what: str) -> None:
    await scene.open(confirms=False)
    phone = await scene.open(is_frozen=True)
    scene.env.clock.seconds += 30  # Its last action follows its last heartbeat.
    scene.env.runtime.activity.record(BOB)
    await scene.cause(what)
    assert await scene.pushes(6) == [KINDS[what]]
    phone.cut()
    assert await scene.pushes(20) == []
    assert scene.request_count == 0


async def test_a_reader_at_a_client_that_never_confirms_gets_no_push(scene: Scene) -> None:
    await scene.open(confirms=False)
    phone = await scene.open(is_frozen=True)
    message_id = await scene.say("hello", scene.dm)
    assert await scene.pushes() == []
    await scene.env.call("ack_message", BOB, channel_id=scene.dm, message_id=message_id)
    scene.env.runtime.activity.record(BOB)
    await scene.cause("mention")
    phone.cut()
    assert await scene.pushes(20) == []


async def test_an_action_long_after_the_phone_was_locked_still_counts(scene: Scene) -> None:
    phone = await scene.open(is_frozen=True)
    phone.say((3, {"status": "online", "afk": True}))
    other = await scene.open(confirms=False)
    scene.env.clock.seconds += 50
    other.say((1, other.seq))
    scene.env.runtime.activity.record(BOB)
    await scene.cause("dm")
    phone.cut()
    assert await scene.pushes(20) == []


async def test_only_what_follows_the_last_confirmation_is_pushed(scene: Scene) -> None:
    pages = [await scene.open(), await scene.open()]
    await scene.cause("mention")
    assert await scene.pushes(1) == []
    scene.running.clear()
    await scene.cause("dm")
    assert await scene.pushes(1) == []
    pages[0].say((1, pages[0].seq))  # Its link still works in one direction.
    assert await scene.pushes(3) == ["dm"]
    scene.running += pages
    await scene.pushes(1)
    await scene.cause("dm")
    assert await scene.pushes() == []


async def test_an_answer_confirms_nothing_after_its_request(scene: Scene) -> None:
    page = await scene.open(is_frozen=True)
    await scene.cause("mention")
    await scene.pushes(1)
    page.take()
    await scene.cause("dm")
    await scene.pushes(0.5)
    page.say((1, page.seq))
    assert await scene.pushes() == ["dm"]


@pytest.mark.parametrize(("events_behind", "pushes"), [(0, []), (1, ["dm"])])
async def test_only_a_heartbeat_with_the_last_event_confirms(
    scene: Scene, events_behind: int, pushes: list[str]
) -> None:
    page = await scene.open(is_frozen=True)
    await scene.cause("dm")
    await scene.pushes(1)
    page.take()
    page.say((1, page.seq - events_behind))
    assert await scene.pushes() == pushes


@pytest.mark.parametrize("ending", ["hidden", "closed", "cut"])
async def test_a_page_that_leaves_has_not_confirmed(scene: Scene, ending: str) -> None:
    page = await scene.open(is_frozen=True)
    await scene.cause("dm")
    await scene.pushes(2)
    if ending == "hidden":
        page.say((3, {"status": "online", "afk": True}))
        scene.running.append(page)
    elif ending == "closed":
        page.goodbye(1001)
    else:
        page.cut()
    assert await scene.pushes(2) == ["dm"]


async def test_a_page_that_resumes_in_time_confirms(scene: Scene) -> None:
    page = await scene.open(is_frozen=True)
    assert load_session(dump_session(scene.gateway, page.session)).confirms
    page.take()
    await scene.cause("dm")
    await scene.pushes(2)
    number = scene.env.gateways.index(scene.gateway)
    scene.running.append(
        await scene.env.resume(f"token{BOB}", page.session.id, page.seq, gateway=number)
    )
    assert await scene.pushes() == []


async def test_what_is_settled_during_the_wait_is_not_pushed(scene: Scene) -> None:
    await scene.open(is_frozen=True)
    deleted = await scene.say(f"<@{BOB}>")
    read = await scene.say("hello", scene.dm)
    await scene.cause("call")
    await scene.pushes(1)
    await scene.env.call("delete_message", ANN, channel_id=TEXT, message_id=deleted)
    await scene.env.call("ack_message", BOB, channel_id=scene.dm, message_id=read)
    await scene.env.call("stop_ringing", BOB, channel_id=scene.dm)
    assert await scene.pushes() == []


async def test_a_call_that_ends_during_the_wait_is_missed(scene: Scene) -> None:
    await scene.open(is_frozen=True)
    await scene.cause("call")
    await scene.pushes(1)
    await scene.env.call("stop_ringing", ANN, {"recipients": [str(BOB)]}, channel_id=scene.dm)
    assert await scene.pushes() == ["missed_call"]


@pytest.mark.parametrize("what", ["dm", "call", "reminder", "event"])
async def test_a_restart_during_the_wait_loses_no_push(scene: Scene, what: str) -> None:
    await scene.open(is_frozen=True)
    await scene.cause(what)
    await scene.pushes(1)
    await scene.restart_leader()
    assert await scene.pushes() == [KINDS[what]]


@pytest.mark.parametrize("what", ["dm", "call", "reminder", "event"])
async def test_silence_during_a_handover_loses_no_push(scene: Scene, what: str) -> None:
    await scene.open(is_frozen=True)
    await scene.cause(what)
    await scene.pushes(1)
    partitions = scene.env.runtime.partitions
    partitions.draining.update(partitions.epochs)
    pushes = await scene.pushes(3)
    partitions.draining.clear()
    await scene.restart_leader()
    assert pushes + await scene.pushes() == [KINDS[what]]


async def test_a_restart_repeats_nothing_that_was_confirmed(scene: Scene) -> None:
    await scene.open()
    await scene.cause("dm")
    await scene.cause("reminder")
    assert await scene.pushes(6) == []
    scene.running.clear()
    await scene.restart_leader()
    assert await scene.pushes() == []


async def test_regular_heartbeats_confirm_delayed_messages(scene: Scene) -> None:
    page = await scene.open()
    await scene.say("@everyone")
    assert await scene.pushes(40) == []
    page.say((1, page.seq))
    assert await scene.pushes(25) == []
    assert scene.request_count == 0
    scene.running.clear()
    await scene.say("hello")
    assert await scene.pushes(59) == []
    assert await scene.pushes(2) == ["message"]


@pytest.mark.parametrize("ending", ["hidden", "closed"])
@pytest.mark.parametrize(
    ("meanwhile", "pushes"),
    [("nothing", ["message"]), ("read", []), ("mention", ["mention"]), ("return", [])],
)
async def test_a_delayed_message_is_pushed_if_its_page_has_left(
    scene: Scene, ending: str, meanwhile: str, pushes: list[str]
) -> None:
    page = await scene.open()
    message_id = await scene.say("hello")
    assert await scene.pushes(5) == []
    page.say((1, page.seq))
    await scene.env.settle()
    if ending == "hidden":
        page.say((3, {"status": "online", "afk": True}))
    else:
        page.goodbye(1001)
        scene.running.clear()
    assert await scene.pushes(10) == []
    if meanwhile == "read":
        await scene.env.call("ack_message", BOB, channel_id=TEXT, message_id=message_id)
    elif meanwhile == "mention":
        await scene.cause("mention")
    elif meanwhile == "return":
        await scene.open()
    assert await scene.pushes(85) == pushes


async def test_a_page_that_has_announced_a_delayed_message_leaves_no_push(scene: Scene) -> None:
    page = await scene.open()
    await scene.say("hello")
    assert await scene.pushes(1) == []
    await scene.cause("mention")
    assert await scene.pushes(10) == []
    page.say((3, {"status": "online", "afk": True}))
    assert await scene.pushes(60) == []


async def test_others_see_neither_silence_nor_a_switch_of_apps(scene: Scene) -> None:
    ann = await scene.env.connect(f"token{ANN}")
    page = await scene.open(is_frozen=True)
    assert "PRESENCE_UPDATE" in ann.names()
    await scene.cause("dm")
    assert await scene.pushes() == ["dm"]
    for afk in (True, False) * 3:
        page.say((3, {"status": "online", "since": 0, "activities": [], "afk": afk}))
        await scene.env.settle()
    assert "PRESENCE_UPDATE" not in ann.names()
