// Keeps the screen on during calls and recordings.

/** Hiding the page drops the lock, and Safari grants it only after a tap. */
const RETRY_EVENTS = ["visibilitychange", "pointerup", "keydown"];

/** Keep the screen on until the returned function is called, if the browser allows it. `onChange` learns whether it does. */
export function holdWakeLock(onChange: (isHeld: boolean) => void = () => {}): () => void {
  let lock: Promise<WakeLockSentinel | undefined> = Promise.resolve(undefined);
  const renew = async (held: WakeLockSentinel | undefined) => {
    if (held && !held.released) return held;
    const granted = await navigator.wakeLock?.request("screen").catch(() => undefined);
    if (granted) granted.onrelease = () => onChange(false);
    onChange(granted !== undefined);
    return granted;
  };
  const acquire = () => {
    lock = lock.then(renew);
  };
  for (const name of RETRY_EVENTS) document.addEventListener(name, acquire, { capture: true });
  acquire();
  return () => {
    for (const name of RETRY_EVENTS) document.removeEventListener(name, acquire, { capture: true });
    void lock.then((held) => held?.release());
  };
}
