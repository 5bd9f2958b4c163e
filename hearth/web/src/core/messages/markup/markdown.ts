// Discord's dialect of Markdown, from text to a tree. parts/messages/markup/Markdown.tsx shows the tree; nothing here makes HTML.
import { IN_WORD, Marks, matchAt } from "./marks.ts";
import { type Alignment, findTable } from "./tables.ts";

export type Node =
  | { type: "text"; text: string }
  | { type: "bold" | "italic" | "underline" | "strike" | "spoiler" | "quote" | "subtext"; children: Node[] }
  | { type: "heading"; level: 1 | 2 | 3; children: Node[] }
  | { type: "list"; ordered: boolean; start: number; items: Node[][]; /** The written numbers, if they skip or go back. */ numbers?: number[] }
  | { type: "task"; done: boolean }
  | { type: "table" | "row"; children: Node[] }
  | { type: "cell"; column: number; isHeader: boolean; alignment: Alignment; children: Node[] }
  | { type: "code" | "math"; text: string }
  | { type: "issue"; text: string }
  | { type: "codeblock"; language: string; text: string }
  | { type: "link"; url: string; children: Node[] }
  | { type: "user" | "role" | "channel"; id: string }
  | { type: "command"; name: string; commandId: string }
  | { type: "page"; page: "customize" | "browse" | "guide" | "linked-roles" }
  | { type: "everyone"; text: "@everyone" | "@here" }
  | { type: "emoji"; id: string; name: string; animated: boolean }
  | { type: "time"; seconds: number; style: string };

/** Types of nodes that stand on lines of their own. */
const BLOCKS = new Set<Node["type"]>(["heading", "list", "quote", "subtext", "codeblock", "table", "row"]);

/** Return whether a node stands on lines of its own. */
export function isBlock(node: Node): boolean {
  return BLOCKS.has(node.type);
}

const DEEPEST = 16;
/** Schemes of addresses that become links; all others stay text. */
const SCHEMES = new Set(["http:", "https:", "mailto:"]);

const PAIRS = [
  ["||", "spoiler"],
  ["**", "bold"],
  ["__", "underline"],
  ["~~", "strike"],
  ["*", "italic"],
  ["_", "italic"],
] as const;

interface Place {
  depth: number;
  quoted: boolean;
  linked: boolean;
  /** Whether headings, lists, quotes and code blocks count. */
  blocks: boolean;
}

/** Return the tree of a message's text. */
export function parse(source: string): Node[] {
  return read(source, { depth: 0, quoted: false, linked: false, blocks: true }, true);
}

/** Return the tree of a title, in which "1. " or "# " is ordinary text. */
export function parseInline(source: string): Node[] {
  return read(source, { depth: 0, quoted: false, linked: false, blocks: false });
}

/** Return what stands before an item of a list in plain text. */
export function bullet(list: Extract<Node, { type: "list" }>, index: number): string {
  return list.ordered ? `${list.numbers?.[index] ?? list.start + index}. ` : "• ";
}

/** Return what stands for a task's box in plain text. */
export const taskSign = (task: { done: boolean }): string => (task.done ? "☑ " : "☐ ");

/** Stands between a row's cells in plain text. */
export const CELL_SEPARATOR = " · ";

/** Return an address as a browser follows it, or null if it must not become a link. */
export function safeUrl(text: string): string | null {
  if (!URL.canParse(text)) return null;
  const url = new URL(text);
  return SCHEMES.has(url.protocol) ? url.href : null;
}

/** Return the text of a tree without its marks; `name` gives the names of mentions, and times. */
export function plain(nodes: Node[], name: (node: Node) => string): string {
  let text = "";
  let lineEnded = false;
  const write = (piece: string) => {
    text += lineEnded && text && !text.endsWith("\n") ? `\n${piece}` : piece;
    lineEnded = false;
  };
  const visit = (node: Node) => {
    lineEnded ||= isBlock(node);
    if (node.type === "cell" && node.column) write(CELL_SEPARATOR);
    if (node.type === "spoiler") write("▒▒▒");
    else if (node.type === "task") write(taskSign(node));
    else if (node.type === "command") write(`/${node.name}`);
    else if (node.type === "emoji") write(`:${node.name}:`);
    else if (node.type === "list") {
      for (const [index, item] of node.items.entries()) {
        write(bullet(node, index));
        item.forEach(visit);
        lineEnded = true;
      }
    } else if ("children" in node) node.children.forEach(visit);
    else write("text" in node ? node.text : name(node));
    lineEnded ||= isBlock(node);
  };
  nodes.forEach(visit);
  return text;
}

function fenced(source: string, at: number): { node: Node; end: number } | null {
  if (!source.startsWith("```", at)) return null;
  const close = source.indexOf("```", at + 3);
  if (close < 0) return null;
  const inner = source.slice(at + 3, close);
  if (!inner.trim()) return null;
  // A single word is the code, not its language.
  const language = /^[\w+#.-]{1,24}(?=\n+[^\n])/.exec(inner)?.[0] ?? "";
  const lines = inner.slice(language.length).split("\n");
  const text = lines.slice(lines.findIndex(Boolean), lines.findLastIndex(Boolean) + 1).join("\n");
  return { node: { type: "codeblock", language, text }, end: close + (source[close + 3] === "\n" ? 4 : 3) };
}

const QUOTE_REST = / *>>> /y;
const QUOTE_LINE = / *> ([^\n]*)\n?/y;
const HEADING = /(#{1,3}|-#) +(\S[^\n]*)\n?/y;
const ITEM = /( *)(?:[-*]|(\d{1,9})\.) +(\S[^\n]*)\n?/y;
const TASK = /^\[([ xX])\] +(?=\S)/;

function block(source: string, at: number, place: Place): { node: Node; end: number } | null {
  const next = { ...place, depth: place.depth + 1 };
  if (source[at] === "|") return table(source, at, next);
  const heading = matchAt(HEADING, source, at);
  if (!heading) return (place.quoted ? null : quote(source, at, next)) ?? list(source, at, next);
  const [line, mark = "", text = ""] = heading;
  const children = read(text, next);
  const level = mark.length as 1 | 2 | 3;
  const node: Node = mark === "-#" ? { type: "subtext", children } : { type: "heading", level, children };
  return { node, end: at + line.length };
}

function table(source: string, at: number, place: Place): { node: Node; end: number } | null {
  const found = findTable(source, at);
  if (!found) return null;
  const rows = found.rows.map((cells, index): Node => {
    const children = cells.map((text, column): Node => {
      const alignment = found.alignments[column] ?? "start";
      return { type: "cell", column, isHeader: index === 0, alignment, children: read(text, place) };
    });
    return { type: "row", children };
  });
  return { node: { type: "table", children: rows }, end: found.end };
}

function quote(source: string, at: number, place: Place): { node: Node; end: number } | null {
  const rest = matchAt(QUOTE_REST, source, at);
  const lines = rest ? [source.slice(at + rest[0].length)] : [];
  let end = rest ? source.length : at;
  for (let line; (line = matchAt(QUOTE_LINE, source, end)); end += line[0].length) lines.push(line[1] as string);
  if (!lines.length) return null;
  return { node: { type: "quote", children: read(lines.join("\n"), { ...place, quoted: true }, true) }, end };
}

function list(source: string, at: number, place: Place): { node: Node; end: number } | null {
  const first = matchAt(ITEM, source, at);
  if (!first) return null;
  const ordered = first[2] !== undefined;
  const items: Node[][] = [];
  const numbers: number[] = [];
  let end = at;
  let itemIndent = Infinity;
  for (let found; (found = matchAt(ITEM, source, end)); ) {
    const [line, indent = "", number, text = ""] = found;
    if (indent.length > itemIndent) {
      // Indented lines belong to the item before.
      let nested = "";
      while (source.startsWith(indent, end)) {
        const lineEnd = source.indexOf("\n", end) + 1 || source.length;
        nested += source.slice(end + indent.length, lineEnd);
        end = lineEnd;
      }
      items.at(-1)?.push(...read(nested.replace(/\n$/, ""), place, true));
      continue;
    }
    if ((number !== undefined) !== ordered) break;
    const task = TASK.exec(text);
    const content = read(text.slice(task?.[0].length), place);
    items.push(task ? [{ type: "task", done: task[1] !== " " }, ...content] : content);
    numbers.push(Number(number ?? 1));
    itemIndent = indent.length;
    end += line.length;
  }
  const start = numbers[0] as number;
  // "1." before every item asks for automatic numbers.
  const counts = numbers.every((number) => number === 1) || numbers.every((number, index) => number === start + index);
  return { node: { type: "list", ordered, start, items, ...(!counts && { numbers }) }, end };
}

/** A line break, or one character and all after it that begin nothing. */
const PLAIN = /\n|[^][^\\`<@[h|*_~¯$#\n]*/y;
/** The shrug keeps its arm, although the backslash looks like an escape. */
export const SHRUG = "¯\\_(ツ)_/¯";

// All patterns below are sticky: `matchAt` tries them at one place, without copying the rest of the text.
const TAG =
  /<(?:@!?(\d{1,20})|@&(\d{1,20})|#(\d{1,20})|(a?):(\w{1,32}):(\d{1,20})|t:(-?\d{1,13})(?::([tTdDfFsSR]))?|\/([^\s<>:]{1,64}(?: [^\s<>:]{1,64}){0,2}):(\d{1,20})|id:(customize|browse|guide|linked-roles)(?::\d{1,20})?)>/y;
const ANGLED = /<((?:https?:\/\/|mailto:)[^\s<>]{1,2000})>/y;
/** Full-width punctuation and double quotes end an address: they belong to the sentence around it. */
const BARE = /https?:\/\/[^\s<“”«»、。〈〉《》「」『』【】〔〕〖〗！（），．：；？［］｛｝｡｢｣､]{1,2000}/y;
const EVERYONE = /@(?:everyone|here)/y;
/** Six or eight digits are a color. */
const ISSUE = /(?<![\w&#/<\xc0-\u1fff]|color: ?)#[1-9](?:\d{6}|\d{0,4})(?![\w\xc0-\u1fff]|\ufe0f|\u20e3)/y;
export const MASKED =
  /\[((?:\\.|[^[\]\\\n]|\[[^[\]\\\n]{0,100}\]){1,500})\]\(<?((?:https?:\/\/|mailto:)[^\s()<>]*(?:\([^\s()<>]*\)[^\s()<>]*)*)>?(?: "[^"\n]{0,500}"| '[^'\n]{0,500}')?\)/y;

/** Read blocks and inline markup in one pass, so that a spoiler can contain a list or a code block. */
function read(source: string, place: Place, startsLine = false): Node[] {
  const out: Node[] = [];
  const marks = new Marks(source);
  let text = "";
  let at = 0;
  const add = (node: Node, end: number) => {
    if (text) out.push({ type: "text", text });
    text = "";
    out.push(node);
    at = end;
  };
  while (at < source.length) {
    const char = source[at] as string;
    const mayStartBlock = place.blocks && place.depth < DEEPEST && (at ? source[at - 1] === "\n" : startsLine);
    const found = (place.blocks && fenced(source, at)) || (mayStartBlock && block(source, at, place));
    if (found) {
      if (found.node.type !== "codeblock" && text.endsWith("\n")) text = text.slice(0, -1);
      add(found.node, found.end);
      continue;
    }
    if (source.startsWith(SHRUG, at)) {
      text += SHRUG;
      at += SHRUG.length;
      continue;
    }
    if (char === "\\" && /[!-/:-@[-`{-~]/.test(source[at + 1] ?? "")) {
      text += source[at + 1];
      at += 2;
      continue;
    }
    if (char === "`") {
      const code = marks.code(at);
      if (code) {
        add({ type: "code", text: code.text }, code.end);
        continue;
      }
    }
    // Math is a code span between dollar signs. Dollar signs alone are prices.
    if (char === "$" && source[at + 1] === "`" && source[at + 2] !== "`") {
      const code = marks.code(at + 1);
      if (code && source[code.end] === "$") {
        add({ type: "math", text: code.text }, code.end + 1);
        continue;
      }
    }
    if (char === "#" && !place.linked) {
      const issue = matchAt(ISSUE, source, at);
      if (issue) {
        add({ type: "issue", text: issue[0] }, at + issue[0].length);
        continue;
      }
    }
    if (char === "<") {
      const tag = matchAt(TAG, source, at);
      if (tag) {
        add(tagged(tag), at + tag[0].length);
        continue;
      }
      const url = place.linked ? null : matchAt(ANGLED, source, at);
      const safe = url && safeUrl(url[1] as string);
      if (url && safe) {
        add({ type: "link", url: safe, children: [{ type: "text", text: url[1] as string }] }, at + url[0].length);
        continue;
      }
    }
    if (char === "@") {
      const everyone = matchAt(EVERYONE, source, at);
      if (everyone) {
        add({ type: "everyone", text: everyone[0] as "@here" }, at + everyone[0].length);
        continue;
      }
    }
    if (char === "[" && !place.linked) {
      const masked = matchAt(MASKED, source, at);
      const safe = masked && safeUrl(masked[2] as string);
      if (masked && safe) {
        const children = read(masked[1] as string, { ...place, depth: place.depth + 1, linked: true, blocks: false });
        add({ type: "link", url: safe, children }, at + masked[0].length);
        continue;
      }
    }
    if (char === "h" && !place.linked && !/\w/.test(source[at - 1] ?? "")) {
      const bare = matchAt(BARE, source, at);
      const url = bare && trimmed(bare[0]);
      const safe = url && safeUrl(url);
      if (url && safe) {
        add({ type: "link", url: safe, children: [{ type: "text", text: url }] }, at + url.length);
        continue;
      }
    }
    const pair = "|*_~".includes(char) && place.depth < DEEPEST ? paired(source, at, marks) : null;
    if (pair) {
      const children = read(pair.inner, { ...place, depth: place.depth + 1 });
      add({ type: pair.type, children }, pair.end);
      continue;
    }
    const run = (matchAt(PLAIN, source, at) as RegExpExecArray)[0];
    text += run;
    at += run.length;
  }
  if (text) out.push({ type: "text", text });
  return out;
}

function tagged(tag: RegExpExecArray): Node {
  if (tag[1]) return { type: "user", id: tag[1] };
  if (tag[2]) return { type: "role", id: tag[2] };
  if (tag[3]) return { type: "channel", id: tag[3] };
  if (tag[6]) return { type: "emoji", id: tag[6], name: tag[5] as string, animated: tag[4] === "a" };
  if (tag[11]) return { type: "page", page: tag[11] as "guide" };
  if (tag[10]) return { type: "command", name: tag[9] as string, commandId: tag[10] };
  return { type: "time", seconds: Number(tag[7]), style: tag[8] ?? "f" };
}

/** Find a pair of marks that opens here. An underscore inside a word is no mark. */
export function paired(source: string, at: number, marks: Marks) {
  for (const [mark, type] of PAIRS) {
    if (!source.startsWith(mark, at)) continue;
    const single = mark.length === 1;
    if (mark === "_" && IN_WORD.test(source[at - 1] ?? "")) continue;
    // Bots write "_ _" or "** **" for an empty line.
    if (source.startsWith("_ _", at) && !IN_WORD.test(source[at + 3] ?? "")) return { type, inner: " ", end: at + 3 };
    if (single && /\s/.test(source[at + 1] ?? " ")) continue;
    const close = marks.closing(at + mark.length, mark);
    if (close < 0) continue;
    // In "***a** b*", the single mark is the outer one.
    const outerClose = mark === "**" && source[at + 2] === "*" ? marks.closing(at + 3, "*") : -1;
    if (outerClose > close + 1) return { type: "italic" as const, inner: source.slice(at + 1, outerClose), end: outerClose + 1 };
    const inner = source.slice(at + mark.length, close);
    return { type, inner, end: close + mark.length };
  }
  return null;
}

/** Return a bare URL without the punctuation that ends the sentence around it. */
function trimmed(url: string): string {
  let end = url.length;
  let open = count(url, "(") - count(url, ")");
  for (;;) {
    const last = url[end - 1] as string;
    if (last === ")" && open < 0) open += 1;
    else if (!/[.,:;!?"']|[^\x00-\x7f]/.test(last) || !/\p{P}/u.test(last)) return url.slice(0, end);
    end -= 1;
  }
}

function count(text: string, char: string): number {
  return text.split(char).length - 1;
}

/** Maximum emoji in a message that shows them large. */
const MOST_LARGE = 30;

/** Return how many emoji a text has if it has nothing else; Infinity if it has other text too. */
export function countEmoji(text: string): number {
  // Most texts are settled without the full emoji pattern, which takes 10 ms to compile.
  if (/[^\s\p{Emoji_Component}\p{Extended_Pictographic}]/u.test(text)) return Infinity;
  if (!text.trim()) return 0;
  const oneEmoji = /\p{RGI_Emoji}|\p{Extended_Pictographic}\ufe0f?|\s+/vy;
  let found = 0;
  // One emoji at a time, and never back: a single pattern for all of them takes exponential time.
  for (let at = 0; at < text.length && found <= MOST_LARGE; at = oneEmoji.lastIndex) {
    const one = matchAt(oneEmoji, text, at);
    if (!one) return Infinity;
    if (one[0].trim()) found += 1;
  }
  return found;
}

/** Return whether a message is only a few emoji, which are then shown large. */
export function onlyEmoji(nodes: Node[]): boolean {
  let found = 0;
  for (const node of nodes) {
    if (node.type === "emoji") found += 1;
    else if (node.type === "text") found += countEmoji(node.text);
    else return false;
    if (found > MOST_LARGE) return false;
  }
  return found > 0;
}
