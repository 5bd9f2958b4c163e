// Reads typed dates and times: in the interface's language, the region's, or English, and in the reader's date order.
import { fold } from "../text/words.ts";
import { fieldTime, type FieldType } from "./fields.ts";
import { dateOrder, region, wordLocale } from "./time.ts";
import { readDuration } from "./typedDuration.ts";

/** Where a date without a year lies, or a weekday. */
type Direction = "past" | "future";
type Days = [first: Date, last: Date];

const MIN_YEAR = 1970;
const MAX_YEAR = 2199;
const MIN_NAME_LENGTH = 3;
const LOCALES = [...new Set([wordLocale, region, "en"])];

/** Words between the parts of a date or before a time, as in "3 de mayo a las 16:00". */
const CONNECTOR = /^(the|of|on|at|am|um|den|de|del|el|le|a|as|la|las|в|во|o|の)$/;
/** Endings of numbers, as in "3rd" and "2027 г.". */
const SUFFIX = /^(st|nd|rd|th|er|o|г|года|году|r|roku)$/;

/** Return a folded text, with single spaces in place of commas and the punctuation after words. */
const normalize = (text: string): string =>
  fold(text)
    .replace(/[\s,،、'_]+|(?<=\p{L})[.-]/gu, " ")
    .replace(/ +/g, " ")
    .trim();

const range = (length: number): number[] => Array.from({ length }, (_, index) => index);
const addDays = (date: Date, days: number): Date => new Date(date.getFullYear(), date.getMonth(), date.getDate() + days, 12);
const isoDay = (date: Date): string => fieldTime(date.getTime()).slice(0, 10);
const single = (date: Date | null): Days | null => date && [date, date];

/** Return whole months. `month` counts from 0. */
const months = (year: number, month: number, count = 1): Days => [
  new Date(year, month, 1, 12),
  new Date(year, month + count, 0, 12),
];

function existingDay(year: number, month: number, day: number): Date | null {
  const date = new Date(year, month - 1, day, 12);
  return date.getMonth() === month - 1 && date.getDate() === day ? date : null;
}

/** Return the names of a field's values in all accepted languages, by index. */
function namesOf(field: "month" | "weekday" | "dayPeriod", dates: Date[], styles: Intl.DateTimeFormatOptions[]): string[][] {
  const formats = LOCALES.flatMap((tag) =>
    styles.map((style) => new Intl.DateTimeFormat(tag, { ...style, calendar: "gregory" })),
  );
  return dates.map((date) =>
    formats.flatMap((format) => format.formatToParts(date).flatMap((part) => (part.type === field ? normalize(part.value) : []))),
  );
}

// Slavic months have another form after a day.
const MONTHS = namesOf(
  "month",
  range(12).map((month) => new Date(2023, month, 15)),
  [{ month: "long" }, { month: "short" }, { month: "long", day: "numeric" }],
);
const WEEKDAYS = namesOf(
  "weekday",
  range(7).map((day) => new Date(2023, 0, 1 + day)),
  [{ weekday: "long" }, { weekday: "short" }],
);
const DAY_HALVES = namesOf(
  "dayPeriod",
  [new Date(2023, 0, 1, 9), new Date(2023, 0, 1, 15)],
  [{ hour: "numeric", hourCycle: "h12" }],
);
const RELATIVE = LOCALES.map((tag) => ({
  named: new Intl.RelativeTimeFormat(tag, { numeric: "auto" }),
  counted: new Intl.RelativeTimeFormat(tag),
  fields: new Intl.DisplayNames(tag, { type: "dateTimeField" }),
}));

/** Return the index of the only name that a word is or abbreviates, or -1. */
function indexOf(names: string[][], word: string): number {
  const exact = names.findIndex((forms) => forms.includes(word));
  if (exact >= 0 || word.length < MIN_NAME_LENGTH) return exact;
  const begun = range(names.length).filter((index) => names[index]?.some((name) => name.startsWith(word)));
  return begun.length === 1 ? (begun[0] ?? -1) : -1;
}

/** Return the signed number of units in a text such as "3 days ago" or "in an hour". */
function countOf(text: string, unit: Intl.RelativeTimeFormatUnit): number | undefined {
  const counted = text.replace(/\b(an?|one)\b(?= [a-z]+( ago)?$)/, "1").replaceAll(" ", "");
  const count = Number(/\d{1,3}/.exec(counted)?.[0] ?? 0);
  return [-count, count].find((offset) =>
    RELATIVE.some((words) => normalize(words.counted.format(offset, unit)).replaceAll(" ", "") === counted),
  );
}

/** Return the offset in a text such as "yesterday", "last month" or "week". */
function namedOffset(text: string, unit: "day" | "week" | "month" | "year"): number | undefined {
  const isUnit = RELATIVE.some(({ fields }) => normalize(fields.of(unit === "week" ? "weekOfYear" : unit) ?? "") === text);
  if (isUnit) return 0;
  // People drop articles and prepositions: "semana pasada", "прошлом месяце".
  const bare = (phrase: string): string => phrase.replace(/^(la|le|l|el|в|на|w) /, "");
  return [-2, -1, 0, 1, 2].find((offset) =>
    RELATIVE.some(({ named }) => !/\d/.test(text) && bare(normalize(named.format(offset, unit))) === bare(text)),
  );
}

function firstWeekday(): number {
  const locale: Intl.Locale & { getWeekInfo?: () => { firstDay: number } } = new Intl.Locale(region);
  return locale.getWeekInfo?.().firstDay ?? 1;
}

function relativeDays(text: string, today: Date, direction: Direction): Days | null {
  const [year, month] = [today.getFullYear(), today.getMonth()];
  const days = namedOffset(text, "day") ?? countOf(text, "day") ?? (countOf(text, "week") ?? NaN) * 7;
  if (!Number.isNaN(days)) return single(addDays(today, days));
  const monthCount = countOf(text, "month") ?? (countOf(text, "year") ?? NaN) * 12;
  if (!Number.isNaN(monthCount)) {
    // A month before 31 March is the last day of February.
    const [first, last] = months(year, month + monthCount);
    return single(addDays(first, Math.min(today.getDate(), last.getDate()) - 1));
  }
  const [weeks, monthOffset, years] = (["week", "month", "year"] as const).map((unit) => namedOffset(text, unit));
  if (weeks !== undefined) {
    const first = addDays(today, weeks * 7 - ((today.getDay() - firstWeekday() + 7) % 7));
    return [first, addDays(first, 6)];
  }
  if (monthOffset !== undefined) return months(year, month + monthOffset);
  if (years !== undefined) return months(year + years, 0, 12);
  const [, step, name = ""] = /^(?:(last|next) )?(.*)$/.exec(text) ?? [];
  const weekday = indexOf(MONTHS, name) < 0 ? indexOf(WEEKDAYS, name) : -1;
  if (weekday < 0) return null;
  const sign = (step ? step === "next" : direction === "future") ? 1 : -1;
  const distance = (sign * (weekday - today.getDay()) + 7) % 7;
  return single(addDays(today, sign * (distance || (step ? 7 : 0))));
}

/** Return the nearest days in a direction for a date without a year. Leap days can be eight years apart. */
function nearest(inYear: (year: number) => Days | null, today: Date, direction: Direction): Days | null {
  const candidates = range(9).map((years) => inYear(today.getFullYear() + (direction === "past" ? -years : years)));
  return candidates.find((days) => days && (direction === "past" ? days[0] <= today : days[1] >= today)) ?? null;
}

/** Return the ways to read numbers, such as "dmy", best first. With `named`, a word has given the month. */
function readings(numbers: string[], named: boolean): string[] {
  const shape = numbers.map((number) => ({ 1: "n", 2: "n", 4: "y" })[number.length] ?? "?").join("");
  const order = dateOrder();
  if (named) return { "": [""], n: ["d"], y: ["y"], ny: ["dy"], yn: ["yd"], nn: ["dy"] }[shape] ?? [];
  const pairs = order === "dmy" ? ["dm", "md"] : ["md", "dm"];
  const yearLast = pairs.map((pair) => `${pair}y`);
  // With the year last, a reader who puts it first has no habit that would settle "3/2/2027".
  const unsettled = order === "ymd" && numbers[0] !== numbers[1] && numbers.slice(0, 2).every((number) => Number(number) <= 12);
  return (
    {
      y: ["y"],
      yn: ["ym"],
      ny: ["my"],
      nn: pairs,
      ynn: ["ymd"],
      nny: unsettled ? [] : yearLast,
      nnn: order === "ymd" ? [order] : yearLast,
    }[shape] ?? []
  );
}

function calendarDays(text: string, today: Date, direction: Direction): Days | null {
  const spaced = text.replace(/^(\d{4})(\d\d)(\d\d)$/, "$1 $2 $3");
  if (/[^\p{L}\p{M}\d ./()-]/u.test(spaced)) return null;
  const tokens: string[] = spaced.match(/\d+|[\p{L}\p{M}]+/gu) ?? [];
  const numbers: string[] = [];
  let marks = "";
  let [month, weekday] = [-1, -1];
  for (const [index, token] of tokens.entries()) {
    const followsNumber = /\d/.test(tokens[index - 1] ?? "");
    const mark = followsNumber ? "年月日년월일".indexOf(token.charAt(0)) : -1;
    const word = mark < 0 ? token : token.slice(1);
    marks += "ymdymd".charAt(mark);
    if (/\d/.test(word)) numbers.push(word);
    else if (!word || (followsNumber && SUFFIX.test(word)) || (CONNECTOR.test(word) && index < tokens.length - 1)) continue;
    else if (month < 0 && indexOf(MONTHS, word) >= 0) month = indexOf(MONTHS, word);
    else if (word !== "feira" && (weekday = indexOf(WEEKDAYS, word)) < 0) return null;
  }
  if (marks && marks.length !== numbers.length) return null;
  for (const reading of marks ? [marks] : readings(numbers, month >= 0)) {
    const [y, m = month < 0 ? undefined : month + 1, d] = ["y", "m", "d"].map((field) =>
      reading.includes(field) ? Number(numbers[reading.indexOf(field)]) : undefined,
    );
    const inYear = (year: number): Days | null => {
      if (m === undefined) return d === undefined ? months(year, 0, 12) : null;
      if (d === undefined) return existingDay(year, m, 1) && months(year, m - 1);
      return single(existingDay(year, m, d));
    };
    const days =
      y === undefined ? nearest(inYear, today, direction) : inYear(numbers[reading.indexOf("y")]?.length === 2 ? 2000 + y : y);
    if (days) return weekday < 0 || (d !== undefined && days[0].getDay() === weekday) ? days : null;
  }
  return null;
}

function daysIn(text: string, nowMs: number, direction: Direction): Days | null {
  const today = addDays(new Date(nowMs), 0);
  const days = text ? (relativeDays(text, today, direction) ?? calendarDays(text, today, direction)) : null;
  return days?.every((date) => date.getFullYear() >= MIN_YEAR && date.getFullYear() <= MAX_YEAR) ? days : null;
}

/** Return a typed day as "2026-11-27", a longer period as "2026-11-01..2026-11-30", or null if the text is neither. */
export function parsePeriod(text: string, nowMs: number, direction: Direction): string | null {
  const ends = text.split("..").map((end) => daysIn(normalize(end), nowMs, direction));
  const [first, last] = [ends[0]?.[0], ends.at(-1)?.[1]];
  if (ends.length > 2 || !first || !last || first > last) return null;
  return [...new Set([isoDay(first), isoDay(last)])].join("..");
}

/** Return a normalized time as "16:05". Next to a date, a bare number could be a part of the date, so it needs `alone`. */
function clockIn(text: string, alone: boolean): string | null {
  const compact = text
    .replace(/(?<!\d) | (?!\d)/g, "")
    .replace(/^noon$/, "12:00")
    .replace(/^midnight$/, "0:00")
    .replace("時半", ":30");
  if (!alone && /^\d+$/.test(compact)) return null;
  const found = /^(\D*)(\d{1,2}?)(?:[:.h時时點点]?(\d\d)(?::00)?|時(\d)(?=分))?(?:h|uhr|時|时|點|点|分)?(\D*)$/.exec(compact);
  if (!found) return null;
  const [, before = "", hours, twoDigits, oneDigit, after = ""] = found;
  const marker = before + after;
  const half = DAY_HALVES.findIndex(
    (names, index) => marker === "ap".charAt(index) || names.some((name) => name.replaceAll(" ", "") === marker),
  );
  const [hour, minute] = [Number(hours), Number(twoDigits ?? oneDigit ?? 0)];
  if (minute > 59 || (marker ? half < 0 || hour > 12 : hour > 23)) return null;
  return [marker ? (hour % 12) + 12 * half : hour, minute].map((number) => String(number).padStart(2, "0")).join(":");
}

function dayIn(text: string, nowMs: number): string | null {
  const days = daysIn(text, nowMs, "future");
  return days && isoDay(days[0]) === isoDay(days[1]) ? isoDay(days[0]) : null;
}

function momentIn(text: string, nowMs: number): string | null {
  const minutes = countOf(text, "minute") ?? (countOf(text, "hour") ?? NaN) * 60;
  if (!Number.isNaN(minutes)) return fieldTime(nowMs + minutes * 60_000);
  if (daysIn(text, nowMs, "future")) return null;
  const words = text.replace(/(?<=\d)t(?=\d)|の|(?<=[日)])(?=[\d午])/g, " ").split(" ");
  const join = (part: string[]): string => {
    // "am" is a German connector, but also ends an English time.
    const kept = part.map((word) => !CONNECTOR.test(word) || word === "am");
    return part.slice(kept.indexOf(true), kept.lastIndexOf(true) + 1).join(" ");
  };
  const clock = clockIn(join(words), false);
  if (clock) {
    const today = `${isoDay(new Date(nowMs))}T${clock}`;
    return Date.parse(today) > nowMs ? today : `${isoDay(addDays(new Date(nowMs), 1))}T${clock}`;
  }
  for (const cut of range(words.length).slice(1)) {
    const [left, right] = [join(words.slice(0, cut)), join(words.slice(cut))];
    for (const [date, time] of [
      [left, right],
      [right, left],
    ] as const) {
      const at = clockIn(time, false);
      const day = at && dayIn(date, nowMs);
      if (day) return `${day}T${at}`;
    }
  }
  return null;
}

/** Return a typed text as the value of a field, or null if it isn't one. Incomplete dates lie in the future. */
export function parseField(type: FieldType, typed: string, nowMs: number): string | null {
  const text = normalize(typed);
  if (type === "time") return clockIn(text, true);
  // Without "in", "2h" is a time of day. Whole days are calendar days, which still need a time.
  const delay = type !== "date" && /^\s*in\s/i.test(typed) ? readDuration(typed.trim().slice(2).trim()) : undefined;
  if (delay && !delay.rest && delay.seconds % 86_400) return fieldTime(nowMs + delay.seconds * 1000);
  return type === "date" ? dayIn(text, nowMs) : momentIn(text, nowMs);
}
