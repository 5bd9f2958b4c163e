"""A WebDriver client for WebKitGTK, which shares its engine with Safari."""

import asyncio
import os
import signal
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import aiohttp

from tests.support.e2e.browser import TIMEOUT_MS
from tests.support.harness import poll_until
from tests.support.requirements import missing, require_program, slow_only
from tests.support.services.coturn import free_port

ENTER = "\ue007"
ESCAPE = "\ue00c"
ARROW_UP = "\ue013"


class WebKit:
    """One browser window. Methods that take a CSS selector wait for its element."""

    def __init__(self, http: aiohttp.ClientSession, url: str) -> None:
        self._http = http
        self.url = url

    async def command(self, path: str, **body: Any) -> Any:
        """Send a WebDriver command, and return its result."""
        async with self._http.post(self.url + path, json=body) as response:
            result = (await response.json())["value"]
        assert response.ok, f"{path} {body}: {result}"
        return result

    async def find(self, selector: str) -> str:
        """Return the WebDriver path of an element."""
        element = await self.command("/element", using="css selector", value=selector)
        return f"/element/{next(iter(element.values()))}"

    async def click(self, selector: str) -> None:
        """Click an element after it has stopped moving."""
        element = await self.find(selector)
        await self.wait_for(
            "document.getAnimations().every(({ playState, effect, timeline }) =>"
            " timeline !== document.timeline ||"
            " playState !== 'running' || effect.getComputedTiming().endTime === Infinity)"
        )
        await self.command(f"{element}/click")

    async def type(self, selector: str, keys: str) -> None:
        """Focus an element, and press keys."""
        await self.command(f"{await self.find(selector)}/value", text=keys)

    async def evaluate(self, expression: str) -> Any:
        """Return the value of a JavaScript expression, in which `$` finds an element."""
        script = f"const $ = (selector) => document.querySelector(selector); return {expression}"
        return await self.command("/execute/sync", script=script, args=[])

    async def wait_for(self, expression: str) -> None:
        """Wait until a JavaScript expression is true."""
        try:
            async with asyncio.timeout(TIMEOUT_MS / 1000):
                await poll_until(lambda: self.evaluate(f"Boolean({expression})"))
        except TimeoutError:
            raise AssertionError(f"never true: {expression}") from None


@asynccontextmanager
async def launch_webkit(home: Path) -> AsyncGenerator[WebKit]:
    """Run WebKit on a virtual display, with its files in `home`."""
    slow_only("WebKit")
    driver, binary = _find_programs()
    port = free_port()
    process = await asyncio.create_subprocess_exec(
        *(require_program("xvfb-run"), "-a", "-f", home / "xauth", "-s", "-screen 0 1500x1050x24"),
        *(require_program("dbus-run-session"), driver, "--host=127.0.0.1", f"--port={port}"),
        env={
            "PATH": os.environ["PATH"],
            "HOME": str(home),
            "LANG": "C.UTF-8",
            "NO_AT_BRIDGE": "1",
            "WEBKIT_DISABLE_COMPOSITING_MODE": "1",
        },
        start_new_session=True,
    )
    capabilities = {
        "timeouts": {"implicit": TIMEOUT_MS},
        "webkitgtk:browserOptions": {"binary": str(binary), "args": ["--automation"]},
    }
    try:
        async with aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(total=90)) as http:
            await poll_until(lambda: _is_ready(http, port))
            browser = WebKit(http, f"http://127.0.0.1:{port}/session")
            session = await browser.command("", capabilities={"alwaysMatch": capabilities})
            browser.url += f"/{session['sessionId']}"
            yield browser
    finally:
        os.killpg(process.pid, signal.SIGTERM)
        await process.wait()


def _find_programs() -> tuple[Path, Path]:
    driver = Path(require_program("WebKitWebDriver")).resolve()
    browsers = driver.parents[1].glob("lib/*/webkit*/MiniBrowser")
    return driver, next(browsers, None) or missing("WebKit")


async def _is_ready(http: aiohttp.ClientSession, port: int) -> bool:
    try:
        async with http.get(f"http://127.0.0.1:{port}/status") as response:
            return response.ok
    except aiohttp.ClientConnectionError:
        return False
