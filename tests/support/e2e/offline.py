"""Helpers for the client's service worker and offline state."""

READY = "navigator.serviceWorker.ready.then(() => true)"
"""Wait until the service worker has all files of the client."""

KEPT = """async (count) => {
  const kept = async () => (await (await caches.open("hearth.pictures")).keys()).length;
  while (await kept() < count) await new Promise(requestAnimationFrame);
}"""
"""Wait until the browser has kept so many images."""
