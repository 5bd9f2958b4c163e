"""Notifications of the web client while it is open, and its service worker."""

import asyncio
import re
from collections.abc import Callable
from typing import Any

import pytest
from playwright.async_api import Browser, Page, expect

from tests.support.e2e.browser import WITHOUT_PUSH, WebUser
from tests.support.e2e.messages import guild_and_channel
from tests.support.e2e.offline import READY
from tests.support.harness import Client, Server, wait_until

pytestmark = pytest.mark.whole_browser

SENT = """async (bodies) => {
  const worker = await navigator.serviceWorker.ready;
  for (const body of bodies) worker.active.postMessage(body);
}"""

SHOWN = """async () => {
  const all = await (await navigator.serviceWorker.ready).getNotifications();
  return all.map((one) => [one.title, one.body, one.tag, one.data.path]).sort();
}"""


async def _shows(page: Page, expected: list[list[str]]) -> None:
    """Wait until exactly these notifications are shown."""
    await _becomes(page, SHOWN, expected)


async def _becomes(page: Page, script: str, expected: object) -> None:
    """Poll an async script. `wait_for_function` would take its promise for a true result."""
    for _ in range(60):
        await asyncio.sleep(0.5)
        if await page.evaluate(script) == expected:
            return
    assert await page.evaluate(script) == expected


def _push(title: str, tag: str, navigate: str, **more: Any) -> dict[str, Any]:
    shown = {"title": title, "body": f"{title}!", "tag": tag, "navigate": navigate, **more}
    return {"web_push": 8030, "notification": shown, "app_badge": 1}


async def _open(server: Server, browser: Browser) -> WebUser:
    """Return ann, who wants notifications on this device."""
    token = server.admin_call("create_token", {"user": "ann"})["token"]
    client = Client(server, 0, token, name="ann")
    await client.patch("/users/@me/notification-preferences", {"delay_s": 0})
    await client.close()
    allowed: Any = {"permissions": ["notifications"], "service_workers": "allow"}
    script = f"localStorage['hearth.alerts.on'] = 'true'; {WITHOUT_PUSH}"
    ann = await WebUser.open(browser, server, "ann", script, **allowed)
    await ann.page.evaluate(READY)
    # The page starts its worker, and then leaves it the texts in the user's language.
    await _becomes(ann.page, "async () => await caches.match('/person') !== undefined", True)
    return ann


async def show_pushes(ann: WebUser) -> None:
    """Check that the worker replaces notifications by tag, and closes those that were read."""
    bodies = [
        _push("one", "c2", "https://chat.example.org/channels/1/2/3"),
        _push("two", "c2", "/channels/1/2/4", timestamp=9),
        _push("old", "c7", "/channels/1/7/8", timestamp=1),
        _push("gone", "c5", "/channels/1/5/6", data={"dismiss": {"c2": 5, "c7": 5}}),
        _push("read", "c5", "/channels/1/5/6", data={"kind": "read"}),
        # Something is shown for an unreadable push too: browsers require it.
        {"nonsense": True},
    ]
    await ann.page.evaluate(SENT, bodies)
    await _shows(
        ann.page,
        [
            ["Hearth", "You have new messages.", "", "/"],
            ["two", "two!", "c2", "/channels/1/2/4"],
        ],
    )


SAID = (
    ("hello", "bob: hello"),
    ("**again**", "bob: again and 1 more"),
    ("last", "bob: last and 2 more"),
)
"""Messages of bob, and their text in ann's notification."""

WINDOWS = """async () => {
  const { held, pending } = await navigator.locks.query();
  return [...held, ...pending].filter((lock) => lock.name === "hearth.alerts").length;
}"""


async def notify_in_one_of_two_windows(server: Server, ann: WebUser, bob: Client) -> None:
    """Check that messages of a channel share one notification, which reading closes."""
    requested: list[None] = []
    context: Any = ann.page.context
    await context.expose_function("asked", lambda: requested.append(None))
    second = await ann.page.context.new_page()
    await second.add_init_script(WITHOUT_PUSH)
    await second.goto(server.url)
    await _becomes(second, WINDOWS, 2)
    guild, channel = await guild_and_channel(bob)
    path = f"/channels/{guild}/{channel}"
    messages = f"/channels/{channel}/messages"
    reported: list[str] = []
    for text, body in SAID:
        newest = (await bob.post(messages, {"content": text})).body["id"]
        reported.append(text.strip("*"))
        await asyncio.wait_for(wait_until(lambda: len(requested) >= len(reported)), 30)
        await _shows(ann.page, [["#general · Den", body, f"c{channel}", f"{path}/{newest}"]])
        # When a window closes, the other one notifies.
        if reported == ["hello", "again"]:
            await second.close()
            await _becomes(ann.page, WINDOWS, 1)
    assert len(requested) == 3
    await ann.go("Den")
    await _shows(ann.page, [])
    # The user reads the channel now.
    await bob.post(messages, {"content": "and more"})
    await ann.expect_messages([*reported, "and more"])
    assert len(requested) == 3


async def test_pages_and_the_worker_show_notifications(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann = await _open(server, browser)
    await notify_in_one_of_two_windows(server, ann, clients("bob"))
    await show_pushes(ann)
    assert ann.faults == []


async def test_many_channels_share_a_notification(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    """Check that the fourth channel of a minute begins the notification of a burst."""
    ann, me, bob = await _open(server, browser), clients("ann"), clients("bob")
    guild = (await bob.get("/users/@me/guilds")).body[0]["id"]
    reported: list[tuple[str, str]] = []
    own: list[list[str]] = []
    for number in range(5):
        form = {"name": f"kiln-{number}"}
        channel = (await me.post(f"/guilds/{guild}/channels", form)).body["id"]
        sent = await bob.post(f"/channels/{channel}/messages", {"content": "hot"})
        reported.append((channel, sent.body["id"]))
        path = f"/channels/{guild}/{channel}/{sent.body['id']}"
        own.append([f"#kiln-{number} · Den", "bob: hot", f"c{channel}", path])
    last = ["5 messages in 1 community", "bob in #kiln-4 · Den: hot", "burst", own[4][3]]
    await _shows(ann.page, [*own[:3], last])
    # The notification stays until all of its channels are read.
    for channel, message in reported[:4]:
        await me.post(f"/channels/{channel}/messages/{message}/ack", {"token": None})
    await _shows(ann.page, [["1 message in 1 community", *last[1:]]])
    await me.post(f"/channels/{reported[4][0]}/messages/{reported[4][1]}/ack", {"token": None})
    await _shows(ann.page, [])
    assert ann.faults == []


async def test_messages_read_elsewhere_do_not_count(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    """Check the number in a notification after the user read on her phone during an outage."""
    ann, bob = await _open(server, browser), clients("bob")
    page, line = ann.page, ann.page.locator("[data-connection]")
    guild = (await bob.get("/users/@me/guilds")).body[0]["id"]
    channels = (await bob.get(f"/guilds/{guild}/channels")).body
    channel = next(channel["id"] for channel in channels if channel["name"] == "general")

    async def notified(text: str) -> str:
        message = await bob.post(f"/channels/{channel}/messages", {"content": text})
        path = f"/channels/{guild}/{channel}/{message.body['id']}"
        await _shows(page, [["#general · Den", f"bob: {text}", f"c{channel}", path]])
        return message.body["id"]

    first = await notified("hello")
    # Without its memory, the server begins a new session with the page.
    server.kill()
    await page.context.set_offline(True)
    await expect(line).not_to_have_attribute("data-connection", "ready")
    server.start()
    await clients("ann").post(f"/channels/{channel}/messages/{first}/ack", {"token": None})
    await page.context.set_offline(False)
    await ann.connected()
    await notified("again")
    assert ann.faults == []


async def test_a_user_chooses_what_notifies(server: Server, browser: Browser) -> None:
    allowed: Any = {"permissions": ["notifications"], "service_workers": "allow"}
    ann = await WebUser.open(
        browser, server, "ann", WITHOUT_PUSH, **allowed, path="/settings/notifications"
    )
    page = ann.page
    switch = page.get_by_role("switch", name="Notifications on this device")
    await expect(switch).not_to_be_checked()
    await switch.click()
    await expect(page.get_by_text("only arrive while Hearth is open")).to_be_visible()
    await page.evaluate("navigator.serviceWorker.ready.then(() => true)")
    await page.get_by_role("button", name="Send a test").click()
    test = ["Notifications", "You'll get notifications here, even when Hearth is closed.", "test"]
    await _shows(page, [[*test, "/settings/notifications"]])
    await page.get_by_label("Keywords").fill("kiln, , wood fire")
    await page.get_by_role("button", name="Save").click()
    await expect(page.get_by_label("Keywords")).to_have_value("kiln, wood fire")
    await page.get_by_role("button", name="Add quiet hours").click()
    await page.get_by_label("From").fill("21:30")
    await page.get_by_role("checkbox", name="Sun").click()
    await expect(page.get_by_role("checkbox", name="Sun")).not_to_be_checked()
    # Another window shows the same preferences.
    other = await WebUser.open(
        browser, server, "ann", path="/settings/notifications", timezone_id="Asia/Tokyo"
    )
    await expect(other.page.get_by_label("Keywords")).to_have_value("kiln, wood fire")
    await expect(other.page.get_by_label("From")).to_have_value(re.compile(r"9:30\sPM"))
    await other.page.get_by_role("button", name="Remove these quiet hours").click()
    await expect(page.get_by_label("From")).to_have_count(0)
    # A log-out leaves nothing behind.
    await ann.log_out()
    await _shows(page, [])
    assert await page.evaluate("caches.has('hearth.person')") is False
    assert await page.evaluate("localStorage['hearth.alerts.on']") is None
    assert ann.faults == other.faults == []
