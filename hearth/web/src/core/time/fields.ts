// The values of date fields and date filters, which are in ISO format and local time, and the text that shows them.
import { clockTime, formatter, longDate, numericDate } from "./time.ts";

export type FieldType = "date" | "time" | "datetime-local";

/** Return a time as a field for date and time holds it: local, and without a zone. */
export function fieldTime(time: string | number | null | undefined): string {
  if (!time) return "";
  const at = new Date(time);
  return new Date(at.getTime() - at.getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}

/** Return the moment of a field's value. A day counts as its noon, which exists in every time zone. */
export function fieldMs(type: FieldType, value: string): number {
  return Date.parse({ date: `${value}T12:00`, time: `2001-01-01T${value}`, "datetime-local": value }[type]);
}

/** Return a time as the reader would type it. */
export function fieldText(type: FieldType, ms: number): string {
  const date = numericDate(ms, { year: "numeric", month: "2-digit", day: "2-digit" });
  return { date, time: clockTime(ms), "datetime-local": `${date} ${clockTime(ms)}` }[type];
}

/** Return a result of `parsePeriod` in words: "27 November 2026", "November 2026", "2026" or "23–29 Nov 2026". */
export function periodText(period: string): string {
  const [first = "", last] = period.split("..");
  const start = fieldMs("date", first);
  if (!last) return longDate(start);
  const end = fieldMs("date", last);
  if (first.endsWith("-01-01") && last === `${first.slice(0, 4)}-12-31`) return formatter({ year: "numeric" }).format(start);
  const isMonth = last.startsWith(first.slice(0, 8)) && first.endsWith("-01") && new Date(end + 86_400_000).getDate() === 1;
  if (isMonth) return formatter({ year: "numeric", month: "long" }).format(start);
  return formatter({ year: "numeric", month: "short", day: "numeric" }).formatRange(start, end);
}
