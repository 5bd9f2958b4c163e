// Keeps the screen on.
import { onCleanup } from "solid-js";
import { holdWakeLock } from "../core/voice/wakeLock.ts";

/** Keep the screen on while the calling component exists. */
export function keepScreenOn(): void {
  onCleanup(holdWakeLock());
}
