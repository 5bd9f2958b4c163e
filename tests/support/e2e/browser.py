"""Users of the web client, each in a separate browser context."""

import asyncio
import json
import os
import re
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

from playwright.async_api import Browser, ConsoleMessage, Page, expect

from tests.support.e2e.phone import IPHONE
from tests.support.harness import PASSWORD, POLL_INTERVAL_S, Client, Server, poll_until
from tests.support.requirements import CACHE


def _find_browser(system_name: str, download_glob: str) -> Path:
    """Return the configured browser, the system's, or the latest that Playwright downloaded."""
    if configured := os.environ.get("HEARTH_TEST_CHROMIUM"):
        return Path(configured)
    system = Path("/usr/bin", system_name)
    if system.exists():
        return system
    downloads = Path(os.environ.get("PLAYWRIGHT_BROWSERS_PATH") or CACHE.with_name("ms-playwright"))
    return max(downloads.glob(download_glob), default=system)


CHROMIUM = _find_browser("chromium", "chromium-*/*/chrome")
HEADLESS_SHELL = _find_browser("chromium-headless-shell", "chromium_*/*/chrome-headless-shell")
"""Chromium without its own interface. It needs a third less CPU time, and has no notifications."""
DISABLED_FEATURES = (
    # Parts of the browser's own interface, which headless windows start as well.
    "WebUIOmniboxPopup",
    "WebUIOmniboxAimPopup",
    "WebUIOmniboxFullPopup",
    "PreloadTopChromeWebUI",
    "SpareRendererForSitePerProcess",
    # Features that Playwright turns off. A second switch would replace its list.
    "AimEnabled",
    "AvoidCorsURLLoaderRestartOnRedirect",
    "AvoidUnnecessaryBeforeUnloadCheckSync",
    "DestroyProfileOnBrowserClose",
    "HttpsFirstBalancedModeAutoEnable",
    "HttpsUpgrades",
    "LensOverlay",
    "MediaRouter",
    "NetworkTimeServiceQuerying",
    "OptimizationHints",
    "PaintHolding",
    "PreconnectToSearch",
    "ThirdPartyStoragePartitioning",
)
SKIP_CONSENT_ARGS = [
    "--use-fake-ui-for-media-stream",
    "--auto-select-desktop-capture-source=Entire screen",
    "--autoplay-policy=no-user-gesture-required",
]
"""Arguments that let pages capture and play media without a prompt or a click."""
CHROMIUM_ARGS = [
    f"--disable-features={','.join(DISABLED_FEATURES)}",
    "--headless=new",
    "--no-sandbox",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    # A fake camera, microphone and screen.
    "--use-fake-device-for-media-stream",
    *SKIP_CONSENT_ARGS,
    # A name of this machine whose pages are not secure, as without https elsewhere.
    "--host-resolver-rules=MAP hearth.test 127.0.0.1",
    # Lets two browsers connect on a machine without a network address.
    "--allow-loopback-in-peer-connection",
]
LOW_CPU_ARGS = [
    f"{CHROMIUM_ARGS[0]},RenderDocument,PartitionAllocBackupRefPtr",
    *CHROMIUM_ARGS[1:],
    "--in-process-gpu",
    # One renderer per context. A new page would otherwise discard its first when it navigates.
    "--renderer-process-limit=1",
    "--disable-site-isolation-trials",
    # This replaces Playwright's list, which has the second feature.
    "--enable-features=NetworkServiceInProcess2,CDPScreenshotNewSurface",
    # A page lives for seconds, so optimizing pays off only for the hottest code, such as audio.
    # Nor is a core free for compiling the whole bundle ahead of its use.
    "--js-flags=--invocation-count-for-maglev=3000 --invocation-count-for-turbofan=50000"
    " --max-lazy",
    "--v8-cache-options=none",
]
"""Arguments for a browser with less overhead. It's unlike a user's, so benchmarks avoid them."""
LARGE_AUDIO_BUFFER_JS = """window.AudioContext &&= class extends AudioContext {
  constructor(options = { latencyHint: 0.2 }) { super(options); }
}"""
"""The first click starts the context for sound effects, which would wake up every 10 ms."""
TIMEOUT_MS = 30_000

expect.set_options(timeout=TIMEOUT_MS)


def store_token_js(token: str) -> str:
    """Return a script that stores a token, as a login does."""
    store = f"localStorage.setItem('hearth.token', JSON.stringify({json.dumps(token)}))"
    return f"if (window === top) {store}"


class WebUser:
    """A user who uses the client."""

    def __init__(self, page: Page) -> None:
        self.page = page
        self.faults: list[str] = []
        page.set_default_timeout(TIMEOUT_MS)
        page.on("pageerror", lambda error: self.faults.append(str(error)))
        page.on("console", self._console)

    def _console(self, message: ConsoleMessage) -> None:
        # A stopped server is not an error of the page, nor is a worker that the test does without.
        # Neither is a notice that arrives after the user has lost its channel.
        known = (
            "net::ERR_",
            "WebSocket is closed before the connection is established",
            "Service Worker registration blocked",
            "An unknown error occurred when fetching the script.",  # The service worker's.
        )
        late = message.location["url"].endswith(("/typing", "/ack", "/retention", "/pending"))
        late = late or "/unread-state" in message.location["url"]
        late = late or message.location["url"].endswith("/ack-bulk")
        late = late or "/application-command-index" in message.location["url"]
        # The page requests messages before it knows whether their channel is there.
        # It also asks whether an unknown channel is a thread.
        requested = re.search(r"(/messages\?limit=50|/v10/channels/\d+)$", message.location["url"])
        early = requested is not None and "status of 40" in message.text
        # A post's bar asks whether the public archive shows it.
        is_post_page = re.search(r"/archive/\d+/\d+$", message.location["url"]) is not None
        held_back = is_post_page and "status of 404" in message.text
        # A conflict is a step of tus, after which the page asks for the offset, unless it has quit.
        resumes = "/upload/" in message.location["url"] and "status of 409" in message.text
        expected = late or early or held_back or resumes
        harmless = expected or any(item in message.text for item in known)
        if message.type in ("error", "warning") and not harmless:
            # Tests look for a status in this text, so an ID must not resemble one.
            source = re.sub(r"\d+", "N", message.location["url"])
            self.faults.append(f"{message.text} at {source}")

    @classmethod
    async def open(
        cls,
        browser: Browser,
        server: Server,
        name: str,
        script: str = "",
        host: str = "",
        url: str = "",
        path: str = "",
        **context: Any,
    ) -> "WebUser":
        """Someone who has logged in here before; `script` runs before the page's own.

        `host` is another name for the server's, and `url` the address of a proxy.
        `path` is the first page instead of Friends, which is cheaper than to navigate afterward.
        `service_workers="allow"` starts the service worker.
        `user_agent=IPHONE` also applies WebKit's rules about taps.
        Animations are off unless `reduced_motion="no-preference"`, because the CPU draws them.
        """
        context.setdefault("reduced_motion", "reduce")
        context.setdefault("service_workers", "block")
        url = url or (f"http://{host}:{server.port}" if host else server.url)
        token = server.admin_call("create_token", {"user": name})["token"]
        instance = cls(await (await browser.new_context(**context)).new_page())
        # Playwright's `storage_state` would start a second renderer just to store the token.
        # The script runs for the first load only, so that logging out lasts.
        async with await instance.page.add_init_script(store_token_js(token)):
            # Every page in a call has a script, so calls keep their latency.
            await instance.page.add_init_script(script or LARGE_AUDIO_BUFFER_JS)
            if context.get("user_agent") == IPHONE:
                await instance.page.add_init_script(path=Path(__file__).with_name("webkit_taps.js"))
            await instance.page.goto(url + (path or "/channels/@me"))
        if not path.startswith(("/settings", "/console")):  # These don't show the connection.
            await instance.connected()
        return instance

    async def log_in(self, name: str, password: str = PASSWORD) -> None:
        """Fill in the login form by keyboard. The first field has the focus."""
        await expect(self.page.get_by_label("Username", exact=True)).to_be_focused()
        await self.page.keyboard.type(name)
        await self.page.keyboard.press("Tab")
        await self.page.keyboard.type(password)
        await self.page.keyboard.press("Enter")

    async def log_out(self) -> None:
        """Log out from the open settings. That can overtake a request, which then gets a 401."""
        start = len(self.faults)
        await self.page.get_by_role("button", name="Log out").click()
        await expect(self.page.get_by_label("Username", exact=True)).to_be_visible()
        # The form appears before the server has revoked the token.
        await self.page.evaluate("""async () => {
          for (let waits = 0; localStorage["hearth.revoking"]; waits += 1) {
            if (waits > 1000) throw new Error("The server hasn't confirmed the logout");
            await new Promise((done) => setTimeout(done, 20));
          }
        }""")
        self.faults[start:] = [text for text in self.faults[start:] if "status of 401" not in text]

    async def connected(self) -> None:
        """Wait until the page says that it is connected.

        After a long outage, the page pauses for up to 15 seconds between two attempts.
        """
        line = self.page.locator("[data-connection]")
        await expect(line).to_have_attribute("data-connection", "ready", timeout=2 * TIMEOUT_MS)

    async def disconnected(self) -> None:
        """Wait until the page has lost its connection, which it shows only seconds later."""
        await expect(
            self.page.locator("[data-connection]:not([data-connection=ready])")
        ).to_have_count(1)

    async def go(self, guild: str) -> None:
        """Open a guild from the sidebar."""
        rail = self.page.get_by_role("navigation", name="Communities")
        await rail.get_by_role("link", name=guild).click()
        await expect(self.page.locator("[data-composer]")).to_be_visible()

    async def say(self, text: str) -> None:
        """Write a message and send it."""
        await self.page.locator("[data-composer]").fill(text)
        await self.page.locator("[data-composer]").press("Enter")

    async def expect_messages(self, texts: list[str]) -> None:
        """Wait until the page shows exactly these sent messages, in this order."""
        try:
            await expect(self.page.locator("[data-pending]")).to_have_count(0, timeout=TIMEOUT_MS)
            await expect(self.page.locator(SENT_MESSAGES)).to_have_text(texts, timeout=TIMEOUT_MS)
        except AssertionError:
            shown = await self.page.locator(SENT_MESSAGES).all_text_contents()
            raise AssertionError(f"shown {shown}, faults {self.faults}") from None

    async def shown(self) -> list[str]:
        """Return the texts of all sent messages on the page."""
        return await self.page.locator(SENT_MESSAGES).all_text_contents()


async def wait_for_history(page: Page) -> None:
    """Wait until the browser has gone back after a dialog or pane closed, as it does on phones.

    Going back would replace an address that is opened at the same time.
    """
    # The page's policy forbids the repeated evaluation of `wait_for_function`.
    still = "!document.documentElement.hasAttribute('data-leaving')"
    await poll_until(lambda: page.evaluate(still))


async def navigate(page: Page, path: str) -> None:
    """Open a path in the running client. Loading the page again costs a second of CPU time."""
    await wait_for_history(page)
    script = """(path) => {
      history.pushState({ index: history.state.index + 1 }, "", path);
      dispatchEvent(new PopStateEvent("popstate"));
    }"""
    await page.evaluate(script, path)


async def wait_for_paint(page: Page) -> None:
    """Wait for the next paint, after which the layout is final."""
    frame = "new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))"
    await page.evaluate(frame)


async def wait_indexed(client: Client, path: str, count: int, **query: str) -> None:
    """Wait until the search index has this number of messages. System messages do not count."""
    found: Any = None
    async with asyncio.timeout(TIMEOUT_MS / 1000):
        while found != count:
            response = await client.get(f"{path}/messages/search", params=query)
            found = response.body.get("total_results")
            await asyncio.sleep(POLL_INTERVAL_S)


SENT_MESSAGES = "[data-timeline] article:not([data-pending]) [data-text]"
"""Selects the texts of messages that the server has confirmed."""


WITHOUT_PUSH = """
  // Chromium would ask a push service on the internet.
  delete ServiceWorkerRegistration.prototype.pushManager;
  const send = ServiceWorker.prototype.postMessage;
  ServiceWorker.prototype.postMessage = function (...words) {
    window.asked?.();
    send.apply(this, words);
  };
"""


async def befriend(one: Client, other: Client) -> None:
    """Make two users friends."""
    ids = [(await item.get("/users/@me")).body["id"] for item in (one, other)]
    await one.put(f"/users/@me/relationships/{ids[1]}", json={})
    await other.put(f"/users/@me/relationships/{ids[0]}", json={})


async def ann_and_bob(browser: Browser, server: Server) -> tuple[WebUser, WebUser]:
    """Return ann and bob, both in the guild's channel."""
    ann = await WebUser.open(browser, server, "ann")
    bob = await WebUser.open(browser, server, "bob")
    for reader in (ann, bob):
        await reader.go("Den")
    return ann, bob


async def visitor(browser: Browser, **context: Any) -> WebUser:
    """Return a user with a new browser profile, by default without animations or a worker."""
    context.setdefault("reduced_motion", "reduce")
    context.setdefault("service_workers", "block")
    return WebUser(await (await browser.new_context(**context)).new_page())


async def logged_in(browser: Browser, server: Server, name: str, **context: Any) -> WebUser:
    """Return a user with a blank page, for a test that prepares the first load.

    Every load stores the token again, so logging out doesn't last.
    """
    user = await visitor(browser, **context)
    token = server.admin_call("create_token", {"user": name})["token"]
    await user.page.add_init_script(store_token_js(token))
    await user.page.add_init_script(LARGE_AUDIO_BUFFER_JS)
    return user


async def give_authenticator(page: Page) -> Callable[[], Awaitable[list[str]]]:
    """Give a page a device that keeps passkeys. Return a function that lists their users."""
    session = await page.context.new_cdp_session(page)
    await session.send("WebAuthn.enable")
    has = dict.fromkeys(("hasResidentKey", "hasUserVerification", "isUserVerified"), True)
    options = {"protocol": "ctap2", "transport": "internal", "hasPrf": True, **has}
    device = await session.send("WebAuthn.addVirtualAuthenticator", {"options": options})

    async def list_users() -> list[str]:
        held = await session.send("WebAuthn.getCredentials", device)
        return [passkey["userDisplayName"] for passkey in held["credentials"]]

    return list_users


async def create_invite(ann: Client) -> str:
    """Return the code of a new invite to ann's community."""
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    channel = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    return (await ann.post(f"/channels/{channel}/invites", {})).body["code"]
