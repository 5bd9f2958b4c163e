"""Push notifications in a real Firefox whose tab is closed."""

import asyncio
from pathlib import Path

import pytest

from tests.support.e2e.firefox import FIREFOX, Firefox, log_in
from tests.support.fakes.push_service import PushService, serve_app
from tests.support.harness import PASSWORD, Server

pytestmark = pytest.mark.skipif(FIREFOX is None, reason="firefox-esr is not installed")

SHOWN = """async () => {
  const worker = await navigator.serviceWorker.getRegistration("/");
  return (await worker?.getNotifications() ?? []).map((one) => [one.title, one.body]);
}"""


async def test_firefox_shows_a_notification_of_a_closed_tab(tmp_path: Path) -> None:
    service = PushService()
    async with serve_app(service.app, 0) as service.url:
        host = service.url.removeprefix("http://")
        server = Server(tmp_path / "data", HEARTH_OUTSIDE_ALLOWED_HOSTS=host).start()
        ann, bob = server.create_user("ann", PASSWORD), server.create_user("bob")
        # Only users who share a community can write to each other.
        server.join(server.guild("Den", "ann")[0], "bob")
        settings = {
            "dom__push__connection__enabled": True,
            "dom__push__serverURL": f"ws://{host}/ws",
            "dom__push__testing__allowInsecureServerURL": True,
            "permissions__default__desktop-notification": 1,
            # The test machine has no desktop that could show notifications.
            "alerts__useSystemBackend": False,
        }
        async with Firefox.start(tmp_path / "profile", **settings) as firefox:
            tab = await log_in(firefox, server, "ann")
            await tab.go(f"{server.url}/settings/notifications")
            await tab.click("switch", "Notifications on this device")
            # The list of devices names this one once the server knows it.
            await tab.until("() => document.body.innerText.includes('Firefox on Linux')")
            await tab.leave()
            dm = (await bob.post("/users/@me/channels", {"recipient_id": ann.id})).body["id"]
            sent = await bob.post(f"/channels/{dm}/messages", {"content": "Are you there?"})
            assert sent.status == 200
            # The server waits five seconds, because the page could connect again.
            async with asyncio.timeout(60):
                ack = await service.acks.get()
            # 100 means that the worker has shown the notification.
            assert ack["updates"][0]["code"] == 100, ack
            later = await firefox.tab(beside=tab)
            await later.go(server.url)
            assert await later.run(SHOWN) == [["bob", "Are you there?"]]
            # The settings say why.
            await later.go(f"{server.url}/settings/notifications")
            await later.until("() => document.body.innerText.includes('It was a direct message.')")
        assert bob.session is not None
        await bob.session.close()
        assert server.stop() == 0
