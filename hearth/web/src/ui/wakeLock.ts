// Keeps the screen on.
import { onCleanup } from "solid-js";

/** Keep the screen on while the calling component exists, if the browser allows it. */
export function keepScreenOn(): void {
  let lock: Promise<WakeLockSentinel | undefined> = Promise.resolve(undefined);
  const acquire = () => {
    lock = lock.then((held) => (held && !held.released ? held : navigator.wakeLock?.request("screen"))).catch(() => undefined);
  };
  // Hiding the page drops the lock, and Safari grants it only after a tap.
  const events = ["visibilitychange", "pointerup"];
  for (const name of events) document.addEventListener(name, acquire);
  acquire();
  onCleanup(() => {
    for (const name of events) document.removeEventListener(name, acquire);
    void lock.then((held) => held?.release());
  });
}
