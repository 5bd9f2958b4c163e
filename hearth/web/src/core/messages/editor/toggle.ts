// Turns a style on or off for the selected text, as a word processor does.
import type { Edit } from "./format.ts";
import { findSpans, type Span, type Style } from "./spans.ts";
import { contains, overlaps, type Range, replaceRanges } from "./syntax.ts";

const MARKS: Record<Style, string> = { bold: "**", italic: "*", underline: "__", strike: "~~", spoiler: "||", code: "`" };
/** The marks of a quote, a heading or a list item, which must stay at the start of their line. */
const BLOCK_MARKS = /^ *(?:(?:>>>|>|#{1,3}|-#|[-*]|\d{1,9}\.) +)+/;
const QUOTE_MARK = /^(?:>>>|>) /;

/** Removes its range, or inserts its text. An opening mark goes before a selection's edge, and any other after it. */
interface Change extends Range {
  text: string;
  opens?: boolean;
}

const removal = (from: number, to: number): Change => ({ from, to, text: "" });
const insertion = (at: number, text: string, opens: boolean): Change => ({ from: at, to: at, text, opens });

function applyChanges(text: string, changes: Change[], selection: Range): Edit {
  const sorted = changes.toSorted((a, b) => a.from - b.from || a.to - b.to);
  const move = (position: number) => {
    let moved = position;
    for (const change of sorted) {
      if (change.from < position) moved += change.text.length - (Math.min(change.to, position) - change.from);
      else if (change.from === position && change.opens) moved += change.text.length;
    }
    return moved;
  };
  const removals = sorted.filter((change) => !change.text);
  return {
    text: replaceRanges(text, sorted, (change) => change.text),
    stripped: replaceRanges(text, removals, () => ""),
    from: move(selection.from),
    to: move(selection.to),
  };
}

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
  const markLength = (line: Range) => BLOCK_MARKS.exec(text.slice(line.from, line.to))?.[0].length ?? 0;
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

function wrap(text: string, range: Range, style: Style): Change[] {
  const isBlock = style === "code" && text.slice(range.from, range.to).includes("\n");
  return [
    insertion(range.from, isBlock ? "```\n" : MARKS[style], true),
    insertion(range.to, isBlock ? "\n```" : MARKS[style], false),
  ];
}

const unwrap = (span: Span): Change[] => [removal(span.from, span.inner.from), removal(span.inner.to, span.to)];

/** Remove a span's marks, and put them back around its text outside the selection. */
function turnOff(text: string, span: Span, selection: Range, spans: Span[]): Change[] {
  if (span.style === "code" || span.style === "url") return unwrap(span);
  const style = span.style;
  const nested = spans.filter((other) => contains(span.inner, other));
  const plain = cover(selection, nested);
  const rest = [...trim(text, { from: span.inner.from, to: plain.from }), ...trim(text, { from: plain.to, to: span.inner.to })];
  return [...unwrap(span), ...rest.flatMap((range) => wrap(text, range, style))];
}

/** Put marks around a part. They take in the spans of the same style, and cut no code, URL or other pair of marks. */
function turnOn(text: string, part: Range, style: Style, spans: Span[]): Change[] {
  const isCut = (span: Span) => span.style === "code" || span.style === "url" || !contains(span.inner, part);
  const whole = cover(part, spans.filter(isCut));
  const merged = spans.filter((span) => span.style === style && contains(whole, span));
  return [...merged.flatMap(unwrap), ...wrap(text, whole, style)];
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
  const parts = partsOf(edit, style, spans);
  if (!parts.length) return toggleAtCaret(edit, style);
  const selection = { from: parts[0]?.from ?? edit.from, to: parts.at(-1)?.to ?? edit.to };
  const around = (part: Range) => spanAround(text, part, style, spans);
  if (parts.every(around)) {
    const styled = new Set(parts.flatMap((part) => around(part) ?? []));
    const changes = [...styled].flatMap((span) => turnOff(text, span, selection, spans));
    return applyChanges(text, changes, selection);
  }
  // The parts of a list can't have their own marks if a span reaches across them.
  const isCrossed = spans.some((span) => parts.filter((part) => overlaps(span, part)).length > 1);
  const plainParts = isCrossed ? [selection] : parts.filter((part) => !around(part));
  const changes = plainParts.flatMap((part) => turnOn(text, part, style, spans));
  return applyChanges(text, changes, selection);
}

const quoteMarkOf = (text: string, line: Range) => QUOTE_MARK.exec(text.slice(line.from, line.to))?.[0] ?? "";

export const isQuote = (edit: Edit): boolean => linesOf(edit.text, edit).every((line) => quoteMarkOf(edit.text, line));

/** Quote the selected lines, or unquote them if all are quoted. */
export function toggleQuote(edit: Edit): Edit {
  const { text } = edit;
  const lines = linesOf(text, edit);
  const changes = isQuote(edit)
    ? lines.map((line) => removal(line.from, line.from + quoteMarkOf(text, line).length))
    : lines.filter((line) => !quoteMarkOf(text, line)).map((line) => insertion(line.from, "> ", true));
  return applyChanges(text, changes, edit);
}
