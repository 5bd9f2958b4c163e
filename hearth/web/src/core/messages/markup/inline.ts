// Trees for places that have one line or allow only emoji.
import { bullet, CELL_SEPARATOR, isBlock, type Node, parseInline, taskSign } from "./markdown.ts";

const SPACE: Node = { type: "text", text: " " };
const EMOJI_TAG = /(<a?:\w{1,32}:\d{1,20}>)/;

/** Return a tree without blocks. Flattening the source instead would pair marks that the full text does not pair. */
export function flatten(nodes: Node[]): Node[] {
  return nodes.flatMap((node): Node[] => {
    if (node.type === "codeblock") return [SPACE, { type: "code", text: node.text }, SPACE];
    if (node.type === "list") {
      const marker = (index: number): Node => ({ type: "text", text: ` ${bullet(node, index)}` });
      return [...node.items.flatMap((item, index) => flatten([marker(index), ...item])), SPACE];
    }
    if (node.type === "task") return [{ type: "text", text: taskSign(node) }];
    if (node.type === "cell") return flatten([{ type: "text", text: node.column ? CELL_SEPARATOR : "" }, ...node.children]);
    if (!("children" in node)) return [node];
    const children = flatten(node.children);
    return isBlock(node) ? [SPACE, ...children, SPACE] : [{ ...node, children }];
  });
}

/** Return the tree of a text in which only custom emoji are markup. */
export function parseEmoji(source: string): Node[] {
  return source.split(EMOJI_TAG).flatMap((text, index) => (index % 2 ? parseInline(text) : [{ type: "text", text }]));
}
