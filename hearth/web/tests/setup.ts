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
// The next file's DOM environment would save a stub as the original, and put it back when it ends.
afterAll(() => {
  vi.unstubAllGlobals();
});
vi.resetModules();
if (typeof document !== "undefined") {
  history.replaceState(null, "", "/");
  localStorage.clear();
  sessionStorage.clear();
}
