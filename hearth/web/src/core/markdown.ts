// Discord's dialect of Markdown, from text to a tree. parts/Markdown.tsx shows the tree; nothing here makes HTML.
import { IN_WORD, Marks } from "./marks.ts";

export type Node =
  | { type: "text"; text: string }
  | { type: "bold" | "italic" | "underline" | "strike" | "spoiler" | "quote" | "subtext"; children: Node[] }
  | { type: "heading"; level: 1 | 2 | 3; children: Node[] }
  | { type: "list"; ordered: boolean; start: number; items: Node[][] }
  | { type: "code"; text: string }
  | { type: "codeblock"; language: string; text: string }
  | { type: "link"; url: string; children: Node[] }
  | { type: "user" | "role" | "channel"; id: string }
  | { type: "command"; name: string; commandId: string }
  | { type: "everyone"; text: "@everyone" | "@here" }
  | { type: "emoji"; id: string; name: string; animated: boolean }
  | { type: "time"; seconds: number; style: string };

/** Types of nodes that stand on lines of their own. */
const BLOCKS = new Set<Node["type"]>(["heading", "list", "quote", "subtext", "codeblock"]);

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
}

/** Return the tree of a message's text. */
export function parse(source: string): Node[] {
  return blocks(source, { depth: 0, quoted: false, linked: false });
}

/** Return an address as a browser follows it, or null if it must not become a link. */
export function safeUrl(text: string): string | null {
  if (!URL.canParse(text)) return null;
  const url = new URL(text);
  return SCHEMES.has(url.protocol) ? url.href : null;
}

/** Return the text of a tree without its marks; `name` gives the names of mentions, and times. */
export function plain(nodes: Node[], name: (node: Node) => string): string {
  const one = (node: Node): string => {
    switch (node.type) {
      case "text":
      case "code":
      case "codeblock":
      case "everyone":
        return node.text;
      case "spoiler":
        return "▒▒▒";
      case "list":
        return node.items.map((item) => `• ${item.map((part) => (part.type === "list" ? "\n" : "") + one(part)).join("")}`).join("\n");
      case "user":
      case "role":
      case "channel":
      case "time":
        return name(node);
      case "command":
        return `/${node.name}`;
      case "emoji":
        return `:${node.name}:`;
      default:
        return plain(node.children, name);
    }
  };
  let text = "";
  for (const [at, node] of nodes.entries()) {
    const apart = BLOCKS.has(node.type) || BLOCKS.has(nodes[at - 1]?.type ?? "text");
    if (apart && text && !text.endsWith("\n")) text += "\n";
    text += one(node);
  }
  return text;
}

function blocks(source: string, place: Place): Node[] {
  const out: Node[] = [];
  const marks = new Marks(source);
  let at = 0;
  let text = "";
  const flush = () => {
    if (text) out.push(...inline(text, place));
    text = "";
  };
  const add = (node: Node) => {
    flush();
    out.push(node);
  };
  while (at < source.length) {
    const fence = fenced(source, at);
    if (fence) {
      add(fence.node);
      at = fence.end;
      if (source[at] === "\n") at += 1;
      continue;
    }
    const lineStart = at === 0 || source[at - 1] === "\n";
    const found = lineStart && place.depth < DEEPEST ? block(source, at, place) : null;
    if (found) {
      if (text.endsWith("\n")) text = text.slice(0, -1);
      add(found.node);
      at = found.end;
      continue;
    }
    const skip = atom(source, at, marks);
    text += source.slice(at, at + skip);
    at += skip;
  }
  flush();
  return out;
}

/** Characters that mean nothing in any line. The parser takes them in one step. */
const PLAIN_BLOCK = /[^\\`\n]+/y;

/** Return how many characters belong together: an escape, a whole code span, or plain text within a line. */
function atom(source: string, at: number, marks: Marks): number {
  if (source[at] === "\\" && at + 1 < source.length) return 2;
  if (source[at] === "`" && !source.startsWith("```", at)) {
    const end = marks.code(at);
    if (end) return end.end - at;
  }
  return matchAt(PLAIN_BLOCK, source, at)?.[0].length ?? 1;
}

function fenced(source: string, at: number): { node: Node; end: number } | null {
  if (!source.startsWith("```", at)) return null;
  const close = source.indexOf("```", at + 3);
  if (close < 0) return null;
  let inner = source.slice(at + 3, close);
  if (!inner.trim()) return null;
  let language = "";
  const head = /^([\w+#.-]{1,24})\n/.exec(inner);
  if (head) {
    language = head[1] as string;
    inner = inner.slice(head[0].length);
  } else inner = inner.replace(/^\n/, "");
  return { node: { type: "codeblock", language, text: inner.replace(/\n$/, "") }, end: close + 3 };
}

function block(source: string, at: number, place: Place): { node: Node; end: number } | null {
  const next = { ...place, depth: place.depth + 1 };
  const lineEnd = (from: number) => {
    const end = source.indexOf("\n", from);
    return end < 0 ? source.length : end;
  };
  if (!place.quoted && source.startsWith(">>> ", at)) {
    const children = blocks(source.slice(at + 4), { ...next, quoted: true });
    return { node: { type: "quote", children }, end: source.length };
  }
  if (!place.quoted && source.startsWith("> ", at)) {
    const lines: string[] = [];
    let end = at;
    while (source.startsWith("> ", end)) {
      const stop = lineEnd(end);
      lines.push(source.slice(end + 2, stop));
      end = Math.min(stop + 1, source.length);
    }
    const children = blocks(lines.join("\n"), { ...next, quoted: true });
    return { node: { type: "quote", children }, end };
  }
  const stop = lineEnd(at);
  const line = source.slice(at, stop);
  const end = Math.min(stop + 1, source.length);
  const heading = /^(#{1,3}) +(\S.*)$/.exec(line);
  if (heading) {
    const level = (heading[1] as string).length as 1 | 2 | 3;
    return { node: { type: "heading", level, children: inline(heading[2] as string, next) }, end };
  }
  const small = /^-# +(\S.*)$/.exec(line);
  if (small) return { node: { type: "subtext", children: inline(small[1] as string, next) }, end };
  const item = /^(?:[-*]|(\d{1,9})\.) +(\S.*)$/;
  const first = item.exec(line);
  if (!first) return null;
  const ordered = first[1] !== undefined;
  const items: Node[][] = [];
  let from = at;
  while (from < source.length) {
    const close = lineEnd(from);
    const found = item.exec(source.slice(from, close));
    const deeper = found || !items.length ? null : /^ +(?=(?:[-*]|\d{1,9}\.) +\S)/.exec(source.slice(from, close));
    if (deeper) {
      // Indented lines belong to the item before.
      const inner: string[] = [];
      while (from < source.length && source.startsWith(deeper[0], from)) {
        const stop = lineEnd(from);
        inner.push(source.slice(from + deeper[0].length, stop));
        from = Math.min(stop + 1, source.length);
      }
      items.at(-1)?.push(...blocks(inner.join("\n"), next));
      continue;
    }
    if (!found || (found[1] !== undefined) !== ordered) break;
    items.push(inline(found[2] as string, next));
    from = Math.min(close + 1, source.length);
  }
  return { node: { type: "list", ordered, start: Number(first[1] ?? 1), items }, end: from };
}

/** One character, and all after it that begin nothing. */
const PLAIN = /[^][^\\`<@[h|*_~]*/y;

// All patterns below are sticky: `matchAt` tries them at one place, without copying the rest of the text.
const TAG =
  /<(?:@!?(\d{1,20})|@&(\d{1,20})|#(\d{1,20})|(a?):(\w{1,32}):(\d{1,20})|t:(-?\d{1,13})(?::([tTdDfFR]))?|\/([^\s<>:]{1,64}(?: [^\s<>:]{1,64}){0,2}):(\d{1,20}))>/y;
const ANGLED = /<((?:https?:\/\/|mailto:)[^\s<>]{1,2000})>/y;
/** Full-width punctuation and double quotes end an address: they belong to the sentence around it. */
const BARE = /https?:\/\/[^\s<“”«»、。〈〉《》「」『』【】〔〕〖〗！（），．：；？［］｛｝｡｢｣､]{1,2000}/y;
const EVERYONE = /@(?:everyone|here)/y;
const MASKED = /\[((?:\\.|[^[\]\\\n]){1,500})\]\(<?((?:https?:\/\/|mailto:)[^\s()<>]*(?:\([^\s()<>]*\)[^\s()<>]*)*)>?\)/y;

function matchAt(pattern: RegExp, source: string, at: number): RegExpExecArray | null {
  pattern.lastIndex = at;
  return pattern.exec(source);
}

function inline(source: string, place: Place): Node[] {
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
        const children = inline(masked[1] as string, { ...place, depth: place.depth + 1, linked: true });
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
      const children = inline(pair.inner, { ...place, depth: place.depth + 1 });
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
  if (tag[10]) return { type: "command", name: tag[9] as string, commandId: tag[10] };
  return { type: "time", seconds: Number(tag[7]), style: tag[8] ?? "f" };
}

/** Find a pair of marks that opens here. An underscore inside a word is no mark. */
function paired(source: string, at: number, marks: Marks) {
  for (const [mark, type] of PAIRS) {
    if (!source.startsWith(mark, at)) continue;
    const single = mark.length === 1;
    if (mark === "_" && IN_WORD.test(source[at - 1] ?? "")) continue;
    if (single && /\s/.test(source[at + 1] ?? " ")) continue;
    const close = marks.closing(at + mark.length, mark);
    if (close < 0) continue;
    const inner = source.slice(at + mark.length, close);
    if (!inner.trim() && type !== "spoiler") continue;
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

const ONE_EMOJI = /\p{RGI_Emoji}|\p{Extended_Pictographic}\ufe0f?|\s+/vy;
/** Maximum emoji in a message that shows them large. */
const MOST_LARGE = 30;

/** Return how many emoji a text has if it has nothing else; Infinity if it has other text too. */
export function countEmoji(text: string): number {
  // Most texts have a letter. That is quicker to find than the first emoji.
  if (/[a-z]/i.test(text)) return Infinity;
  let found = 0;
  // One emoji at a time, and never back: a single pattern for all of them takes exponential time.
  for (let at = 0; at < text.length && found <= MOST_LARGE; at = ONE_EMOJI.lastIndex) {
    const one = matchAt(ONE_EMOJI, text, at);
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
