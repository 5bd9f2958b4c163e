// Notices that a call has been cut off for so long that its user may have forgotten it.
import { createEffect, createRoot, on, onCleanup } from "solid-js";
import { serverNow } from "../../core/time/serverClock.ts";
import * as store from "../../store/voice/voice.ts";

/** The server keeps a caller's place for the same time. */
const LONG_ABSENCE_MS = 15 * 60_000;
const CHECK_MS = 10_000;
/** After sleep, a dead connection looks alive for some seconds. One that lasts for this many checks has only seen the clock change. */
const TRUSTED_CHECKS = 6;

/** This is wall time, because `performance.now()` can stand still during sleep. */
let connectedAt = Infinity;
let doubtfulChecks = 0;

const isLong = () => serverNow() - connectedAt > LONG_ABSENCE_MS;

function noteConnected(): void {
  doubtfulChecks = isLong() ? doubtfulChecks + 1 : 0;
  if (doubtfulChecks === 0 || doubtfulChecks > TRUSTED_CHECKS) connectedAt = serverNow();
}

/** Return whether the call has had a long absence that wasn't reported yet. */
export function takeLongAbsence(): boolean {
  if (!isLong()) return false;
  forgetAbsence();
  return true;
}

/** Count from now on, so that a join that waits for a connection expires too. */
export function forgetAbsence(): void {
  connectedAt = serverNow();
}

createRoot(() => {
  createEffect(
    on(
      () => store.own.phase,
      (phase) => {
        if (phase !== "connected") return;
        noteConnected();
        const timer = setInterval(noteConnected, CHECK_MS);
        onCleanup(() => clearInterval(timer));
      },
    ),
  );
});
