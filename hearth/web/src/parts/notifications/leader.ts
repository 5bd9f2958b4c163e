// One of several open windows notifies: the one that had the focus last.

const NAME = "hearth.alerts";

// Without a secure connection, browsers have no locks and no notifications. Each window then plays its sounds.
let leads = !navigator.locks;
let waiting: AbortController | null = null;

/** Return whether this window notifies the person. */
export const isLeader = (): boolean => leads;

/** Keep the lock until the window closes, or another one takes it. */
function hold(): Promise<never> {
  leads = true;
  waiting = null;
  return new Promise(() => {});
}

function queue(): void {
  leads = false;
  const mine = new AbortController();
  waiting = mine;
  navigator.locks.request(NAME, { signal: mine.signal }, hold).catch(() => mine.signal.aborted || queue());
}

function take(): void {
  if (leads) return;
  waiting?.abort();
  navigator.locks.request(NAME, { steal: true }, hold).catch(queue);
}

/** Take part in the choice of the window. */
export function joinWindows(): void {
  if (!navigator.locks) return;
  addEventListener("focus", take);
  if (document.hasFocus()) take();
  else queue();
}
