// A search in messages: words and filters, the query that they make, and the words to highlight.
import { idAt } from "../api/snowflake.ts";
import type { Id } from "../api/types.ts";
import { fold, SIGNED_LETTER, stems, UNSPACED } from "../text/words.ts";

export const KINDS = ["from", "mentions", "in", "has", "before", "during", "after", "pinned", "authortype", "replyto", "site", "filename", "filetype"] as const;
export type Kind = (typeof KINDS)[number];

/**
 * `value` is an ID, a word, a day such as "2026-11-27", or the first and last day with ".." between them.
 * For mentions, it can be "everyone", or "&" and a role's ID.
 */
export interface Filter {
  kind: Kind;
  value: string;
}

export type Sort = "newest" | "oldest" | "relevance";

/** Results per page, and the most results that the server counts. */
export const PAGE = 25;
export const MOST = 10_000;

/** Kinds of which a search has at most one: a new filter replaces the old one. */
const SINGLE = new Set<Kind>(["before", "during", "after", "pinned"]);

/** The server's IDs end in 2084. */
const MAX_TIME_MS = Date.UTC(2084, 0);

/** Return the filters with one more. */
export function withFilter(all: Filter[], one: Filter): Filter[] {
  return [...all.filter((each) => each.kind !== one.kind || !(SINGLE.has(one.kind) || each.value === one.value)), one];
}

/** Return when a day begins, or the day that is `later` days after it. */
function begins(day: string, later = 0): number {
  const [year, month, date] = day.split("-").map(Number) as [number, number, number];
  return new Date(year, month - 1, date + later).getTime();
}

/** Return the first moment that the date filters allow, and the first that they no longer allow. */
export function timeRange(filters: Filter[]): [startMs: number, endMs: number] {
  let [start, end] = [-Infinity, Infinity];
  for (const { kind, value } of filters) {
    const [first = "", last = first] = value.split("..");
    if (kind === "before") end = Math.min(end, begins(first));
    if (kind === "after") start = Math.max(start, begins(last, 1));
    if (kind === "during") [start, end] = [Math.max(start, begins(first)), Math.min(end, begins(last, 1))];
  }
  return [start, end];
}

/** Return whether there is anything to search for. */
export function asksAnything(text: string, filters: Filter[]): boolean {
  return text.trim() !== "" || filters.length > 0;
}

/** Return the query for the API, without the position of the page. */
export function queryOf(text: string, filters: Filter[], sort: Sort): Record<string, string | Id[]> {
  const values = (kind: Kind) => filters.filter((one) => one.kind === kind).map((one) => one.value);
  const query: Record<string, string | Id[]> = { limit: String(PAGE) };
  const lists = {
    author_id: values("from"),
    mentions: values("mentions").filter((value) => /^\d/.test(value)),
    mentions_role_id: values("mentions").filter((value) => value.startsWith("&")).map((value) => value.slice(1)),
    channel_id: values("in"),
    has: values("has").map((value) => (value === "forward" ? "snapshot" : value)),
    author_type: values("authortype"),
    replied_to_user_id: values("replyto"),
    link_hostname: values("site").map((value) => value.replace(/^https?:\/\//, "").replace(/\/.*/, "")),
    attachment_filename: values("filename"),
    attachment_extension: values("filetype").map((value) => value.replace(/^\*?\./, "")),
  };
  for (const [name, list] of Object.entries(lists)) if (list.length) query[name] = list;
  if (values("mentions").includes("everyone")) query.mention_everyone = "true";
  const [start, end] = timeRange(filters).map((ms) => BigInt(idAt(Math.min(ms, MAX_TIME_MS)))) as [bigint, bigint];
  // Both limits are exclusive.
  if (start > 0n) query.min_id = String(start - 1n);
  if (end < BigInt(idAt(MAX_TIME_MS))) query.max_id = String(end || 1n);
  const [pinned] = values("pinned");
  if (pinned) query.pinned = pinned === "yes" ? "true" : "false";
  if (text.trim()) query.content = text.trim();
  // Relevance needs words.
  if (sort === "relevance" && text.trim()) query.sort_by = "relevance";
  query.sort_order = sort === "oldest" ? "asc" : "desc";
  return query;
}

/** Signs that nobody sees stand inside words: soft hyphens, joiners, marks. */
const WORD = new RegExp(String.raw`${SIGNED_LETTER}|[${UNSPACED}][${UNSPACED}\p{M}]*|(?:(?![${UNSPACED}])[\p{L}\p{N}\p{M}\p{Cf}])+`, "gu");
/** Scripts without spaces between words: a search finds any part of a run of them. */
const RUN = new RegExp(`[${UNSPACED}]`, "u");
/** Letters from which on the last word also finds longer words. */
const PREFIX = 3;

/** Return a function that cuts a text into pieces, each with whether it is a search result. */
export function marker(query: string): (text: string) => [piece: string, hit: boolean][] {
  const wanted = (query.match(WORD) ?? []).map(fold);
  const last = /["\s]$/.test(query) ? "" : (wanted.at(-1) ?? "");
  const whole = new Set(wanted.filter((word) => !RUN.test(word)));
  const runs = wanted.filter((word) => RUN.test(word));
  const hit = (word: string) => {
    const forms = [fold(word), ...stems(fold(word))];
    return forms.some((form) => whole.has(form) || (last.length >= PREFIX && !RUN.test(last) && form.startsWith(last)));
  };
  return (text) => {
    const pieces: [string, boolean][] = [];
    let at = 0;
    const put = (from: number, to: number) => {
      if (from > at) pieces.push([text.slice(at, from), false]);
      pieces.push([text.slice(from, to), true]);
      at = to;
    };
    for (const found of text.matchAll(WORD)) {
      const [word] = found;
      if (!RUN.test(word)) {
        if (hit(word)) put(found.index, found.index + word.length);
        continue;
      }
      for (let i = 0; i < word.length; i += 1) {
        const run = runs.find((one) => word.startsWith(one, i));
        if (!run) continue;
        put(found.index + i, found.index + i + run.length);
        i += run.length - 1;
      }
    }
    if (at < text.length) pieces.push([text.slice(at), false]);
    return pieces;
  };
}

/** Return a test of whether a text has all words and quoted phrases of a query. */
export function matcher(query: string): (text: string) => boolean {
  const wordsOf = (text: string) => text.match(WORD) ?? [];
  const spaced = (text: string) => ` ${wordsOf(fold(text)).join(" ")} `;
  const words = wordsOf(query);
  // Emoji and signs are no words.
  if (!words.length) return (text) => text.includes(query.trim());
  const isUnfinished = (index: number) => index === words.length - 1 && !/["\s]$/.test(query);
  const markers = words.map((word, index) => marker(isUnfinished(index) ? word : `${word} `));
  const phrases = (query.match(/"[^"]*"/g) ?? []).filter((phrase) => !RUN.test(phrase) && wordsOf(phrase).length > 1).map(spaced);
  return (text) => markers.every((mark) => mark(text).some(([, hit]) => hit)) && phrases.every((phrase) => spaced(text).includes(phrase));
}
