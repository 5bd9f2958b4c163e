// Formats every date and time: words in the interface's language, and the clock and date order of the reader's region or choice.
import { language, locale, translationFailed } from "../../i18n/index.ts";
import { markup } from "../../i18n/markup.ts";
import { time as text } from "../../i18n/time.ts";
import { deviceNow } from "./serverClock.ts";

export type DateOrder = "dmy" | "mdy" | "ymd";

/** The reader's choices. A missing one follows the region. */
export interface Formats {
  clock?: "h12" | "h23";
  order?: DateOrder;
}

type Options = Intl.DateTimeFormatOptions;

/** Some browsers report tags that Intl rejects, such as "en-US@posix". */
const valid = (tag = ""): string => /^[a-z]{2,3}(-[A-Z\d]\w+)*/.exec(tag)?.[0] ?? language;

/** The locale that decides the default formats. */
export const region = valid(navigator.languages[0]);
/** The locale of the words in dates. */
export const wordLocale = translationFailed ? "en" : valid(locale);

let chosen = (): Formats => ({});

/** Read the choices from a signal, so that visible times change with them. */
export function followFormats(formats: () => Formats): void {
  chosen = formats;
}

/** Return the name of the device's time zone. */
export const timeZone = (): string => new Intl.DateTimeFormat().resolvedOptions().timeZone;

const cache = new Map<string, Intl.DateTimeFormat>();

function cached(tag: string, options?: Options): Intl.DateTimeFormat {
  // A formatter keeps the zone in which it was created, but an installed app stays open through a flight.
  const key = tag + new Date(deviceNow()).getTimezoneOffset() + JSON.stringify(options);
  return cache.get(key) ?? cache.set(key, new Intl.DateTimeFormat(tag, options)).get(key)!;
}

const orders: Record<string, string> = {};

const orderIn = (tag: string): string =>
  (orders[tag] ??= cached(tag).formatToParts().map((part) => part.type[0]).join("").replace(/[^dmy]/g, ""));

/** Return the order of day, month and year. */
export const dateOrder = (): string => chosen().order ?? orderIn(region);

/** Return a locale with the reader's date order, if possible in the interface's language. */
const orderLocale = (): string => [wordLocale, "en-GB", "en-US", "en-SE"].find((tag) => orderIn(tag) === dateOrder()) ?? wordLocale;

let regionClock: Formats["clock"];

/** Return a formatter for dates with words, and for times. */
export function formatter(options: Options): Intl.DateTimeFormat {
  const clock = chosen().clock ?? (regionClock ??= cached(region, { hour: "numeric" }).resolvedOptions().hour12 ? "h12" : "h23");
  // Only English has a variant for each order. Japanese counts 12 hours from 0.
  return cached(`${/^en/.test(wordLocale) ? orderLocale() : wordLocale}-u-hc-${clock === "h12" && language === "ja" ? "h11" : clock}`, options);
}

/** Return a date in digits. */
export const numericDate = (ms: number, options: Options = { dateStyle: "short" }): string => cached(orderLocale(), options).format(ms);

const format = (ms: number, dateStyle?: Options["dateStyle"], timeStyle?: Options["timeStyle"]): string =>
  dateStyle === "short" ? numericDate(ms) + (timeStyle ? `, ${format(ms, undefined, timeStyle)}` : "") : formatter({ dateStyle, timeStyle }).format(ms);

/** Return midnight of the day that a time is in, in the reader's time zone. */
export function dayOf(ms: number): number {
  return new Date(ms).setHours(0, 0, 0, 0);
}

/** "14:02". */
export function clockTime(ms: number): string {
  return format(ms, undefined, "short");
}

/** "Today at 14:02", "Tomorrow at 14:02", "Yesterday at 14:02", "26/11/2026, 14:02". */
export function stamp(ms: number, nowMs: number, words: Pick<typeof text, "today" | "tomorrow" | "yesterday"> = text): string {
  const days = Math.round((dayOf(nowMs) - dayOf(ms)) / 86_400_000);
  if (days === 0) return words.today({ time: clockTime(ms) });
  if (days === -1) return words.tomorrow({ time: clockTime(ms) });
  if (days === 1) return words.yesterday({ time: clockTime(ms) });
  return format(ms, "short", "short");
}

/** "today at 14:02": the same within a sentence. */
export const stampWithin = (ms: number, nowMs: number): string => stamp(ms, nowMs, text.within);

/** "Friday, 27 November 2026 at 14:02". */
export function full(ms: number): string {
  return format(ms, "full", "short");
}

const DAY_AND_TIME = { weekday: "short", day: "numeric", month: "short", hour: "numeric", minute: "2-digit" } as const;

/** "Sat 2 Jan, 19:00", or "Sat 2 Jan, 19:00–21:00" with an end. Other years than this one are named. */
export function dayAndTime(ms: number, nowMs: number, endMs?: number): string {
  const isThisYear = new Date(ms).getFullYear() === new Date(nowMs).getFullYear();
  const shown = formatter(isThisYear ? DAY_AND_TIME : { ...DAY_AND_TIME, year: "numeric" });
  return endMs ? shown.formatRange(ms, endMs) : shown.format(ms);
}

/** "27 November 2026". */
export function longDate(ms: number): string {
  return format(ms, "long");
}

// Many languages inflect a weekday after "since", and Intl has only its basic form.
const RECENT_DAY: Options = /^(en|de|fr|pt)/.test(wordLocale) ? { weekday: "long" } : { day: "numeric", month: "long" };

/** "14:02" for today, "Tuesday" for the last days, "27 November 2026" for earlier ones. */
export function sinceWhen(ms: number, nowMs: number): string {
  const days = Math.round((dayOf(nowMs) - dayOf(ms)) / 86_400_000);
  if (days === 0) return clockTime(ms);
  return days < 7 ? formatter(RECENT_DAY).format(ms) : longDate(ms);
}

const UNITS: [Intl.RelativeTimeFormatUnit, number][] = [
  ["year", 31_536_000],
  ["month", 2_592_000],
  ["day", 86_400],
  ["hour", 3600],
  ["minute", 60],
  ["second", 1],
];
/** "Yesterday", "3 days ago". */
export const relative = new Intl.RelativeTimeFormat(wordLocale, { numeric: "auto" });
/** "In 1 day", because 30 hours from now need not be tomorrow. */
const counted = new Intl.RelativeTimeFormat(wordLocale);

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
  const styles: Record<string, [Options["dateStyle"], Options["timeStyle"]?]> = {
    t: [undefined, "short"],
    T: [undefined, "medium"],
    d: ["short"],
    D: ["long"],
    s: ["short", "short"],
    S: ["short", "medium"],
    F: ["full", "short"],
  };
  return format(ms, ...(styles[style] ?? ["long", "short"]));
}
