// Turns the selected part of a rendered text back into Markdown. Mentions become plain names, which notify nobody.
import { escapeMarkdown } from "../../../core/messages/markup/escape.ts";
import { CELL_SEPARATOR, parseInline, taskSign } from "../../../core/messages/markup/markdown.ts";

const FENCE = "```";
/** Separates blocks. Any number of them make one line break. */
const BREAK = "\0";

const escapeLines = (text: string) => text.split("\n").map(escapeMarkdown).join("\n");
const fenced = (language: string, code: string) => (code.trim() ? `${BREAK}${FENCE}${language}\n${code}\n${FENCE}${BREAK}` : "");
const wrapped = (mark: string, inner: string) => (inner.trim() ? mark + inner + mark : inner);

/** Return whether a text stays one link in angle brackets. Otherwise, it could contain a mention. */
function isAddress(text: string): boolean {
  const [first, ...rest] = parseInline(`<${text}>`);
  return first?.type === "link" && !rest.length;
}

function selectedText(node: Node, range: Range): string {
  if (!range.intersectsNode(node)) return "";
  if (!(node instanceof Text)) return [...node.childNodes].map((child) => selectedText(child, range)).join("");
  const from = node === range.startContainer ? range.startOffset : 0;
  return node.data.slice(from, node === range.endContainer ? range.endOffset : undefined);
}

function write(node: Node, range: Range): string {
  if (!range.intersectsNode(node)) return "";
  const text = () => selectedText(node, range);
  if (!(node instanceof Element)) return escapeLines(text());
  const attribute = (name: string) => node.getAttribute(name) ?? "";
  if (node.matches("[data-tex][data-scrolls]")) return fenced("math", attribute("data-tex"));
  if (node.matches("[data-tex]")) return attribute("data-tex").includes("`") ? "" : `$\`${attribute("data-tex")}\`$`;
  if (node.matches("pre")) return fenced(attribute("data-language"), selectedText(node.querySelector("code") ?? node, range));
  if (node.matches("code") && !text().includes("`")) return wrapped("`", text());
  if (node.matches("a") && isAddress(text())) return `<${text()}>`;
  if (node.matches("img")) return escapeMarkdown(attribute("alt"));
  if (node.matches("[role=checkbox]")) return taskSign({ done: attribute("aria-checked") === "true" });
  const inner = [...node.childNodes].map((child) => write(child, range)).join("");
  if (node.matches("[data-spoiler]")) return wrapped("||", inner);
  if (node.matches("s")) return wrapped("~~", inner);
  if (node.matches("th, td")) return node.nextSibling && range.intersectsNode(node.nextSibling) ? inner + CELL_SEPARATOR : inner;
  if (node instanceof HTMLLIElement && inner) return `${BREAK}${bulletOf(node)} ${inner}${BREAK}`;
  return node.matches("p, blockquote, small, tr") ? BREAK + inner + BREAK : inner;
}

function bulletOf(item: HTMLLIElement): string {
  const list = item.parentElement;
  if (!(list instanceof HTMLOListElement)) return "-";
  return `${item.getAttribute("value") ?? list.start + [...list.children].indexOf(item)}.`;
}

/** Return the part of `root` that is in `range` as a block quote, or nothing if it's blank. */
export function quoteOf(root: Element, range: Range): string {
  const pieces = write(root, range).split(BREAK).filter(Boolean);
  const markdown = pieces.map((piece) => piece.replace(/\n$/, "")).join("\n");
  return markdown.trim() && markdown.trim().replace(/^/gm, "> ");
}
