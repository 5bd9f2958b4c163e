// The times for which a channel or community can be muted.

export const MUTES = ["quarter", "hour", "evening", "morning", "always"] as const;
export type Mute = (typeof MUTES)[number];

const MINUTE_MS = 60_000;
const MORNING_H = 8;
/** Before this hour, "tomorrow morning" is the morning of the same day. */
const NIGHT_ENDS_H = 5;

/** Return the end of a mute that begins now, or null if it has none. */
export function endOf(mute: Mute, nowMs: number): number | null {
  if (mute === "always") return null;
  if (mute === "morning") {
    const end = new Date(nowMs);
    if (end.getHours() >= NIGHT_ENDS_H) end.setDate(end.getDate() + 1);
    return end.setHours(MORNING_H, 0, 0, 0);
  }
  return nowMs + { quarter: 15, hour: 60, evening: 8 * 60 }[mute] * MINUTE_MS;
}
