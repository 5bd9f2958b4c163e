// Defers work that can wait.

/** Wait until the browser has painted what it has, but at most a second: a busy device is never idle. */
export function whenIdle(): Promise<unknown> {
  return new Promise((done) => {
    if ("requestIdleCallback" in window) requestIdleCallback(done, { timeout: 1000 });
    else setTimeout(done, 200);
  });
}
