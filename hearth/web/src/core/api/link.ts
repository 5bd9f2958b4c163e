// Carries doubts about the connection to `gateway/monitor.ts`, and its verdicts back to requests, images and calls.

/** A reason to test the connection. */
export type Doubt =
  | "new network"
  /** The page was hidden, frozen or asleep. */
  | "wake"
  /** The browser has reported something about its network, which may be the same one. */
  | "hint"
  /** The gateway has sent nothing for a while. */
  | "quiet"
  | "late request"
  /** A request is very late, and no other one makes progress. */
  | "stuck request"
  | "failed request"
  | "stalled call";

export type LinkEvent =
  /** The device has joined another network. Its old connections may still work. */
  | "moved"
  /** The gateway is late, and another socket is about to race it. */
  | "suspect"
  /** The gateway has answered a test. */
  | "alive"
  /** The old connections are gone, and a new one works. */
  | "dead"
  /** The gateway works, but the browser's HTTP connections hang. */
  | "stale"
  /** Other requests get through, so a stuck one is either slow or alone on a dead connection. */
  | "slow"
  /** The server hasn't answered for so long that the user should know. */
  | "silent"
  /** A proxy has answered a request instead of the server. */
  | "intercepted"
  /** The server answers again, so whatever has failed deserves another attempt. */
  | "recovered";

interface Monitor {
  check(cause: Doubt): void;
  verdict(): Promise<void> | undefined;
}

/** A request was on a dead connection, and a new one works. */
export class DeadConnection extends Error {}

/** Browsers keep separate connections for requests without credentials. */
export const usedPools = new Set<RequestCredentials>(["same-origin"]);

let connections = new AbortController();
const events = new EventTarget();
let monitor: Monitor | undefined;

export function setMonitor(next: Monitor): void {
  monitor = next;
}

/** Ask for a test of the connection. The monitor limits how often it runs. */
export function doubt(cause: Doubt): void {
  monitor?.check(cause);
}

/** Return a promise for the end of the running test, if there is one. It resolves within seconds. */
export function pendingVerdict(): Promise<void> | undefined {
  return monitor?.verdict();
}

/** Listen for a verdict. Returns a function that stops listening. */
export function onLink(event: LinkEvent, listener: () => void): () => void {
  events.addEventListener(event, listener);
  return () => events.removeEventListener(event, listener);
}

/** Return a signal for a background download, which aborts after `ms`, or as soon as its connection is dead. */
export function linkTimeout(ms: number): AbortSignal {
  return AbortSignal.any([AbortSignal.timeout(ms), connections.signal]);
}

export function announce(event: LinkEvent): void {
  if (event === "dead") {
    connections.abort(new DeadConnection());
    connections = new AbortController();
  }
  events.dispatchEvent(new Event(event));
}
