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
  // happy-dom has no popovers.
  HTMLElement.prototype.showPopover = () => {};
  document.body.replaceChildren();
  getSelection()?.removeAllRanges();
  history.replaceState(null, "", "/");
  localStorage.clear();
  sessionStorage.clear();
}

// A retry that outlives its file would otherwise call the next file's `fetch` stub.
const timers: Parameters<typeof clearTimeout>[0][] = [];
const realTimers = { setTimeout, setInterval };
const tracking: ProxyHandler<typeof setTimeout> = {
  apply(start, self, args) {
    const timer = Reflect.apply(start, self, args) as ReturnType<typeof setTimeout>;
    timers.push(timer);
    return timer;
  },
};
Object.assign(globalThis, {
  setTimeout: new Proxy(setTimeout, tracking),
  setInterval: new Proxy(setInterval as typeof setTimeout, tracking),
});
afterAll(() => {
  vi.useRealTimers();
  for (const timer of timers) clearTimeout(timer);
  Object.assign(globalThis, realTimers);
});

// Files share a window, so an earlier file's modules would otherwise react to the next file's `pagehide`.
if (typeof document !== "undefined") {
  const listeners: Parameters<typeof removeEventListener>[] = [];
  const realAdd = addEventListener;
  globalThis.addEventListener = new Proxy(realAdd, {
    apply(add, self, args: Parameters<typeof removeEventListener>) {
      listeners.push(args);
      Reflect.apply(add, self, args);
    },
  });
  afterAll(() => {
    for (const args of listeners) removeEventListener(...args);
    globalThis.addEventListener = realAdd;
  });
}
