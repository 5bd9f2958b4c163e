"""Helpers for the client's service worker and offline state."""

from playwright.async_api import BrowserContext

from tests.support.harness import wait_until

READY = "navigator.serviceWorker.ready.then(() => true)"
"""Wait until the service worker has all files of the client."""

KEPT = """async (count) => {
  const kept = async () => (await (await caches.open("hearth.pictures")).keys()).length;
  while (await kept() < count) await new Promise(requestAnimationFrame);
}"""
"""Wait until the browser has kept so many images."""


async def skip_precache(context: BrowserContext) -> None:
    """Stop the service worker's download of the client, for tests that never open it offline."""
    await wait_until(lambda: context.service_workers)
    await context.service_workers[0].evaluate("() => { Cache.prototype.add = async () => {}; }")
