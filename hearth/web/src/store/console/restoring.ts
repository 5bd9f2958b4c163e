// Whether this tab has seen a restore begin. The restore can end the session, and the log-in page then says why.
import { deviceNow } from "../../core/time/serverClock.ts";

/** Time in which the end of a session counts as the result of the restore. */
const RESTART_MS = 600_000;

let until = 0;

export function restoringIs(running: boolean): void {
  until = running ? deviceNow() + RESTART_MS : 0;
}

/** Return whether a restore has just run. Only the first caller hears of it. */
export function takeRestoring(): boolean {
  const was = deviceNow() < until;
  until = 0;
  return was;
}
