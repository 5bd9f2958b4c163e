// The shared clock. Each function subscribes its caller to only the changes that it needs, so idle pages stay cheap.
import { batch, createSignal } from "solid-js";
import { clockOffset, serverNow } from "../../core/time/serverClock.ts";
import { dayOf } from "../../core/time/time.ts";

const TICK_MS = 1000;
/** Time between updates of relative times such as "5 minutes ago". */
const COARSE_TICK_MS = 10_000;
/** Maximum distance from the present at which a relative time counts seconds. */
const NEAR_MS = 60_000 + COARSE_TICK_MS;

const [day, setDay] = createSignal(dayOf(serverNow()));
const [coarseTick, setCoarseTick] = createSignal(0);
const [fineTick, setFineTick] = createSignal(0);
const [lastExpiry, setLastExpiry] = createSignal(0);
const [offset, setOffset] = createSignal(0);
let nextDeadlineMs = Infinity;

/** Return the current time, and update the caller at midnight. */
export function today(): number {
  day();
  return serverNow();
}

/** Return the current time, and update the caller every 10 seconds, or every second while `eventMs` is near. */
export function now(eventMs = Infinity): number {
  if (Math.abs(eventMs - serverNow()) < NEAR_MS) fineTick();
  else coarseTick();
  return serverNow();
}

/** Return whether a time (milliseconds or ISO 8601) is still ahead, and update the caller when it passes. */
export function isFuture(time: number | string | null | undefined): boolean {
  const deadlineMs = typeof time === "string" ? Date.parse(time) : time;
  if (!deadlineMs) return false;
  // A corrected clock can put a past time ahead again.
  offset();
  if (deadlineMs <= serverNow()) return false;
  nextDeadlineMs = Math.min(nextDeadlineMs, deadlineMs);
  lastExpiry();
  return true;
}

function tick(): void {
  const nowMs = serverNow();
  batch(() => {
    setOffset(clockOffset());
    setDay(dayOf(nowMs));
    setCoarseTick(Math.floor(nowMs / COARSE_TICK_MS));
    setFineTick(nowMs);
    if (nowMs < nextDeadlineMs) return;
    // Callers with later deadlines run again, and so register them again.
    nextDeadlineMs = Infinity;
    setLastExpiry(nowMs);
  });
}

// Timers pause while a device sleeps, so one long timeout would fire hours late.
setInterval(tick, TICK_MS);
