// `make test` runs all test files in one process, for speed. Each must still start with fresh stores and globals.
import { Socket } from "node:net";
import { afterAll, vi } from "vitest";

// A timer can outlive its file's `fetch` stub. happy-dom would then send the request to localhost:3000.
Socket.prototype.connect = function (this: Socket) {
  process.nextTick(() => this.destroy(new Error("Unit tests must not open sockets.")));
  return this;
};

vi.useRealTimers();
vi.unstubAllGlobals();
const realFetch = globalThis.fetch;
// The next file's DOM environment would save a stub as the original, and put it back when it ends.
afterAll(() => {
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
  // Restoring a spy on a stub puts that stub back. This blames the file at fault, and not whichever runs next.
  const leaked = globalThis.fetch !== realFetch;
  globalThis.fetch = realFetch;
  if (leaked) throw new Error("This file leaves `fetch` replaced. Use vi.stubGlobal, and don't spy on a stub.");
});
vi.resetModules();
if (typeof document !== "undefined") {
  document.body.replaceChildren();
  history.replaceState(null, "", "/");
  localStorage.clear();
  sessionStorage.clear();
}
