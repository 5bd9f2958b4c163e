// The times that a reminder offers, in the reader's time zone.

export type Later = "hour" | "evening" | "tomorrow" | "monday";

const HOUR_MS = 3_600_000;
const [MORNING, EVENING, MONDAY] = [9, 18, 1];

function dayAt(nowMs: number, days: number, hour: number): number {
  const day = new Date(nowMs);
  day.setDate(day.getDate() + days);
  return day.setHours(hour, 0, 0, 0);
}

/** Return the times that are still to come and differ from each other. */
export function laterTimes(nowMs: number): Partial<Record<Later, number>> {
  const times: Partial<Record<Later, number>> = { hour: nowMs + HOUR_MS };
  const evening = dayAt(nowMs, 0, EVENING);
  if (evening - nowMs > HOUR_MS) times.evening = evening;
  times.tomorrow = dayAt(nowMs, 1, MORNING);
  const days = ((MONDAY - new Date(nowMs).getDay() + 6) % 7) + 1;
  if (days > 1) times.monday = dayAt(nowMs, days, MORNING);
  return times;
}
