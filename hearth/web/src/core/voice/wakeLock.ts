// Keeps the screen on during calls and recordings.

/** Keep the screen on until the returned function is called, if the browser allows it. */
export function holdWakeLock(): () => void {
  let lock: Promise<WakeLockSentinel | undefined> = Promise.resolve(undefined);
  const acquire = () => {
    lock = lock.then((held) => (held && !held.released ? held : navigator.wakeLock?.request("screen"))).catch(() => undefined);
  };
  // Hiding the page drops the lock, and Safari grants it only after a tap.
  const events = ["visibilitychange", "pointerup"];
  for (const name of events) document.addEventListener(name, acquire);
  acquire();
  return () => {
    for (const name of events) document.removeEventListener(name, acquire);
    void lock.then((held) => held?.release());
  };
}
