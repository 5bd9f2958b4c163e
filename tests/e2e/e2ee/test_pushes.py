"""Notifications of encrypted messages, and replies to them, in real service workers."""

import asyncio
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from playwright.async_api import Browser, Page, expect

from tests.support.e2e.browser import WITHOUT_PUSH, WebUser
from tests.support.e2e.e2ee import encrypted_dm
from tests.support.e2e.firefox import FIREFOX, Firefox, log_in
from tests.support.e2e.offline import READY
from tests.support.fakes.push_service import PushService, serve_app
from tests.support.harness import PASSWORD, Client, Server

pytestmark = pytest.mark.whole_browser

ALLOWED: dict[str, Any] = {"permissions": ["notifications"], "service_workers": "allow"}

SHOWN = """async () => {
  const worker = await navigator.serviceWorker.getRegistration("/");
  return (await worker?.getNotifications() ?? []).map((one) => [one.title, one.body]);
}"""

CAN_DECRYPT = """async () => {
  const worker = await navigator.serviceWorker.getRegistration("/");
  const person = await (await caches.match("/person"))?.json();
  const reviewed = Object.keys(person?.e2ee?.keys.contacts.conversations ?? {});
  return reviewed.length > 0 && worker?.active?.scriptURL.endsWith("&e2ee");
}"""

# No program can click on a notification.
REPLY = """async (reply) => {
  const [notification] = await registration.getNotifications();
  const click = { notification, action: "reply", reply };
  const event = new NotificationEvent("notificationclick", click);
  await new Promise((done) => dispatchEvent(Object.assign(event, { waitUntil: done })));
}"""


async def _becomes(page: Page, script: str, expected: object) -> None:
    for _ in range(60):
        if await page.evaluate(script) == expected:
            return
        await asyncio.sleep(0.5)
    assert await page.evaluate(script) == expected


async def test_a_page_shows_the_text_and_the_worker_encrypts_a_reply(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    channel, ann, bob = await encrypted_dm(clients)
    script = f"localStorage['hearth.alerts.on'] = 'true'; {WITHOUT_PUSH}"
    user = await ann.open(browser, server, channel, script, **ALLOWED)
    page = user.page
    await user.say("Any news?")
    await _becomes(page, CAN_DECRYPT, True)
    await user.go("Den")
    await expect(page.get_by_role("feed", name="Messages in bob")).to_be_hidden()
    await bob.send(channel, "It was ||the butler||", id="news")
    await _becomes(page, SHOWN, [["bob", "It was ▒▒▒"]])

    async with asyncio.timeout(40):
        await page.context.service_workers[-1].evaluate(REPLY, "I knew it")
    newest = (await bob.client.get(f"/channels/{channel}/messages")).body[0]
    signed = bob.read(newest)
    assert (signed["content"], signed["reply"]) == ("I knew it", f"{bob.keys.user}:news")

    # A new password ends the session, but leaves the page's own key alone.
    change = {"password": PASSWORD, "new_password": f"{PASSWORD} and more"}
    assert (await ann.client.patch("/users/@me", change)).status == 200
    await _becomes(page, "() => caches.has('hearth.person')", False)


async def test_a_browser_without_a_key_downloads_no_cryptography(
    server: Server, browser: Browser
) -> None:
    page = (await WebUser.open(browser, server, "ann", **ALLOWED)).page
    await page.evaluate(READY)
    assert await page.context.service_workers[0].evaluate("() => typeof e2ee") == "undefined"
    with_age = """async () => {
      const name = (await caches.keys()).find((one) => one.startsWith("hearth.shell."));
      const files = await (await caches.open(name)).matchAll();
      const texts = await Promise.all(files.map((file) => file.text()));
      return texts.filter((text) => text.includes("age-encryption.org")).length;
    }"""
    assert await page.evaluate(with_age) == 0


@pytest.mark.skipif(FIREFOX is None, reason="firefox-esr is not installed")
async def test_firefox_decrypts_a_push_while_its_tab_is_closed(tmp_path: Path) -> None:
    service = PushService()
    async with serve_app(service.app, 0) as service.url:
        host = service.url.removeprefix("http://")
        server = Server(tmp_path / "data", HEARTH_OUTSIDE_ALLOWED_HOSTS=host).start()
        users = {name: server.create_user(name, PASSWORD) for name in ("ann", "bob")}
        channel, ann, bob = await encrypted_dm(users.__getitem__)
        settings = {
            "dom__push__connection__enabled": True,
            "dom__push__serverURL": f"ws://{host}/ws",
            "dom__push__testing__allowInsecureServerURL": True,
            "permissions__default__desktop-notification": 1,
            "alerts__useSystemBackend": False,
        }
        async with Firefox.start(tmp_path / "profile", **settings) as firefox:
            tab = await log_in(firefox, server, "ann")
            await tab.go(f"{server.url}/settings/notifications")
            await tab.click("switch", "Notifications on this device")
            await tab.until("() => document.body.innerText.includes('Firefox on Linux')")
            # The subscription must outlast the change to the worker with the cryptography.
            await tab.run(f"() => {{ {ann.script} }}")
            await tab.go(f"{server.url}/channels/@me/{channel}")
            await tab.until(CAN_DECRYPT)
            await tab.leave()
            await bob.send(channel, "Are you **there**?")
            async with asyncio.timeout(60):
                await service.acks.get()
            later = await firefox.tab(beside=tab)
            await later.go(f"{server.url}/settings/notifications")
            assert await later.run(SHOWN) == [["bob", "Are you there?"]]
        for client in users.values():
            await client.close()
        assert server.stop() == 0
