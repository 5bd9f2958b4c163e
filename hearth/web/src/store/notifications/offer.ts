// When this device may be offered notifications.
import { serverNow } from "../../core/time/serverClock.ts";
import { read, remembered } from "../shell/kept.ts";

/** The pauses after the first times that the user says "Not now". */
const SNOOZE_DAYS = [3, 7, 30];
const MAX_SNOOZE_DAYS = 90;
const DAY_MS = 86_400_000;

const [snooze, setSnooze] = remembered("alerts.offer", { count: 0, until: 0 });

/** A granted permission can be left from an earlier login, so only the user's own choice ends the offers. */
export function isOfferDue(permission: NotificationPermission): boolean {
  const isUndecided = permission === "default" || (permission === "granted" && read<boolean | null>("alerts.on", null) === null);
  return isUndecided && serverNow() >= snooze().until;
}

export function snoozeOffer(): void {
  const { count } = snooze();
  setSnooze({ count: count + 1, until: serverNow() + (SNOOZE_DAYS[count] ?? MAX_SNOOZE_DAYS) * DAY_MS });
}
