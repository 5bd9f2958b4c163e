// The server's clock. A device's clock can be hours off, so durations, expiries and relative times count from this one.

/** Differences below this are noise: a `Date` header has only seconds. */
const TOLERANCE_MS = 2000;

/** The server's clock minus the device's. */
let offsetMs = 0;
/** Whether the offset is precise. It then stays as it is, so that countdowns run steadily. */
let isSynced = false;
/** The device's clock minus the monotonic one, at the last sample. Setting the clock and sleep both change it. */
let originMs: number | undefined;

let lastSampleMs: number | undefined;

/** Return the last time that the server has reported. No error of the device's clock can put it in the future. */
export const lastServerTime = (): number | undefined => lastSampleMs;

/** Return the device's time. Use it only for times that are neither displayed nor compared with the server's. */
export const deviceNow = (): number => Date.now();

/** Return how far the server's clock is ahead of the device's. */
export function clockOffset(): number {
  if (originMs === undefined) return offsetMs;
  const jumpMs = Date.now() - performance.now() - originMs;
  if (Math.abs(jumpMs) <= TOLERANCE_MS) return offsetMs;
  isSynced = false;
  // A jump forward may be sleep, which only the next response can tell.
  return offsetMs - Math.min(0, Math.round(jumpMs));
}

/** Return the server's time in milliseconds since 1970. Before the first response, this is the device's. */
export const serverNow = (): number => Date.now() + clockOffset();

/** Take note that the server's clock read `serverMs` at most `maxAgeMs` ago. */
export function sampleClock(serverMs: number, maxAgeMs: number): void {
  const current = clockOffset();
  if (Number.isFinite(serverMs)) lastSampleMs = serverMs;
  if (isSynced || !Number.isFinite(serverMs)) return;
  const min = serverMs - Date.now();
  offsetMs = [current, 0].find((offset) => offset >= min && offset <= min + maxAgeMs) ?? min;
  originMs = Date.now() - performance.now();
  isSynced = maxAgeMs <= TOLERANCE_MS;
}

/** Accept samples again, because the server may have restarted with another time. */
export function resyncClock(): void {
  isSynced = false;
}
