// A browser's session history, which happy-dom doesn't traverse: `go` takes effect later, and sends `popstate`.
import { vi } from "vitest";

/** Replace the history with one entry. Call this before the router loads. */
export function stubHistory(): void {
  const setUrl = history.replaceState.bind(history, null, "");
  const entries: { state: unknown; url: string }[] = [{ state: null, url: location.href }];
  let index = 0;
  const replaceState = (state: unknown, _: string, url = location.href) => {
    entries[index] = { state, url };
    setUrl(url);
  };
  // Test files can share a window, where the routers of earlier files still listen.
  const events = new EventTarget();
  const listen = addEventListener.bind(window);
  vi.stubGlobal("addEventListener", (...args: Parameters<typeof addEventListener>) =>
    args[0] === "popstate" ? events.addEventListener(...args) : listen(...args),
  );
  vi.stubGlobal("history", {
    get state() {
      return entries[index]?.state;
    },
    replaceState,
    pushState(...args: Parameters<typeof replaceState>) {
      entries.length = ++index;
      replaceState(...args);
    },
    go(steps: number) {
      queueMicrotask(() => {
        if (!entries[index + steps]) return;
        index += steps;
        setUrl(entries[index]?.url);
        events.dispatchEvent(new Event("popstate"));
      });
    },
  });
}

/** Wait until the router and the history have come to rest. */
export const settle = (): Promise<void> => new Promise((resolve) => setTimeout(resolve));
