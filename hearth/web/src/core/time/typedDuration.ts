// Reads a typed length of time, such as "1.5h", "1 hour and 30 minutes" or "half an hour".
import { region, wordLocale } from "./time.ts";

export interface TypedDuration {
  seconds: number;
  /** The text that follows. */
  rest: string;
}

const DAY_S = 86_400;
const UNITS: [unit: string, seconds: number, abbreviations: string][] = [
  ["second", 1, "s sec secs"],
  ["minute", 60, "m mn min mins"],
  ["hour", 3600, "h hr hrs"],
  ["day", DAY_S, "d"],
  ["week", 7 * DAY_S, "w wk wks"],
  ["month", 30 * DAY_S, "mo mos"],
  ["year", 365 * DAY_S, "y yr yrs"],
];
const NUMBER_WORDS = "one two three four five six seven eight nine ten eleven twelve".split(" ");
/** Between them, these numbers have every plural form. */
const PLURAL_SAMPLES = [1, 1.5, 2, 5];
const MIN_MISSPELLED_LENGTH = 3;

// "1,000" could be one or a thousand, and "a second" is usually an offense.
const AMOUNT = new RegExp(
  String.raw`^(?:(\d{1,7}(?:[.,]\d{1,2})?|\.\d{1,2})[ -]?|(half an?|an?(?! second)|${NUMBER_WORDS.join("|")}) )`,
  "i",
);
const UNIT = /^(\p{L}+)\.?/u;
const AND_A_HALF = /^ and a half\b/i;
/** The half in "2 and a half hours". */
const LEADING_HALF = /^and a half /i;
/** The minutes in "1h30". */
const TRAILING_MINUTES = /^[0-5]\d(?=\s|$)/;
const SEPARATOR = /^,? ?(?:and )?/i;

/** Return a unit's names in the interface's language, the region's, and English. */
function namesOf(unit: string): string[] {
  const formats = [wordLocale, region, "en"].flatMap((tag) =>
    (["long", "short"] as const).map((unitDisplay) => new Intl.NumberFormat(tag, { style: "unit", unit, unitDisplay })),
  );
  const parts = formats.flatMap((format) => PLURAL_SAMPLES.flatMap((count) => format.formatToParts(count)));
  return parts.filter((part) => part.type === "unit").map((part) => part.value.toLowerCase().replace(/\.$/, ""));
}

let cachedUnits: Map<string, number> | undefined;

/** Return the seconds for each name of a unit. The abbreviations come last, so they mean the same in every language. */
function unitSeconds(): Map<string, number> {
  cachedUnits ??= new Map([
    ...UNITS.flatMap(([unit, seconds]) => namesOf(unit).map((name) => [name, seconds] as const)),
    ...UNITS.flatMap(([, seconds, names]) => names.split(" ").map((name) => [name, seconds] as const)),
  ]);
  return cachedUnits;
}

function valueOfWords(words: string): number {
  if (words.startsWith("half")) return 0.5;
  return Math.max(1, NUMBER_WORDS.indexOf(words) + 1);
}

/** Read one amount with its unit. */
function readPart(text: string): TypedDuration | undefined {
  const [amount, digits, words = ""] = AMOUNT.exec(text) ?? [];
  if (!amount) return undefined;
  const [leadingHalf = ""] = LEADING_HALF.exec(text.slice(amount.length)) ?? [];
  const afterAmount = text.slice(amount.length + leadingHalf.length);
  const [unit = "", name = ""] = UNIT.exec(afterAmount) ?? [];
  const size = unitSeconds().get(name.toLowerCase());
  if (!size) return undefined;
  const count = digits ? Number(digits.replace(",", ".")) : valueOfWords(words.toLowerCase());
  const rest = afterAmount.slice(unit.length);
  const [half = ""] = AND_A_HALF.exec(rest) ?? [];
  if (half || leadingHalf) return { seconds: (count + 0.5) * size, rest: rest.slice(half.length) };
  const [minutes = ""] = (size === 3600 && TRAILING_MINUTES.exec(rest)) || [];
  const hasOwnUnit = readPart(rest) !== undefined;
  if (minutes && !hasOwnUnit) return { seconds: count * size + Number(minutes) * 60, rest: rest.slice(minutes.length) };
  return { seconds: count * size, rest };
}

/** Return the duration that a text starts with, or undefined if it doesn't start with a whole one. */
export function readDuration(text: string): TypedDuration | undefined {
  let part = readPart(text);
  if (!part) return undefined;
  let seconds = 0;
  let rest = "";
  while (part) {
    seconds += part.seconds;
    rest = part.rest;
    part = readPart(rest.replace(SEPARATOR, ""));
  }
  const [ending] = /^[,:;]?(?:\s+|$)/.exec(rest) ?? [];
  return ending === undefined ? undefined : { seconds: Math.round(seconds), rest: rest.slice(ending.length) };
}

/** Return whether a word is one slip away from a unit: a letter too many, too few, wrong or swapped. */
export function resemblesUnit(word: string): boolean {
  const variantsOf = (text: string) => [text, ...Array.from(text, (_, at) => text.slice(0, at) + text.slice(at + 1))];
  const variants = new Set(variantsOf(word.toLowerCase()));
  const names = [...unitSeconds().keys()].filter((name) => name.length > MIN_MISSPELLED_LENGTH);
  return word.length >= MIN_MISSPELLED_LENGTH && names.flatMap(variantsOf).some((name) => variants.has(name));
}
