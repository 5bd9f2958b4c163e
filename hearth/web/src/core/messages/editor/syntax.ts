// Finds the parts of a text that the editor treats specially: code, URLs, escapes and tags such as <@123>.
import { Marks } from "../markup/marks.ts";

export interface Range {
  from: number;
  to: number;
}

export interface Region extends Range {
  /** An `open` region is a run of backticks that nothing closes. */
  kind: "code" | "open" | "url" | "escape" | "tag";
}

/** Stands in for each character of a token, so that markup in a name has no effect. */
export const MASK = "\ufffc";

const FENCE = "```";
const START = /\\[!-/:-@[-`{-~]|`+|https?:\/\/[^\s<`\ufffc]+|<[@#:at/][^<>`\\\n\ufffc]{1,220}>/g;
const TAGS = [
  /^<(?:@[!&]?|#|a?:\w{1,32}:)\d{1,20}>$/,
  /^<t:-?\d{1,13}(?::[tTdDfFsSR])?>$/,
  /^<\/[^\s:]{1,64}(?: [^\s:]{1,64}){0,2}:\d{1,20}>$/,
];

export const overlaps = (a: Range, b: Range): boolean => a.from < b.to && b.from < a.to;
export const contains = (outer: Range, inner: Range): boolean => outer.from <= inner.from && inner.to <= outer.to;

/** Return the special regions of a text, in order. They never overlap. */
export function scan(text: string, from = 0): Region[] {
  const marks = new Marks(text);
  const pattern = new RegExp(START);
  pattern.lastIndex = from;
  const regions: Region[] = [];
  for (let match = pattern.exec(text); match; match = pattern.exec(text)) {
    const region = classify(text, match, marks);
    if (region) regions.push(region);
    pattern.lastIndex = region?.to ?? match.index + 1;
  }
  return regions;
}

function classify(text: string, { 0: source, index: from }: RegExpExecArray, marks: Marks): Region | undefined {
  const to = from + source.length;
  if (source.startsWith("\\")) return { kind: "escape", from, to };
  if (source.startsWith("h")) return { kind: "url", from, to };
  if (source.startsWith("<")) return TAGS.some((tag) => tag.test(source)) ? { kind: "tag", from, to } : undefined;
  const closingFence = source.startsWith(FENCE) ? text.indexOf(FENCE, from + FENCE.length) : -1;
  const end = closingFence < 0 ? marks.code(from)?.end : closingFence + FENCE.length;
  return end ? { kind: "code", from, to: end } : { kind: "open", from, to };
}

/** Return the kind of code that the caret is in, including code that is not closed yet. */
export function codeAt(text: string, caret: number): "block" | "inline" | undefined {
  const before = text.slice(0, caret);
  const open = scan(before).filter((region) => region.kind === "open");
  if (open.some(({ from }) => before.startsWith(FENCE, from))) return "block";
  // Some people type a backtick as an apostrophe.
  const opensSpan = ({ from }: Range) => !before.includes("\n", from) && !/\p{L}/u.test(before.charAt(from - 1));
  return open.some(opensSpan) ? "inline" : undefined;
}

/** Replace ranges that are sorted and do not overlap. */
export function replaceRanges<T extends Range>(text: string, ranges: T[], replacement: (range: T) => string): string {
  let result = "";
  let position = 0;
  for (const range of ranges) {
    result += text.slice(position, range.from) + replacement(range);
    position = range.to;
  }
  return result + text.slice(position);
}
