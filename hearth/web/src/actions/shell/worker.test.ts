// A failed installation of the service worker is reported, so that the page can repeat it.
import { expect, test, vi } from "vitest";
import { installWorker } from "./worker.ts";

/** Start an installation that ends in this state. */
function install(state: ServiceWorkerState): Promise<void> {
  const installing = Object.assign(new EventTarget(), { state });
  vi.stubGlobal("window", {});
  vi.stubGlobal("navigator", { serviceWorker: { register: () => Promise.resolve({ installing }) } });
  setTimeout(() => installing.dispatchEvent(new Event("statechange")));
  return installWorker();
}

test("an installation succeeds only if the worker becomes active", async () => {
  await expect(install("activated")).resolves.toBeUndefined();
  await expect(install("redundant")).rejects.toThrow("Couldn't load");
});
