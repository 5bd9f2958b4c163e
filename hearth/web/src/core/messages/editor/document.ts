// The editor's document: the displayed text, and the wire syntax that parts of it stand for.
import { contains, MASK, type Range, replaceRanges, scan } from "./syntax.ts";

/** A mention, custom emoji or timestamp in the displayed text. */
export interface Token extends Range {
  wire: string;
}

export interface Doc {
  text: string;
  tokens: Token[];
  /** Text that was loaded rather than typed. A plain "@name" in it never becomes a mention. */
  untouched: Range[];
}

/** Returns the displayed text of a tag. */
export type Labeler = (wire: string) => string;

/** Reserves the width of one emoji in the textarea. The mirror draws the custom emoji's image in its place. */
export const EMOJI_PLACEHOLDER = "🔸";

export const plainDoc = (text: string): Doc => ({ text, tokens: [], untouched: [] });

/** Convert wire text that the user inserts. Tags in code and escaped tags stay as they are. */
export function fromWire(source: string, label: Labeler): Doc {
  // A textarea normalizes line endings, which would shift every position.
  const normalized = source.replace(/\r\n?/g, "\n");
  const tags = scan(normalized).filter((region) => region.kind === "tag");
  const tokens: Token[] = [];
  let offset = 0;
  const text = replaceRanges(normalized, tags, ({ from, to }) => {
    const wire = normalized.slice(from, to);
    const name = label(wire).replace(/[\r\n]/g, " ") || wire;
    tokens.push({ from: from + offset, to: from + offset + name.length, wire });
    offset += name.length - wire.length;
    return name;
  });
  return { text, tokens, untouched: [] };
}

/** Convert stored wire text, such as a message to edit. */
export function loadWire(source: string, label: Labeler): Doc {
  const doc = fromWire(source, label);
  return { ...doc, untouched: [{ from: 0, to: doc.text.length }] };
}

/** Return the text with its tokens blanked out. All positions stay the same. */
export function masked(doc: Doc): string {
  return replaceRanges(doc.text, doc.tokens, ({ from, to }) => MASK.repeat(to - from));
}

/** Return a token as plain text, such as "@Ann" or ":blob:". */
export function tokenName(doc: Doc, token: Token): string {
  return /^<a?(:\w+:)/.exec(token.wire)?.[1] ?? doc.text.slice(token.from, token.to);
}

/** Return the text for other programs: names without IDs. */
export const toPlain = (doc: Doc): string => replaceRanges(doc.text, doc.tokens, (token) => tokenName(doc, token));

/** Return the text for the API. A token that ended up in code becomes its name, because code would show the ID. */
export function toWire(doc: Doc): string {
  const code = scan(masked(doc)).filter((region) => region.kind === "code");
  return replaceRanges(doc.text, doc.tokens, (token) =>
    code.some((region) => contains(region, token)) ? tokenName(doc, token).replaceAll("`", "'") : token.wire,
  );
}

function shift<T extends Range>(ranges: T[], offset: number): T[] {
  return ranges.map((range) => ({ ...range, from: range.from + offset, to: range.to + offset }));
}

/** Return a part of a document. A token that is cut becomes plain text. */
export function slice(doc: Doc, from: number, to = doc.text.length): Doc {
  const tokens = doc.tokens.filter((token) => contains({ from, to }, token));
  const untouched = doc.untouched
    .map((range) => ({ from: Math.max(range.from, from), to: Math.min(range.to, to) }))
    .filter((range) => range.from < range.to);
  return { text: doc.text.slice(from, to), tokens: shift(tokens, -from), untouched: shift(untouched, -from) };
}

function concat(left: Doc, right: Doc): Doc {
  return {
    text: left.text + right.text,
    tokens: [...left.tokens, ...shift(right.tokens, left.text.length)],
    untouched: [...left.untouched, ...shift(right.untouched, left.text.length)],
  };
}

export function splice(doc: Doc, { from, to }: Range, inserted: Doc): Doc {
  if (from === to && !inserted.text) return doc;
  return concat(concat(slice(doc, 0, from), inserted), slice(doc, to));
}

/** Widen a range so that it cuts no token. */
export function wholeTokens(doc: Doc, { from, to }: Range): Range {
  const around = (position: number) => doc.tokens.find((token) => token.from < position && position < token.to);
  return { from: around(from)?.from ?? from, to: around(to)?.to ?? to };
}

/**
 * Return the range of `before` that an edit replaced, and its new text.
 *
 * The texts alone can't tell which half of "@Sam @Sam " was deleted. The start of the selection before the edit
 * and the caret after the edit decide that.
 */
export function diff(before: string, after: string, start = Infinity, caret = 0): Range & { text: string } {
  const maxSuffix = Math.min(before.length, after.length - caret);
  let suffix = 0;
  while (suffix < maxSuffix && before.at(-1 - suffix) === after.at(-1 - suffix)) suffix += 1;
  const maxPrefix = Math.min(start, before.length - suffix, after.length - suffix);
  let from = 0;
  while (from < maxPrefix && before[from] === after[from]) from += 1;
  return { from, to: before.length - suffix, text: after.slice(from, after.length - suffix) };
}

/** Apply a formatting command, which added markers to the masked text or removed some. Tokens between them stay. */
export function reformat(doc: Doc, target: string): Doc {
  let result = doc;
  let current = masked(doc);
  for (let from = 0; current !== target; current = masked(result)) {
    while (current[from] === target[from]) from += 1;
    const added = current.length < target.length ? target.charAt(from) : "";
    result = splice(result, { from, to: added ? from : from + 1 }, plainDoc(added));
  }
  return result;
}
