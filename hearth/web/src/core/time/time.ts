// Times in the reader's language and time zone.
import { language, locale } from "../../i18n/index.ts";
import { markup } from "../../i18n/markup.ts";
import { time as text } from "../../i18n/time.ts";

/** Return a formatter that is created at its first use, because most pages need few of them. */
function dateFormat(options: Intl.DateTimeFormatOptions): { format: (ms: number) => string } {
  let formatter: Intl.DateTimeFormat | undefined;
  return { format: (ms) => (formatter ??= new Intl.DateTimeFormat(locale, options)).format(ms) };
}

const clock = dateFormat({ timeStyle: "short" });
const short = dateFormat({ dateStyle: "short", timeStyle: "short" });
const long = dateFormat({ dateStyle: "full", timeStyle: "short" });
const date = dateFormat({ dateStyle: "long" });

/** Return midnight of the day that a time is in, in the reader's time zone. */
export function dayOf(ms: number): number {
  return new Date(ms).setHours(0, 0, 0, 0);
}

/** "14:02". */
export function clockTime(ms: number): string {
  return clock.format(ms);
}

/** "Today at 14:02", "Tomorrow at 14:02", "Yesterday at 14:02", "26/11/2026, 14:02". */
export function stamp(ms: number, nowMs: number, words: Pick<typeof text, "today" | "tomorrow" | "yesterday"> = text): string {
  const days = Math.round((dayOf(nowMs) - dayOf(ms)) / 86_400_000);
  if (days === 0) return words.today({ time: clock.format(ms) });
  if (days === -1) return words.tomorrow({ time: clock.format(ms) });
  if (days === 1) return words.yesterday({ time: clock.format(ms) });
  return short.format(ms);
}

/** "today at 14:02": the same within a sentence. */
export const stampWithin = (ms: number, nowMs: number): string => stamp(ms, nowMs, text.within);

/** "Friday, 27 November 2026 at 14:02". */
export function full(ms: number): string {
  return long.format(ms);
}

/** "27 November 2026". */
export function longDate(ms: number): string {
  return date.format(ms);
}

// Many languages inflect a weekday after "since", and Intl has only its basic form.
const recentDay = dateFormat(/^(en|de|fr|pt)/.test(language) ? { weekday: "long" } : { day: "numeric", month: "long" });

/** "14:02" for today, "Tuesday" for the last days, "27 November 2026" for earlier ones. */
export function sinceWhen(ms: number, nowMs: number): string {
  const days = Math.round((dayOf(nowMs) - dayOf(ms)) / 86_400_000);
  if (days === 0) return clock.format(ms);
  return days < 7 ? recentDay.format(ms) : date.format(ms);
}

const UNITS: [Intl.RelativeTimeFormatUnit, number][] = [
  ["year", 31_536_000],
  ["month", 2_592_000],
  ["day", 86_400],
  ["hour", 3600],
  ["minute", 60],
  ["second", 1],
];
const relative = new Intl.RelativeTimeFormat(locale, { numeric: "auto" });
/** "In 1 day", because 30 hours from now need not be tomorrow. */
const counted = new Intl.RelativeTimeFormat(locale);

/** "3 minutes ago", "in 2 days". */
export function ago(ms: number, nowMs: number): string {
  const seconds = Math.round((ms - nowMs) / 1000);
  for (const [index, [unit, size]] of UNITS.entries()) {
    // Rounding can fill a unit: 59.6 minutes are an hour, and 12 months a year.
    const smaller = UNITS[index + 1]?.[1] ?? 1;
    if (Math.round(Math.abs(seconds) / smaller) >= Math.floor(size / smaller)) return counted.format(Math.sign(seconds) * Math.round(Math.abs(seconds) / size), unit);
  }
  return relative.format(0, "second");
}

/** A `<t:seconds:style>` of a message. */
export function styled(seconds: number, style: string, nowMs: number): string {
  const ms = seconds * 1000;
  if (Number.isNaN(new Date(ms).getTime())) return markup.invalidDate;
  if (style === "R") return ago(ms, nowMs);
  const styles: Record<string, Intl.DateTimeFormatOptions> = {
    t: { timeStyle: "short" },
    T: { timeStyle: "medium" },
    d: { dateStyle: "short" },
    D: { dateStyle: "long" },
    f: { dateStyle: "long", timeStyle: "short" },
    s: { dateStyle: "short", timeStyle: "short" },
    S: { dateStyle: "short", timeStyle: "medium" },
    F: { dateStyle: "full", timeStyle: "short" },
  };
  return new Intl.DateTimeFormat(locale, styles[style] ?? styles.f).format(ms);
}
