// Markdown while a person types it: links, and lists that go on in the next line.
import { addressIn } from "../links.ts";

/** A text with its selection. */
export interface Edit {
  text: string;
  from: number;
  to: number;
  /** If a command both removes and adds marks, the text between those two steps. */
  stripped?: string;
}

const FENCE = "```";

/** Make a link from the selection. Without an address, the caret goes to its place. */
export function link({ text, from, to }: Edit, address = ""): Edit {
  const selected = text.slice(from, to);
  const own = address ? undefined : addressIn(selected);
  // A lone bracket or a final backslash would break the label.
  const label = selected.replace(/\\.|\[[^[\]\\]*\]|[[\]\\]/g, (found) => (found.length === 1 ? `\\${found}` : found));
  const made = `[${own ? "" : label}](${own ?? address})`;
  const caret = own ? from + 1 : from + made.length - (address ? 0 : 1);
  return { text: text.slice(0, from) + made + text.slice(to), from: caret, to: caret };
}

const LINE = /^(\s*)(?:([-*]) (\[[ xX]\] )?|(\d{1,9})([.)]) |((?:> )+))/;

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
  const [, indent = "", bullet, task, number, dot, quote] = found;
  const mark = `\n${indent}${bullet ? `${bullet} ${task ? "[ ] " : ""}` : number ? `${Number(number) + 1}${dot} ` : quote}`;
  return { text: text.slice(0, from) + mark + rest, from: from + mark.length, to: from + mark.length };
}
