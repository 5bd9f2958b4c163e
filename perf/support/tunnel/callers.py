"""Chromium and Firefox users who join a call from a browser that has never visited the server."""

import json
import os
import shlex
import time
from collections.abc import AsyncGenerator, Sequence
from contextlib import asynccontextmanager
from pathlib import Path

from playwright.async_api import Browser, Page, Playwright, async_playwright

from perf.support.harness import BenchmarkError, progress
from perf.support.tunnel.link import SERVER_IP
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS
from tests.support.e2e.firefox import Firefox, Tab
from tests.support.harness import Server

URL = f"https://{SERVER_IP}"
CHANNEL_LINK = "General, voice"

SETTINGS = {"voice.echo": False, "voice.noise": "none", "voice.gain": False}
"""Speech processing would remove the test signal."""

USES_WEBRTC_JS = """() => connections.some((peer) =>
  peer.connectionState === 'connected' && peer.remoteDescription.sdp.includes('a=ice-lite'))"""

SCREEN_JS = """() => {
  const canvas = Object.assign(document.createElement('canvas'), { width: 960, height: 540 });
  const context = canvas.getContext('2d');
  const word = () => Math.random().toString(36).slice(2);
  let ticks = 0;
  setInterval(() => {
    context.fillStyle = 'white';
    const height = ticks++ % 20 ? 20 : canvas.height;
    context.fillRect(0, 0, canvas.width, height);
    context.fillStyle = 'black';
    context.font = '16px sans-serif';
    for (let y = 16; y < height; y += 20)
      context.fillText(Array.from({ length: 8 }, word).join(' '), 0, y);
  }, 200);
  navigator.mediaDevices.getDisplayMedia = async () => canvas.captureStream();
}"""
"""Replaces the screen with text. One line changes constantly, and the page every four seconds."""

WATCH_JS = """() => {
  if (!window.watchButton)
    (window.watchButton = document.querySelector('[aria-label^="Watch chromium"]'))?.click();
  return [...document.querySelectorAll('video')].some((video) => video.videoWidth > 300);
}"""


def _check_transport(browser: str, uses_webrtc: bool, expected: bool) -> None:
    if uses_webrtc != expected:
        raise BenchmarkError(f"{browser} {'fell back from' if expected else 'connected by'} WebRTC")


class Callers:
    """One user per browser. Joining yields the Unix time of the click, and leaves on exit."""

    page: Page
    tab: Tab

    def __init__(
        self, server: Server, playwright: Playwright, chromium: Browser, firefox: Firefox, url: str
    ) -> None:
        self.playwright = playwright
        self._server, self._chromium, self._firefox = server, chromium, firefox
        server.create_user("chromium")
        server.create_user("firefox")
        guild, channel = server.guild("Den", "chromium")
        server.join(guild, "firefox")
        self.guild = guild
        self._url = f"{url}/channels/{guild}/{channel}"

    def _init_script(self, user: str, script: str) -> str:
        token = self._server.admin_call("create_token", {"user": user})["token"]
        return f"""() => {{
          for (const [key, value] of Object.entries({json.dumps(SETTINGS | {"token": token})}))
            localStorage.setItem(`hearth.${{key}}`, JSON.stringify(value));
          addEventListener('click', () => {{ window.clickedAt = Date.now() / 1000; }}, true);
          window.connections = [];
          window.RTCPeerConnection = class extends RTCPeerConnection {{
            constructor(...args) {{ super(...args); connections.push(this); }}
          }};
          {script}
        }}"""

    @asynccontextmanager
    async def join_chromium(self, *, webrtc: bool, script: str = "") -> AsyncGenerator[float]:
        async with self.join(self._chromium, "chromium", webrtc=webrtc, script=script) as self.page:
            yield await self.page.evaluate("window.clickedAt")

    @asynccontextmanager
    async def join(
        self, chromium: Browser, user: str, *, webrtc: bool, script: str
    ) -> AsyncGenerator[Page]:
        """Yield the page of any member who has joined in any Chromium."""
        async with await chromium.new_context(permissions=["microphone"]) as context:
            page = await context.new_page()
            await page.add_init_script(f"({self._init_script(user, script)})()")
            await page.goto(self._url)
            await page.wait_for_selector("[data-composer]")
            await page.get_by_role("link", name=CHANNEL_LINK).click()
            await page.wait_for_selector("[data-voice=connected]")
            yield page
            _check_transport("Chromium", await page.evaluate(USES_WEBRTC_JS), webrtc)
            await page.get_by_role("button", name="Disconnect").last.click()

    @asynccontextmanager
    async def join_firefox(self, *, webrtc: bool, script: str = "") -> AsyncGenerator[float]:
        tab = self.tab = await self._firefox.tab(self._init_script("firefox", script))
        await tab.go(self._url)
        await tab.until("() => document.querySelector('[data-composer]') !== null")
        # A locator by role would turn on the accessibility engine, which slows down the page.
        link = f'a[aria-label^="{CHANNEL_LINK}"]'
        await tab.run("(link) => document.querySelector(link).click()", link)
        await tab.until("() => document.querySelector('[data-voice=connected]') !== null")
        yield await tab.run("() => window.clickedAt")
        _check_transport("Firefox", await tab.run(USES_WEBRTC_JS), webrtc)
        await tab.run("() => document.querySelector('[aria-label=Disconnect]').click()")
        await tab.close()

    async def share_screen(self) -> None:
        """Share Chromium's screen, and wait until Firefox shows it."""
        await self.page.evaluate(SCREEN_JS)
        await self.page.get_by_role("button", name="Share your screen").click()
        await self.page.get_by_role("menuitem", name="Text").click()
        started = time.monotonic()
        await self.tab.until(WATCH_JS, within=60)
        progress(f"  first picture after {time.monotonic() - started:.0f} s")


async def launch_chromium(
    playwright: Playwright, directory: Path, speaker: str, prefix: Sequence[str] = ()
) -> Browser:
    """Start Chromium on the virtual sound card. `prefix` can lead into a network namespace."""
    launcher = directory / f"launch-{speaker}"
    launcher.write_text(f'#!/bin/sh\nexec {shlex.join([*prefix, str(CHROMIUM)])} "$@"\n')
    launcher.chmod(0o755)
    args = [arg for arg in CHROMIUM_ARGS if arg != "--use-fake-device-for-media-stream"]
    return await playwright.chromium.launch(
        executable_path=launcher,
        args=[*args, "--ignore-certificate-errors"],
        ignore_default_args=["--mute-audio"],
        env={**os.environ, "PULSE_SINK": speaker},
    )


@asynccontextmanager
async def open_callers(server: Server, directory: Path, url: str = URL) -> AsyncGenerator[Callers]:
    """Start both browsers on the virtual sound card, without their built-in fake devices."""
    os.environ["PULSE_SINK"] = "firefox"
    async with (
        async_playwright() as playwright,
        await launch_chromium(playwright, directory, "chromium") as chromium,
        Firefox.start(
            directory / "firefox",
            accept_insecure_certs=True,
            media__navigator__streams__fake=False,
            media__cubeb__force_mock_context=False,
        ) as firefox,
    ):
        yield Callers(server, playwright, chromium, firefox, url)
