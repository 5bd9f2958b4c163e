"""Devices that receive push notifications."""

import asyncio
from typing import Any

import pytest

from hearth.actions.notifications.calls import NOTIFY_TASK
from hearth.actions.notifications.notifier import Notifier
from hearth.core.notifications.push.ports import DeliveryResult, Device, Notification
from hearth.core.operations import Principal
from hearth.core.users.models import Token
from tests.support.actions.app import ANN, BOB, CAT, TEXT, AppHarness
from tests.support.harness import wait_until
from tests.support.thresholds.lowering import IS_LOWERED

SENT = DeliveryResult(result="sent")


def share_presence(app: AppHarness) -> None:
    """Let every leader see sessions and activity at once, as it soon would through gossip."""
    activity = app.leader.activity
    sessions = {leader: leader.presence.sessions for leader in app.leaders}
    for leader in app.leaders:
        vars(leader.activity).update(vars(activity))
        leader.presence.sessions = lambda user_id: sessions[app.leader_of(user_id)](user_id)


class DeviceEnv:
    """Devices of ann, bob and cat, and a way that keeps what they get."""

    def __init__(self, app: AppHarness) -> None:
        self.app = app
        self.got: list[tuple[int, Notification]] = []
        self.answers: dict[str, DeliveryResult] = {}
        """The answers of the push service, by the address of the device."""
        self.once: list[DeliveryResult] = []
        """Its answers to the next requests, before all others."""
        self.more = asyncio.Event()
        self.open = asyncio.Event()
        """Cleared while the push service does not answer."""
        self.open.set()
        self.quick: set[str] = set()
        """Devices whose push service always answers."""
        for leader in app.leaders:
            leader.notifications.push_transports = {"gcm": self}
        if app.cluster is not None:
            share_presence(app)
        self.notifiers = [Notifier(leader) for leader in app.leaders]

    @property
    def notifier(self) -> Notifier:
        """The notifier of the guild's leader."""
        return self.notifiers[self.app.leaders.index(self.app.leader)]

    async def queue_due(self) -> None:
        """Put what is due into each leader's outbox."""
        for notifier in self.notifiers:
            notifier.runtime.mentions.is_dirty = True  # As the running consumer's hook does.
            while await notifier.process_journal():
                pass
            await notifier.send_due()
            if IS_LOWERED:  # Two users are a large batch then.
                await notifier.send_large_batches()

    async def wait_until_sent(self) -> None:
        """Wait until all outboxes are idle."""
        async with asyncio.timeout(10):
            for notifier in self.notifiers:
                await notifier.runtime.tasks.wait(NOTIFY_TASK)
                await notifier.outbox.idle.wait()

    async def send(self, device: Device, notification: Notification) -> DeliveryResult:
        """Keep a notice if the device gets it."""
        if device.address not in self.quick:
            await self.open.wait()
        answer = self.once.pop(0) if self.once else self.answers.get(device.address, SENT)
        if answer is SENT:
            self.got.append((device.user_id, notification))
            self.more.set()
        return answer

    async def add(self, user_id: int, name: str = "phone") -> None:
        """Register a device."""
        token = Token(hash=f"{user_id}".encode(), user_id=user_id, created_at_ms=1)
        await self.app.leader.save([token])
        who = Principal(kind="user", user_id=user_id, token=token.hash)
        self.app.principals[user_id] = who
        body = {"provider": "gcm", "token": f"{name} {user_id}"}
        await self.app.call("register_device", user_id, body)
        self.app.leader.activity.active_at.clear()

    async def notices(self, later_s: float = 0) -> list[tuple[int, Notification]]:
        """Return the notices that users get by now, after this time."""
        self.app.clock.seconds += later_s
        await self.queue_due()
        await self.wait_until_sent()
        found = sorted(self.got, key=lambda item: item[0])
        self.got.clear()
        return found

    async def something(self) -> None:
        """Wait until someone gets a notice."""
        self.more.clear()
        async with asyncio.timeout(10):
            await self.more.wait()

    async def new(self, later_s: float = 0) -> list[tuple[int, str]]:
        """Return who gets which text by now, after this time."""
        return [(to, notice.body) for to, notice in await self.notices(later_s)]

    async def restart(self, *, crash: bool = False) -> None:
        """Continue with a new notifier, as after a restart of the server."""
        for i, old in enumerate(self.notifiers):
            if not crash:
                await old.save()
            old.runtime.receivers.remove(old.on_commit)
            old.runtime.partitions.releasing.remove(old.release)
            self.notifiers[i] = Notifier(old.runtime)
            await self.notifiers[i].recover()

    async def why(self, user_id: int) -> list[str]:
        """Return the results and rules that a user sees, newest first."""
        for notifier in self.notifiers:
            if not notifier.runtime.leads(user_id):  # Only saved decisions cross leaders.
                await notifier.decision_log.save(all_users=True)
        result = await self.app.call("list_notification_decisions", user_id)
        return [f"{item['result']} {item['rule']}" for item in result]


@pytest.fixture
async def phones(app: AppHarness) -> DeviceEnv:
    env = DeviceEnv(app)
    for user_id in (ANN, BOB, CAT):
        await env.add(user_id)
    return env


async def say(app: AppHarness, who: int, content: str, channel: int = TEXT, **more: Any) -> int:
    app.clock.seconds += 1  # Stay within the rate limits.
    body = {"content": content, **more}
    return int((await app.call("create_message", who, body, channel_id=channel))["id"])


async def dm(app: AppHarness, who: int, other: int) -> int:
    created = await app.call("create_dm", who, {"recipient_id": str(other)})
    return int(created["id"])


async def line_up(
    app: AppHarness, phones: DeviceEnv, texts: list[str], channel: int = TEXT
) -> list[int]:
    """Send messages while the push service does not answer, and return their IDs.

    The notification of the first message is on its way. The others wait for it.
    """
    phones.open.clear()
    sent: list[int] = []
    for text in texts:
        sent.append(await say(app, ANN, text, channel))
        app.clock.seconds += 1
        await phones.queue_due()
        await wait_until(lambda: not any(each.outbox._waiting for each in phones.notifiers))
    return sent
