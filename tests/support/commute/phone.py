"""A phone's page, which can be hidden, frozen, closed and reopened."""

import json
import os
import signal
from collections.abc import Sequence
from contextlib import suppress
from typing import Literal

from playwright.async_api import Browser, BrowserContext, FilePayload, Page, expect

from tests.support.e2e.browser import WITHOUT_PUSH, WebUser
from tests.support.e2e.offline import READY
from tests.support.e2e.phone import PHONE
from tests.support.paths import ROOT

PROBE = (ROOT / "tests/support/commute/probe.js").read_text()
TIMEOUT_S = 90
"""The longest wait for an outcome, on a bad link and a busy machine."""


class Phone:
    """It needs a browser of its own, because freezing stops all of that browser's pages."""

    context: BrowserContext
    user: WebUser

    def __init__(self, browser: Browser, url: str) -> None:
        self.state: Literal["visible", "hidden", "frozen", "closed"] = "closed"
        self.seen: set[str] = set()
        """The texts of all messages that were on a visible page."""
        self.errors: list[str] = []
        self._browser = browser
        self._url = url
        self._frozen_pids: list[int] = []

    @property
    def page(self) -> Page:
        """The page that was opened last."""
        return self.user.page

    async def install(self, token: str, script: str) -> None:
        """Make the first visit, and wait until the app can open offline."""
        self.context = await self._browser.new_context(**PHONE)
        self.context.on("weberror", lambda event: self.errors.append(str(event.error)))
        await self.context.expose_function("reportSeen", lambda text: self.seen.add(text))
        log_in = f"localStorage.setItem('hearth.token', JSON.stringify({json.dumps(token)}));"
        scripts = log_in + WITHOUT_PUSH + PROBE + script
        await self.context.add_init_script(f"if (location.protocol === 'https:') {{ {scripts} }}")
        await self.wake()
        await self.user.connected()
        await self.page.evaluate(READY)

    async def open_tab(self, url: str) -> WebUser:
        """Start to load another page."""
        user = WebUser(await self.context.new_page())
        user.page.set_default_timeout(TIMEOUT_S * 1000)
        await user.page.goto(url, wait_until="commit")
        return user

    async def wake(self) -> None:
        """Bring the app to the front, from any state."""
        self.thaw()
        if self.state == "closed":
            self.user = await self.open_tab(self._url)
        elif self.state != "visible":
            await self.page.evaluate("phone.setHidden(false)")
        self.state = "visible"

    async def hide(self) -> None:
        """Put the app in the background, where it keeps running."""
        if self.state == "visible":
            await self.page.evaluate("phone.setHidden(true)")
            self.state = "hidden"

    async def freeze(self) -> None:
        """Hide the app and suspend it, as a locked phone does. Its sockets stay open."""
        await self.hide()
        if self.state != "hidden":
            return
        devtools = await self._browser.new_browser_cdp_session()
        processes = (await devtools.send("SystemInfo.getProcessInfo"))["processInfo"]
        await devtools.detach()
        self._frozen_pids = [item["id"] for item in processes if item["type"] == "renderer"]
        self._signal(signal.SIGSTOP)
        self.state = "frozen"

    def thaw(self) -> None:
        """Let a frozen app run in the background."""
        if self.state == "frozen":
            self._signal(signal.SIGCONT)
            self.state = "hidden"

    async def close(self) -> None:
        """Swipe the app away."""
        self.thaw()
        await self.hide()
        await self.page.close()
        self.state = "closed"

    async def report_new_network(self) -> None:
        """Fire the events of Android. An iPhone fires none, and neither does a frozen page."""
        if self.state in ("visible", "hidden"):
            await self.page.evaluate("""() => {
              for (const name of ["offline", "online"]) dispatchEvent(new Event(name));
              navigator.connection.dispatchEvent(new Event("change"));
            }""")

    async def compose(self, text: str, files: Sequence[FilePayload] = ()) -> None:
        """Write a message, without sending it."""
        await self.page.locator("[data-composer]:visible").fill(text)
        if files:
            await self.page.locator("input[type=file][multiple]").first.set_input_files(files)
            await self.page.get_by_text(files[-1]["name"]).first.wait_for(state="attached")

    async def send(self) -> None:
        """Send the message that is written."""
        await self.page.get_by_role("button", name="Send", exact=True).tap()
        await expect(self.page.locator("[data-composer]:visible")).to_be_empty()

    def _signal(self, number: signal.Signals) -> None:
        for pid in self._frozen_pids:
            # Process 0, which stands for one that is still starting, would be our own group.
            if pid > 0:
                with suppress(ProcessLookupError):
                    os.kill(pid, number)
