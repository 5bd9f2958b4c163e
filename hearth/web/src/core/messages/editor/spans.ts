// Where the inline styles of a text begin and end, as the Markdown parser reads them.
import { MASKED, paired, SHRUG } from "../markup/markdown.ts";
import { Marks, matchAt } from "../markup/marks.ts";
import { type Range, type Region, scan } from "./syntax.ts";

export type Style = "bold" | "italic" | "underline" | "strike" | "spoiler" | "code";

/** A styled part with its marks. `inner` is the part between them. */
export interface Span extends Range {
  /** An atom, such as a URL or an escape, would break if a mark were put into it. */
  style: Style | "link" | "atom";
  inner: Range;
}

const MAX_DEPTH = 16;
const BLOCK_MARKS = / *(?:(?:>>>|>|#{1,3}|-#|(?:[-*]|\d{1,9}\.)(?: +\[[ xX]\])?) +)+/y;
const QUOTED_REST = / *>>> [^]*/y;
const QUOTED_LINES = /(?: *> [^\n]*\n?)+/y;
const LINE = /[^\n]*/y;

function innerCode(text: string, { from, to }: Region): Range {
  const code = text.slice(from, to);
  const block = /^(```(?:[\w+#.-]*\n)?)[^]*?(\n?```)$/.exec(code);
  // A space parts the marks from a backtick in the code.
  const opening = block?.[1] ?? /^`+(?: (?=`))?/.exec(code)?.[0] ?? "";
  const closing = block?.[2] ?? /(?:(?<=`) )?(?<!`)`+$/.exec(code)?.[0] ?? "";
  return { from: from + opening.length, to: to - closing.length };
}

/** Return the marks of a quote, a heading or a list item at the start of a line. */
export const blockMarkAt = (text: string, lineStart: number): string => matchAt(BLOCK_MARKS, text, lineStart)?.[0] ?? "";

/** Return the block that starts here, with spaces in place of its own marks. No pair of marks reaches out of a block. */
function blockAt(text: string, at: number): string | undefined {
  const blank = (mark: string) => " ".repeat(mark.length);
  const rest = matchAt(QUOTED_REST, text, at)?.[0].replace(">>>", blank);
  const quote = rest ?? matchAt(QUOTED_LINES, text, at)?.[0].replace(/^ *>/gm, blank);
  const mark = blockMarkAt(text, at);
  return quote ?? (mark ? matchAt(LINE, text, at)?.[0].replace(mark, blank) : undefined);
}

/** Return a function that finds the region that starts at a position. Its positions must rise. */
function regionFinder(text: string): (at: number) => Region | undefined {
  let ahead = scan(text).toReversed();
  return (at) => {
    while ((ahead.at(-1)?.to ?? Infinity) <= at) ahead.pop();
    // A region that began in an earlier span, such as a link's URL, hides those that follow the span.
    if ((ahead.at(-1)?.from ?? Infinity) < at) ahead = scan(text, at).toReversed();
    return ahead.at(-1)?.from === at ? ahead.at(-1) : undefined;
  };
}

/** Return the span that starts here, if any. */
function spanAt(text: string, at: number, marks: Marks, region: Region | undefined): Span | undefined {
  const atom = (to: number): Span => ({ from: at, to, style: "atom", inner: { from: at, to } });
  if (text.startsWith(SHRUG, at)) return atom(at + SHRUG.length);
  if (region?.kind === "code") return { from: at, to: region.to, style: "code", inner: innerCode(text, region) };
  if (region) return region.kind === "open" ? undefined : atom(region.to);
  const [link, label = ""] = matchAt(MASKED, text, at) ?? [];
  if (link) return { from: at, to: at + link.length, style: "link", inner: { from: at + 1, to: at + 1 + label.length } };
  const pair = paired(text, at, marks);
  if (!pair) return undefined;
  const markLength = (pair.end - at - pair.inner.length) / 2;
  return { from: at, to: pair.end, style: pair.type, inner: { from: at + markLength, to: pair.end - markLength } };
}

/** Return the spans of a text, each before those inside it. */
export function findSpans(text: string, offset = 0, depth = 0, startsLine = true): Span[] {
  if (depth > MAX_DEPTH) return [];
  const marks = new Marks(text);
  const regionAt = regionFinder(text);
  const shifted = ({ from, to }: Range) => ({ from: from + offset, to: to + offset });
  const spans: Span[] = [];
  let at = 0;
  while (at < text.length) {
    const block = (at ? text[at - 1] === "\n" : startsLine) && blockAt(text, at);
    if (block) {
      spans.push(...findSpans(block, offset + at, depth + 1));
      at += block.length;
      continue;
    }
    const span = spanAt(text, at, marks, regionAt(at));
    if (span) spans.push({ ...span, ...shifted(span), inner: shifted(span.inner) });
    if (span && span.style !== "code" && span.style !== "atom") {
      spans.push(...findSpans(text.slice(span.inner.from, span.inner.to), offset + span.inner.from, depth + 1, false));
    }
    at = span?.to ?? at + 1;
  }
  return spans;
}
