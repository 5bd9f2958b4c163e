"""What a real server pushes to a user whose app is closed, and when."""

import asyncio
import time
from collections.abc import AsyncIterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from tests.support.fakes.push_service import PushService, SubscriptionKeys, serve_app
from tests.support.harness import Client, Server, poll_until

DELAY_S = 3
TIMEOUT_S = 30


@dataclass
class ClosedApp:
    """Bob has a push subscription and no session. Ann writes to him."""

    service: PushService
    browser: SubscriptionKeys
    ann: Client
    bob: Client
    guild_id: int

    async def choose(self, **preferences: Any) -> None:
        response = await self.bob.patch("/users/@me/notification-preferences", preferences)
        assert response.status == 200

    async def post(self, content: str) -> str:
        """Send a message in a channel of its own, and return its path in the API."""
        channel = await self.ann.post(f"/guilds/{self.guild_id}/channels", {"name": "plans"})
        messages = f"/channels/{channel.body['id']}/messages"
        sent = await self.ann.post(messages, {"content": content})
        return f"{messages}/{sent.body['id']}"

    async def next_push(self) -> dict[str, Any]:
        async with asyncio.timeout(TIMEOUT_S):
            _, _, body = await self.service.posted.get()
        return self.browser.read(body)["notification"]

    async def wait_for_decision(self, path: str, rule: str) -> None:
        async def is_decided() -> bool:
            decisions = (await self.bob.get("/users/@me/notification-decisions")).body
            return any(path.endswith(d["message_id"]) and d["rule"] == rule for d in decisions)

        await poll_until(is_decided)


@pytest.fixture
async def closed_app(tmp_path: Path) -> AsyncIterator[ClosedApp]:
    service, browser = PushService(), SubscriptionKeys()
    async with serve_app(service.app, 0) as service.url:
        host = service.url.removeprefix("http://")
        server = Server(tmp_path / "data", HEARTH_OUTSIDE_ALLOWED_HOSTS=host).start()
        ann, bob = server.create_user("ann"), server.create_user("bob")
        try:
            guild_id, _ = server.guild("Den", "ann")
            server.join(guild_id, "bob")
            device = {"provider": "web_push", "keys": browser.keys, "token": service.subscribe()}
            assert (await bob.post("/users/@me/devices", device)).status == 204
            await bob.patch(f"/users/@me/guilds/{guild_id}/settings", {"message_notifications": 0})
            yield ClosedApp(service, browser, ann, bob, guild_id)
        finally:
            await ann.close()
            await bob.close()
            server.stop()


async def test_only_messages_without_a_mention_wait_for_the_delay(closed_app: ClosedApp) -> None:
    await closed_app.choose(delay_s=3600)
    await closed_app.post("chatter that waits for an hour")
    await closed_app.post(f"<@{closed_app.bob.id}> a question")
    assert (await closed_app.next_push())["body"] == "ann: @bob a question"
    await closed_app.choose(delay_s=DELAY_S)
    started_at = time.monotonic()
    await closed_app.post("chatter")
    assert (await closed_app.next_push())["body"] == "ann: chatter"
    assert time.monotonic() - started_at >= DELAY_S


async def test_quiet_hours_hold_back_all_but_the_allowed_people(closed_app: ClosedApp) -> None:
    always = {"days": list(range(7)), "start": "00:00", "end": "00:00"}
    await closed_app.choose(quiet_hours=[always])
    held = await closed_app.post(f"<@{closed_app.bob.id}> are you up?")
    await closed_app.wait_for_decision(held, "quiet_hours")
    await closed_app.choose(allowed_user_ids=[str(closed_app.ann.id)])
    await closed_app.post(f"<@{closed_app.bob.id}> it's urgent")
    assert (await closed_app.next_push())["body"] == "ann: @bob it's urgent"


async def test_a_reminder_is_pushed_when_it_is_due(closed_app: ClosedApp) -> None:
    path = await closed_app.post("water the plants")
    _, _, channel_id, _, message_id = path.split("/")
    due_at = datetime.now(UTC) + timedelta(seconds=DELAY_S)
    saved = f"/users/@me/saved-messages/{channel_id}/{message_id}"
    assert (await closed_app.bob.put(saved, {"due_at": due_at.isoformat()})).status == 200
    push = await closed_app.next_push()
    assert (push["title"], push["body"]) == ("Reminder: message from ann", "water the plants")
    assert datetime.now(UTC) >= due_at


async def test_a_push_follows_an_edit_and_a_deletion(closed_app: ClosedApp) -> None:
    path = await closed_app.post(f"<@{closed_app.bob.id}> we meet at 7")
    first = await closed_app.next_push()
    await closed_app.ann.patch(path, {"content": f"<@{closed_app.bob.id}> we meet at 9"})
    edited = await closed_app.next_push()
    assert (edited["tag"], edited["body"]) == (first["tag"], "ann: @bob we meet at 9")
    assert edited["silent"]
    await closed_app.ann.delete(path)
    deleted = await closed_app.next_push()
    assert (deleted["tag"], deleted["data"]["kind"]) == (first["tag"], "read")
