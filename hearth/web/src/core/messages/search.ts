// A search in messages: words and filters, the query that they make, and the words to highlight.
import { idAt } from "../api/snowflake.ts";
import type { Id } from "../api/types.ts";
import { fold, SIGNED_LETTER, stems, UNSPACED } from "../text/words.ts";

export const KINDS = ["from", "mentions", "in", "has", "before", "after", "pinned", "authortype", "replyto", "site", "filename", "filetype"] as const;
export type Kind = (typeof KINDS)[number];

/** `value` is an ID, a word or a day such as "2026-11-27". For mentions, it can be "everyone", or "&" and a role's ID. */
export interface Filter {
  kind: Kind;
  value: string;
}

export type Sort = "newest" | "oldest" | "relevance";

/** Results per page, and the most results that the server counts and pages to. */
export const PAGE = 25;
export const MOST = 10_000;

/** Kinds of which a search has at most one: a new filter replaces the old one. */
const SINGLE = new Set<Kind>(["before", "after", "pinned"]);

const BEGUN_FILTER = new RegExp(String.raw`(?:^|\s)(${KINDS.join("|")}):([^\s:]*)$`, "i");
const FILTER = new RegExp(`^(${KINDS.join("|")}):"?([^"]+)"?$`, "i");
const DAY = /^(\d{4})-(\d{1,2})-(\d{1,2})$/;

/** Return the filters with one more. */
export function withFilter(all: Filter[], one: Filter): Filter[] {
  return [...all.filter((each) => each.kind !== one.kind || !(SINGLE.has(one.kind) || each.value === one.value)), one];
}

/** Return the filter that a person is typing at the end of a text, such as "from:bo", and where it starts. */
export function begunFilter(text: string): { kind: Kind; typed: string; from: number } | null {
  const found = BEGUN_FILTER.exec(text);
  if (!found) return null;
  const [, kind, typed] = found as unknown as [string, string, string];
  return { kind: kind.toLowerCase() as Kind, typed: typed.toLowerCase(), from: text.length - kind.length - typed.length - 1 };
}

/** Split a search into its words and the filters that stand anywhere in it, as in "from:ann apples". */
export function splitFilters(text: string): { words: string; typed: { kind: Kind; value: string }[] } {
  const typed: { kind: Kind; value: string }[] = [];
  const words: string[] = [];
  for (const [part] of text.matchAll(/\w+:"[^"]*"|"[^"]*"|[^\s"]+|"/g)) {
    const found = FILTER.exec(part);
    if (found) typed.push({ kind: (found[1] as string).toLowerCase() as Kind, value: (found[2] as string).toLowerCase() });
    else words.push(part);
  }
  // A space at the end says that the last word is complete.
  return { words: typed.length ? words.join(" ") + (/\s$/.test(text) && words.length ? " " : "") : text, typed };
}

/** Return a typed day as "2026-11-27", or null if there is no such day. */
export function dayIn(text: string): string | null {
  const found = DAY.exec(text);
  if (!found) return null;
  const [year, month, day] = found.slice(1).map(Number) as [number, number, number];
  const date = new Date(year, month - 1, day);
  if (date.getMonth() !== month - 1 || date.getDate() !== day) return null;
  return dayAt(date.getTime());
}

/** Return the day of a time in the reader's time zone, such as "2026-11-27". */
export function dayAt(ms: number): string {
  const date = new Date(ms);
  const two = (number: number) => String(number).padStart(2, "0");
  return `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())}`;
}

/** Return when a day begins, or the day that is `later` days after it. */
function begins(day: string, later = 0): number {
  const [, year, month, date] = DAY.exec(day) as unknown as [string, string, string, string];
  return new Date(Number(year), Number(month) - 1, Number(date) + later).getTime();
}

/** Return whether there is anything to search for. */
export function asksAnything(text: string, filters: Filter[]): boolean {
  return text.trim() !== "" || filters.length > 0;
}

/** Return the query for the API; `page` counts from 0. */
export function queryOf(text: string, filters: Filter[], sort: Sort, page: number): Record<string, string | Id[]> {
  const values = (kind: Kind) => filters.filter((one) => one.kind === kind).map((one) => one.value);
  const query: Record<string, string | Id[]> = { limit: String(PAGE), offset: String(page * PAGE) };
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
    attachment_extension: values("filetype"),
  };
  for (const [name, list] of Object.entries(lists)) if (list.length) query[name] = list;
  if (values("mentions").includes("everyone")) query.mention_everyone = "true";
  const [before, after, pinned] = [values("before")[0], values("after")[0], values("pinned")[0]];
  if (before) query.max_id = idAt(begins(before));
  // Results are newer than min_id, so they start with the first moment of the next day.
  if (after) query.min_id = (BigInt(idAt(begins(after, 1))) - 1n).toString();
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
