// The companion doesn't consume keys, so one press can reach a focused page twice: as a shortcut and as a signal.
const WINDOW_MS = 1500;

const last = new Map<string, { source: string; at: number }>();

/** Return whether a toggle counts. It doesn't if the other source has just made it. */
export function claimToggle(flag: "mute" | "deafen", source: "shortcut" | "remote"): boolean {
  const before = last.get(flag);
  const at = performance.now();
  if (before && before.source !== source && at - before.at < WINDOW_MS) return false;
  last.set(flag, { source, at });
  return true;
}
