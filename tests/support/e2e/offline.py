"""Helpers for the client's service worker and offline state."""

READY = "navigator.serviceWorker.ready.then(() => true)"
"""Wait until the service worker has all files of the client."""

KEPT = """async (count) => {
  const kept = async () => (await (await caches.open("hearth.pictures")).keys()).length;
  while (await kept() < count) await new Promise(requestAnimationFrame);
}"""
"""Wait until the browser has kept so many images."""

KNOWN = """async ([text, wanted]) => {
  const pause = (done) => setTimeout(done, 100);
  const known = async () => {
    const opened = await new Promise((done, fail) => {
      const asked = indexedDB.open("hearth-known");
      asked.onsuccess = () => done(asked.result);
      asked.onerror = fail;
    });
    try {
      const found = opened.transaction("known").objectStore("known").getAll();
      await new Promise((done) => { found.onsuccess = done; });
      return JSON.stringify(found.result ?? "").includes(text);
    } finally {
      opened.close();
    }
  };
  while (await known() !== wanted) await new Promise(pause);
}"""
"""Wait until the browser's copy contains a text, or no longer."""
