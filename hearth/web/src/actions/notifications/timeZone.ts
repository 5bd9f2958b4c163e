// Keeps the account's time zone, which pushes, emails and quiet hours use, at that of the device in use.
import { timeZone } from "../../core/time/time.ts";
import { hasPreferences, preferences } from "../../store/notifications/alerts.ts";
import { keep, read } from "../../store/shell/kept.ts";
import { session } from "../../store/users/session.ts";
import { changePreferences } from "./push.ts";

/** Browsers that resist fingerprinting report these wherever they are. */
const DISGUISES = new Set(["UTC", "Atlantic/Reykjavik", "Etc/Unknown"]);
/** The storage key of the zone in which this device last was. */
const LAST_ZONE = "timeZone";
const CHECK_INTERVAL_MS = 60_000;

/** Report the device's zone. A computer that was left on at home has neither input nor a new zone, so it stays silent. */
export async function reportTimeZone(hasInput = false): Promise<void> {
  const here = timeZone();
  const isLoaded = session.phase === "in" && hasPreferences();
  if (!isLoaded || !preferences.automatic_time_zone || DISGUISES.has(here)) return;
  if (!hasInput && read(LAST_ZONE, "") === here) return;
  try {
    if (preferences.time_zone !== here) await changePreferences({ time_zone: here, automatic_time_zone: true });
    keep(LAST_ZONE, here);
  } catch {
    // The next check tries again.
  }
}

/** Check the zone whenever the user returns, and once a minute while they use the page. */
export function followTimeZone(): void {
  let checkedMs = -Infinity;
  const onInput = (event: Event) => {
    if (event.timeStamp - checkedMs < CHECK_INTERVAL_MS) return;
    checkedMs = event.timeStamp;
    void reportTimeZone(true);
  };
  addEventListener("pointerup", onInput, { passive: true });
  addEventListener("keyup", onInput, { passive: true });
  document.addEventListener("visibilitychange", () => void reportTimeZone());
}
