// Keeps the screen on.
import { type Accessor, createSignal, onCleanup } from "solid-js";
import { isIosBefore } from "../core/shell/ios.ts";
import { holdWakeLock } from "../core/voice/wakeLock.ts";
import { isAppleApp } from "./install.ts";

/** Keep the screen on while the calling component exists. The result says whether the screen may sleep anyway. */
export function keepScreenOn(): Accessor<boolean> {
  const [isRefused, setRefused] = createSignal(false);
  onCleanup(holdWakeLock((isHeld) => setRefused(!isHeld)));
  // Such an app gets a lock that has no effect (WebKit bug 254545).
  const isIneffective = isAppleApp() && isIosBefore(navigator.userAgent, { major: 18, minor: 4 });
  return () => isIneffective || isRefused();
}
