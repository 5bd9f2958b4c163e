// The calendar and clock of another time zone.

const PARTS = {
  year: "numeric",
  month: "numeric",
  day: "numeric",
  hour: "numeric",
  minute: "numeric",
  hourCycle: "h23",
} as const;

/** Return a date whose UTC fields are a zone's day and time, to the minute. Unknown zones count as UTC. */
export function wallClock(timeZone: string, ms: number): Date {
  let format: Intl.DateTimeFormat;
  try {
    format = new Intl.DateTimeFormat("en", { ...PARTS, timeZone });
  } catch {
    format = new Intl.DateTimeFormat("en", { ...PARTS, timeZone: "UTC" });
  }
  const parts = format.formatToParts(ms);
  const part = (type: string) => Number(parts.find((one) => one.type === type)?.value);
  return new Date(Date.UTC(part("year"), part("month") - 1, part("day"), part("hour"), part("minute")));
}
