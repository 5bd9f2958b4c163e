// Describes the look of a rendered text, so that two texts can be compared.
import { type Node, parse } from "../markup/markdown.ts";

/** A visible character, or a mention, with the styles and blocks that it is in. */
export interface Glyph {
  text: string;
  styles: string[];
}

function glyphsIn(nodes: Node[], styles: string[]): Glyph[] {
  return nodes.flatMap((node): Glyph[] => {
    if (node.type === "list") return glyphsIn(node.items.flat(), [...styles, "list"]);
    if (node.type === "link") return glyphsIn(node.children, styles);
    if ("children" in node) return glyphsIn(node.children, [...styles, node.type]);
    if (!("text" in node)) return [{ text: JSON.stringify(node), styles }];
    const own = ["code", "codeblock", "math"].includes(node.type) ? [...styles, "code"] : styles;
    // A mark can't stand beside a space, so the style of spaces doesn't count.
    return Array.from(node.text.replace(/\s/g, ""), (text) => ({ text, styles: own }));
  });
}

export const glyphsOf = (text: string): Glyph[] => glyphsIn(parse(text), []);

/** Return a string that is equal for texts that look alike, apart from the `ignored` style. */
export function lookOf(text: string, ignored?: string): string {
  const describe = (glyph: Glyph) => [glyph.text, ...new Set(glyph.styles.filter((style) => style !== ignored).toSorted())];
  return glyphsOf(text).map(describe).join(" ");
}
