// Markdown while a person types it: marks around a selection, links, and lists that go on in the next line.
import { addressIn } from "../links.ts";

/** A text with its selection. */
export interface Edit {
  text: string;
  from: number;
  to: number;
}

export type Style = "bold" | "italic" | "underline" | "strike" | "code";

const MARKS: Record<Style, string> = { bold: "**", italic: "*", underline: "__", strike: "~~", code: "`" };
const FENCE = "```";

/** Return how many of a mark's characters end or begin a text. */
function run(text: string, char: string, atEnd: boolean): number {
  let count = 0;
  while (text.at(atEnd ? -1 - count : count) === char && count < text.length) count += 1;
  return count;
}

/** Return whether a run of characters contains a mark: "***" is "**" and "*", and "**" is not "*". */
function holds(count: number, mark: string): boolean {
  return mark === "*" ? count % 2 === 1 : count >= mark.length;
}

/** Put marks around the selection, or remove them if they are there. */
export function toggle({ text, from, to }: Edit, style: Style): Edit {
  const selected = text.slice(from, to);
  if (style === "code" && selected.includes("\n")) return fence({ text, from, to });
  const mark = MARKS[style];
  const char = mark[0] as string;
  const size = mark.length;
  // Spaces at the edges stay outside, because a mark beside a space is text.
  const start = from + (selected.length - selected.trimStart().length) * Number(selected.trim() !== "");
  const end = selected.trim() ? to - (selected.length - selected.trimEnd().length) : to;
  const [before, inner, after] = [text.slice(0, start), text.slice(start, end), text.slice(end)];
  const outside = Math.min(run(before, char, true), run(after, char, false));
  if (holds(outside, mark)) {
    return { text: before.slice(0, -size) + inner + after.slice(size), from: start - size, to: end - size };
  }
  const inside = Math.min(run(inner, char, false), run(inner, char, true));
  if (inner.length > 2 * size && holds(inside, mark)) {
    return { text: before + inner.slice(size, -size) + after, from: start, to: end - 2 * size };
  }
  // The same keys that began bold text end it.
  if (!inner && after.startsWith(mark) && before.slice(before.lastIndexOf("\n") + 1).includes(mark)) {
    return { text, from: start + size, to: start + size };
  }
  return { text: before + mark + inner + mark + after, from: start + size, to: end + size };
}

/** Make a block of code from selected lines, or lines from a block. */
function fence({ text, from, to }: Edit): Edit {
  const inner = text.slice(from, to);
  const [before, after] = [text.slice(0, from), text.slice(to)];
  const head = `${FENCE}\n`;
  const foot = `\n${FENCE}`;
  if (before.endsWith(head) && after.startsWith(foot)) {
    return { text: before.slice(0, -head.length) + inner + after.slice(foot.length), from: from - head.length, to: to - head.length };
  }
  return { text: before + head + inner + foot + after, from: from + head.length, to: to + head.length };
}

/** Make a link from the selection. Without an address, the caret goes to its place. */
export function link({ text, from, to }: Edit, address = ""): Edit {
  const selected = text.slice(from, to);
  const own = address ? undefined : addressIn(selected);
  const made = `[${own ? "" : selected}](${own ?? address})`;
  const caret = own ? from + 1 : from + made.length - (address ? 0 : 1);
  return { text: text.slice(0, from) + made + text.slice(to), from: caret, to: caret };
}

const LINE = /^(\s*)(?:([-*]) |(\d{1,9})([.)]) |((?:> )+))/;

/**
 * Return the text after a new line inside of a list or quote, whose mark goes on. In an empty item, the new
 * line ends the list. Return null if the line has no mark.
 */
export function nextLine({ text, from, to }: Edit): Edit | null {
  const start = text.lastIndexOf("\n", from - 1) + 1;
  const line = text.slice(start, from);
  const found = LINE.exec(line);
  // In code, a dash or a number is text.
  if (!found || from !== to || (text.slice(0, start).split(FENCE).length - 1) % 2) return null;
  const rest = text.slice(to);
  if (line.length === found[0].length && (!rest || rest.startsWith("\n"))) {
    return { text: text.slice(0, start) + rest, from: start, to: start };
  }
  const [, indent = "", bullet, number, dot, quote] = found;
  const mark = `\n${indent}${bullet ? `${bullet} ` : number ? `${Number(number) + 1}${dot} ` : quote}`;
  return { text: text.slice(0, from) + mark + rest, from: from + mark.length, to: from + mark.length };
}
