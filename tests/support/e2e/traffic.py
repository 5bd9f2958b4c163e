"""Counts a browser's traffic on the wire. Playwright's events would include its cache hits."""

import asyncio
import re

from playwright.async_api import Page

from tests.support.link.tcp import TcpProxy

MAX_FIRST_VISIT_REQUESTS = 80
MAX_FIRST_VISIT_BYTES = 1_200_000
QUIET_S = 3


class CountingProxy(TcpProxy):
    """Records the requested paths, and the bytes in both directions."""

    def __init__(self, port: int) -> None:
        super().__init__(port)
        self.paths: list[str] = []
        self.bytes = 0

    def observe(self, data: bytes) -> None:
        self.bytes += len(data)
        if request := re.match(rb"[A-Z]+ (/\S*) HTTP/1", data):
            self.paths.append(request[1].decode())

    async def wait_until_quiet(self, page: Page) -> None:
        """Wait until the service worker has its offline copy, and the requests have ended."""
        await page.evaluate("navigator.serviceWorker.ready.then(() => {})")
        seen = -1
        while seen != len(self.paths):
            seen = len(self.paths)
            await asyncio.sleep(QUIET_S)
