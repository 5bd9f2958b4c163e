// Turns a style on or off for the selected text, as a word processor does.
import { applyChanges, type Change, insertion, removal } from "./changes.ts";
import { applyFaithfully, escapeLiterals, unescapeMarks } from "./escapes.ts";
import type { Edit } from "./format.ts";
import { glyphsOf, lookOf } from "./look.ts";
import { blockMarkAt, findSpans, type Span, type Style } from "./spans.ts";
import { contains, overlaps, type Range } from "./syntax.ts";

const MARKS: Record<Style, string> = { bold: "**", italic: "*", underline: "__", strike: "~~", spoiler: "||", code: "`" };
const QUOTE_MARK = /^(?:>>>|>) /;

/** Leave out the spaces at a range's edges, because a mark beside a space is text. */
function trim(text: string, { from, to }: Range): Range[] {
  const part = text.slice(from, to);
  if (!part.trim()) return [];
  return [{ from: to - part.trimStart().length, to: from + part.trimEnd().length }];
}

/** Return the whole lines that a range touches. A selection can outlast its text by a moment. */
function linesOf(text: string, { from, to }: Range): Range[] {
  const lines: Range[] = [];
  let start = text.slice(0, from).lastIndexOf("\n") + 1;
  do {
    const end = `${text}\n`.indexOf("\n", start);
    lines.push({ from: start, to: end });
    start = end + 1;
  } while (start < Math.min(to, text.length));
  return lines;
}

/** Widen a range to the whole of each span that it overlaps. */
function cover(range: Range, spans: Range[]): Range {
  const all = [range, ...spans.filter((span) => overlaps(span, range))];
  return { from: Math.min(...all.map(({ from }) => from)), to: Math.max(...all.map(({ to }) => to)) };
}

/** Return the parts of a selection that each get a pair of marks: all of it, or each line of a list or quote. */
function partsOf(edit: Edit, style: Style, spans: Span[]): Range[] {
  const { text } = edit;
  const lines = linesOf(text, edit);
  const markLength = (line: Range) => blockMarkAt(text, line.from).length;
  const hasCodeBlock = spans.some((span) => span.style === "code" && overlaps(span, edit) && linesOf(text, span).length > 1);
  if (hasCodeBlock || !lines.some(markLength) || (style === "code" && lines.length > 1)) return trim(text, edit);
  return lines.flatMap((line) =>
    trim(text, { from: Math.max(line.from + markLength(line), edit.from), to: Math.min(line.to, edit.to) }),
  );
}

/** Return the span that gives all of a part its style. The part may include the marks of other styles around it. */
function spanAround(text: string, part: Range, style: Style, spans: Span[]): Span | undefined {
  const hasOnlyMarks = (from: number, to: number) => /^[*_~|]*$/.test(text.slice(from, to));
  return spans.find(
    (span) =>
      span.style === style && overlaps(span, part) && hasOnlyMarks(part.from, span.from) && hasOnlyMarks(span.to, part.to),
  );
}

/** Return the marks that go around some code. They differ from every run of backticks in it. */
function codeMarks(code: string): [opening: string, closing: string] {
  if (code.includes("\n")) return ["```\n", "\n```"];
  const ticks = code.match(/`+/g)?.includes("`") ? "``" : "`";
  return [code.startsWith("`") ? `${ticks} ` : ticks, code.endsWith("`") ? ` ${ticks}` : ticks];
}

function wrap({ from, to }: Range, opening: string, closing = opening): Change[] {
  return [insertion(from, opening), insertion(to, closing)];
}

const unwrap = (span: Span): Change[] => [removal(span.from, span.inner.from), removal(span.inner.to, span.to)];

/** Remove a span's marks, and put them back around its text outside the selection. */
function turnOff(text: string, span: Span, style: Style, selection: Range, spans: Span[]): Change[] {
  if (style === "code") return unwrap(span);
  const nested = spans.filter((other) => contains(span.inner, other));
  const plain = cover(selection, nested);
  const rest = [...trim(text, { from: span.inner.from, to: plain.from }), ...trim(text, { from: plain.to, to: span.inner.to })];
  return [...unwrap(span), ...rest.flatMap((range) => wrap(range, MARKS[style]))];
}

/** Widen a range over the spans that end where it begins, or begin where it ends. */
function withNeighbors(range: Range, spans: Span[]): Range {
  const from = spans.find((span) => span.to === range.from)?.from ?? range.from;
  const to = spans.find((span) => span.from === range.to)?.to ?? range.to;
  return { from, to };
}

/** Widen a part so that its marks cut no other span, and take in the spans of the same style that it touches. */
function widen(part: Range, style: Style, spans: Span[]): Range {
  const isCut = (span: Span) => span.style === "code" || span.style === "atom" || !contains(span.inner, part);
  const same = spans.filter((span) => span.style === style);
  return withNeighbors(cover(part, spans.filter(isCut)), same);
}

const unwrapWithin = (range: Range, style: Style, spans: Span[]): Change[] =>
  spans.filter((span) => span.style === style && contains(range, span)).flatMap(unwrap);

/** Make code of some ranges. Code shows marks as they are typed, because "__init__" isn't meant to be underlined. */
function turnIntoCode(edit: Edit, ranges: Range[], selection: Range, spans: Span[]): Edit {
  const { text } = edit;
  const changes: Change[] = [];
  const contents: string[] = [];
  for (const range of ranges) {
    const isBlock = text.slice(range.from, range.to).includes("\n");
    const removals = isBlock ? [] : [...unwrapWithin(range, "code", spans), ...unescapeMarks(text, range, spans)];
    const rest = applyChanges(text, removals, range);
    const code = rest.text.slice(rest.from, rest.to);
    changes.push(...removals, ...wrap(range, ...codeMarks(code)));
    contents.push(code.replace(/\s/g, ""));
  }
  const isOutside = ({ from }: Change) => !ranges.some((range) => range.from <= from && from < range.to);
  const isFaithful = (result: Edit) => {
    const shown = glyphsOf(result.text).flatMap((glyph) => (glyph.styles.includes("code") ? glyph.text : []));
    return contents.every((code) => shown.join("").includes(code));
  };
  return applyFaithfully(edit, { changes, escapes: escapeLiterals(text, spans).filter(isOutside), selection, isFaithful });
}

/** Return a test of whether a result differs from a text in nothing but one style. */
function differsOnlyIn(style: Style | "quote", text: string): (result: Edit) => boolean {
  const look = lookOf(text, style);
  return (result) => lookOf(result.text, style) === look;
}

/** Without a selection, a style applies to what is typed next. */
function toggleAtCaret({ text, to: caret }: Edit, style: Style): Edit {
  const mark = MARKS[style];
  const before = text.slice(0, caret);
  const after = text.slice(caret);
  let pairs = 0;
  while (text[caret - 1 - pairs] === mark[0] && text[caret + pairs] === mark[0]) pairs += 1;
  // "***" is "**" and "*", but "**" is not "*".
  const isEmptyPair = mark === "*" ? pairs % 2 === 1 : pairs >= mark.length;
  const position = { from: caret, to: caret };
  if (isEmptyPair) return applyChanges(text, [removal(caret - mark.length, caret + mark.length)], position);
  // The same keys that began bold text end it.
  const endsStyle = after.startsWith(mark) && findSpans(text).some((span) => span.style === style && span.inner.to === caret);
  const end = caret + mark.length;
  return { text: endsStyle ? text : before + mark + mark + after, from: end, to: end };
}

/** Return whether all of the selection has a style. */
export function hasStyle(edit: Edit, style: Style, spans = findSpans(edit.text)): boolean {
  const parts = partsOf(edit, style, spans);
  return parts.length > 0 && parts.every((part) => spanAround(edit.text, part, style, spans));
}

/** Give the selection a style, or take it away if all of the selection has it. */
export function toggle(edit: Edit, style: Style): Edit {
  const { text } = edit;
  const spans = findSpans(text);
  // The marks of bold and italic text can't touch, so the selection takes in such a neighbor.
  const clashing = spans.filter((span) => span.style !== style && text[span.from] === MARKS[style][0]);
  const isOn = hasStyle(edit, style, spans);
  const parts = partsOf(edit, style, spans).map((part) => (isOn ? part : withNeighbors(part, clashing)));
  if (!parts.length) return toggleAtCaret(edit, style);
  const selection = { from: parts[0]?.from ?? edit.from, to: parts.at(-1)?.to ?? edit.to };
  const around = (part: Range) => spanAround(text, part, style, spans);
  const keepsText = differsOnlyIn(style, text);
  if (isOn) {
    const styled = [...new Set(parts.flatMap((part) => around(part) ?? []))];
    return applyFaithfully(edit, {
      changes: styled.flatMap((span) => turnOff(text, span, style, selection, spans)),
      escapes: escapeLiterals(text, spans, style === "code" ? styled : []),
      unescapes: unescapeMarks(text, selection, spans),
      selection,
      isFaithful: keepsText,
    });
  }
  // The parts of a list can't have their own marks if a span reaches across them.
  const isCrossed = spans.some((span) => parts.filter((part) => overlaps(span, part)).length > 1);
  const plainParts = isCrossed ? [selection] : parts.filter((part) => !around(part));
  const ranges = plainParts.map((part) => widen(part, style, spans));
  if (style === "code") return turnIntoCode(edit, ranges, selection, spans);
  const changes = ranges.flatMap((range) => [...unwrapWithin(range, style, spans), ...wrap(range, MARKS[style])]);
  const isFaithful = (result: Edit) => keepsText(result) && hasStyle(result, style);
  return applyFaithfully(edit, { changes, escapes: escapeLiterals(text, spans), selection, isFaithful });
}

const quoteMarkOf = (text: string, line: Range) => QUOTE_MARK.exec(text.slice(line.from, line.to))?.[0] ?? "";

export const isQuote = (edit: Edit): boolean => linesOf(edit.text, edit).every((line) => quoteMarkOf(edit.text, line));

/** Quote the selected lines, or unquote them if all are quoted. */
export function toggleQuote(edit: Edit): Edit {
  const { text } = edit;
  const spans = findSpans(text);
  // A quote can't begin or end inside a span.
  const selected = linesOf(text, edit);
  const lines = linesOf(text, cover({ from: selected[0]?.from ?? edit.from, to: selected.at(-1)?.to ?? edit.to }, spans));
  const changes = isQuote(edit)
    ? lines.map((line) => removal(line.from, line.from + quoteMarkOf(text, line).length))
    : lines.filter((line) => !quoteMarkOf(text, line)).map((line) => insertion(line.from, "> "));
  const isFaithful = differsOnlyIn("quote", text);
  return applyFaithfully(edit, { changes, escapes: escapeLiterals(text, spans), selection: edit, isFaithful });
}
