// Adds the backslashes that keep typed characters from becoming Markdown when marks are added or removed around them.
import { applyChanges, type Change, ESCAPE, insertion, removal } from "./changes.ts";
import type { Edit } from "./format.ts";
import { lookOf } from "./look.ts";
import { blockMarkAt, type Span } from "./spans.ts";
import { contains, type Range } from "./syntax.ts";

/** The characters that can begin or end inline markup or a block. */
const SPECIAL = /[*_~|`\\<>[#-]|(?<=\d)\./g;
/** The escapes that a style can need. Others without an effect, such as "\." in a regular expression, are the user's own. */
const MARK_ESCAPE = /^\\(?:[*_~|`]|\\(?:[*_~|`\\]|$))/;
const URL_TEXT = /https?:\/\/[^\s<]+/g;

function marksOf(span: Span): Range[] {
  if (span.style === "code" || span.style === "atom") return [span];
  return [
    { from: span.from, to: span.inner.from },
    { from: span.inner.to, to: span.to },
  ];
}

function rangesOf(text: string, pattern: RegExp, offset = 0): Range[] {
  return Array.from(text.matchAll(pattern), ({ 0: found, index }) => ({
    from: offset + index,
    to: offset + index + found.length,
  }));
}

/** Return an escape for each special character that is shown as it is typed. `exposed` is code that loses its marks. */
export function escapeLiterals(text: string, spans: Span[], exposed: Span[] = []): Change[] {
  const isExposed = (range: Range) => exposed.some((span) => contains(span.inner, range));
  const blockMarks = rangesOf(text, /^./gm).map(({ from }) => ({ from, to: from + blockMarkAt(text, from).length }));
  const markup = [...spans.flatMap(marksOf), ...blockMarks];
  // A backslash in a URL would be part of it.
  const urls = exposed.flatMap(({ inner }) => rangesOf(text.slice(inner.from, inner.to), URL_TEXT, inner.from));
  return rangesOf(text, SPECIAL)
    .filter((character) => !(isExposed(character) ? urls : markup).some((range) => contains(range, character)))
    .map(({ from }) => insertion(from, ESCAPE));
}

/** Return the removals of the backslashes that a style may have needed in a range. */
export function unescapeMarks(text: string, range: Range, spans: Span[]): Change[] {
  const hasEffect = (at: number) => text[at + 1] !== ESCAPE && lookOf(text.slice(0, at) + text.slice(at + 1)) !== lookOf(text);
  return spans
    .filter((span) => text[span.from] === ESCAPE && contains(range, span))
    .filter(({ from }) => MARK_ESCAPE.test(text.slice(from, range.to)) || hasEffect(from))
    .map(({ from }) => removal(from, from + 1));
}

interface Plan {
  /** The marks to add and remove. */
  changes: Change[];
  /** Escapes to add where the result needs them. */
  escapes: Change[];
  /** Escapes to remove where the result doesn't need them. */
  unescapes?: Change[];
  selection: Range;
  /** Return whether a result shows what the command promises. */
  isFaithful: (result: Edit) => boolean;
}

/** Apply a command with as few escapes as possible. If Markdown can't express the result, the text stays as it is. */
export function applyFaithfully(edit: Edit, { changes, escapes, unescapes = [], selection, isFaithful }: Plan): Edit {
  const apply = (extra: Change[]) => applyChanges(edit.text, [...changes, ...extra], selection);
  const safe = [escapes, []].find((extra) => isFaithful(apply(extra)));
  if (!safe) return edit;

  const look = lookOf(apply(safe).text);
  const keepsLook = (extra: Change[]) => lookOf(apply(extra).text) === look && isFaithful(apply(extra));
  let needed = safe;
  // Most escapes are unneeded, so they are dropped in halves, which takes few passes of the parser.
  const drop = (some: Change[]): void => {
    const rest = needed.filter((escape) => !some.includes(escape));
    if (keepsLook(rest)) needed = rest;
    else if (some.length > 1) for (const half of [some.slice(0, some.length >> 1), some.slice(some.length >> 1)]) drop(half);
  };
  drop(safe);
  for (const unescape of unescapes) {
    if (keepsLook([...needed, unescape])) needed = [...needed, unescape];
  }
  return apply(needed);
}
