// Splits a typed search into words and filters, and finds what only looks like a filter.
import { search } from "../../i18n/search.ts";
import { fold, UNSPACED } from "../text/words.ts";
import { type Kind, KINDS } from "./search.ts";

export const DATE_KINDS = new Set<Kind>(["before", "during", "after"]);

/** A name and a colon that aren't a filter, or a filter with a minus sign. */
interface Unclear {
  name: string;
  meant?: Kind;
  negated?: boolean;
}

const nameKey = (name: string): string => fold(name).replace(/[_-]/g, "");

const NAMES = new Map<string, Kind>([
  ...KINDS.map((kind): [string, Kind] => [nameKey(search.names[kind]), kind]),
  ...KINDS.map((kind): [string, Kind] => [kind, kind]),
  ["on", "during"],
]);

/** Other apps' filters, and the nearest one here. Their meanings can differ: "since" includes its day. */
const LOOKALIKES: Partial<Record<Kind, RegExp>> = {
  from: /^(author|by|user|sender)$/,
  mentions: /^to$/,
  in: /^(channel|room|stream)$/,
  before: /^(until|older|olderthan)$/,
  during: /^(date|day|month|year)$/,
  after: /^(since|newer|newerthan)$/,
  pinned: /^(is|pin)$/,
  site: /^(url|link|domain)$/,
  filename: /^file$/,
  filetype: /^(ext|type)$/,
};

/** The most words in a date, as in "Wednesday, the 3rd of February 2027" or its Spanish form. */
const MAX_DATE_WORDS = 7;

const NAME = String.raw`\p{L}[\p{L}\p{M}_-]*`;
const QUOTED = `["“„«「][^"“”»」]*["“”»」]`;
const TOKEN = new RegExp(String.raw`[-!]?${NAME}[:：]${QUOTED}|${QUOTED}|[^\s"]+|"`, "gu");
/** Two colons or slashes are code or a URL. */
const FILTER = new RegExp(String.raw`^([-!]?)(${NAME})[:：](?![:/\\])(.*)$`, "u");
const BEGUN_FILTER = new RegExp(String.raw`(?<=^|\s)(${NAME})[:：] ?([^\s:"“„«「]*)$`, "u");
const PROSE = new RegExp(`[${UNSPACED}]`, "u");

const unquote = (value: string): string => value.replace(/^["“„«「]|["“”»」]$/g, "").trim();

/** Return whether at most `edits` added, missing, wrong or swapped letters turn one word into another. */
function isNear(a: string, b: string, edits: number): boolean {
  if (!a || !b) return a.length + b.length <= edits;
  if (a[0] === b[0]) return isNear(a.slice(1), b.slice(1), edits);
  if (!edits) return false;
  const swapped = a.charAt(1) + a.charAt(0) + a.slice(2);
  return [a.slice(1), b.charAt(0) + a, b.charAt(0) + a.slice(1), swapped].some((edited) => isNear(edited, b, edits - 1));
}

function misspelledKind(key: string): Kind | undefined {
  return [...NAMES].find(([name]) => key.length > 2 && name.length > 2 && isNear(key, name, name.length > 6 ? 2 : 1))?.[1];
}

/** Return the filter that a person is typing at the end of a text, such as "from:bo", and where it starts. */
export function begunFilter(text: string): { kind: Kind; typed: string; from: number } | null {
  const found = BEGUN_FILTER.exec(text);
  const kind = NAMES.get(nameKey(found?.[1] ?? ""));
  const isQuoted = text.slice(0, found?.index).split('"').length % 2 === 0;
  return found && kind && !isQuoted ? { kind, typed: (found[2] ?? "").toLowerCase(), from: found.index } : null;
}

/** Return what starts a filter in the reader's language, or in English if that name couldn't be read back. */
export function filterPrefix(kind: Kind): string {
  const translated = `${search.names[kind]}:`;
  const begun = begunFilter(translated);
  return begun?.kind === kind && begun.from === 0 ? translated : `${kind}:`;
}

/** Return how many words a date has. A time after it counts too, so that it isn't searched for as a word. */
function dateLength(words: string[], isDate: (text: string) => boolean): number {
  const length = words.slice(0, MAX_DATE_WORDS).findLastIndex((_, last) => isDate(words.slice(0, last + 1).join(" "))) + 1 || 1;
  return /^\d\d?:\d\d/.test(words[length] ?? "") ? length + 1 : length;
}

/** Split a search into its words and the filters that stand anywhere in it, as in "from:ann apples". */
export function splitFilters(
  text: string,
  isDate: (text: string) => boolean,
): { words: string; typed: { kind: Kind; value: string }[]; unclear?: Unclear } {
  const typed: { kind: Kind; value: string }[] = [];
  const words: string[] = [];
  const tokens: string[] = text.match(TOKEN) ?? [];
  for (let token = tokens.shift(); token; token = tokens.shift()) {
    const [, sign, name = "", attached = ""] = FILTER.exec(token) ?? [];
    const key = nameKey(name);
    const kind = NAMES.get(key);
    if (kind && sign) return { words: text, typed, unclear: { name: `${name}:`, negated: true } };
    if (kind) {
      // Discord shows filters with a space after the colon, and people type them so.
      const first = attached || (FILTER.test(tokens[0] ?? "") ? "" : (tokens.shift() ?? ""));
      const more = DATE_KINDS.has(kind) && first && first === unquote(first) ? dateLength([first, ...tokens], isDate) - 1 : 0;
      typed.push({ kind, value: unquote([first, ...tokens.splice(0, more)].join(" ")).toLowerCase() });
      continue;
    }
    const misspelled = misspelledKind(key);
    // "Error: timeout" is prose, and so is any colon in a script without spaces.
    if (!PROSE.test(name) && (attached || misspelled)) {
      const meant = KINDS.find((one) => LOOKALIKES[one]?.test(key)) ?? misspelled;
      return { words: text, typed, unclear: { name: `${name}:`, meant } };
    }
    words.push(token);
  }
  // A space at the end says that the last word is complete.
  return { words: typed.length ? words.join(" ") + (/\s$/.test(text) && words.length ? " " : "") : text, typed };
}
