import { expect, test } from "vitest";
import { type Node, parse } from "../markup/markdown.ts";
import { plainDoc, reformat } from "./document.ts";
import type { Edit } from "./format.ts";
import { glyphsOf, lookOf } from "./look.ts";
import { findSpans, type Style } from "./spans.ts";
import { overlaps } from "./syntax.ts";
import { hasStyle, toggle, toggleQuote } from "./toggle.ts";

const CASES = 1500;
const STYLES: Style[] = ["bold", "italic", "underline", "strike", "spoiler", "code"];
const WORDS = [
  "a",
  "bc",
  "7",
  "é",
  " ",
  " ",
  " ",
  " ",
  "\n",
  ".",
  "https://a.example/b_c ",
  "[d](https://a.example)",
  "¯\\_(ツ)_/¯",
];
const MARKS = ["*", "**", "_", "__", "~", "~~", "|", "||", "`", "\\", "\\*", "# ", "- ", "> ", "**e f**", "*g*", "`h*`"];

/** Return selections in random texts, which are the same in every run. */
function randomEdits(seed: number): Edit[] {
  let state = seed;
  const below = (limit: number) => (state = (state * 48_271) % 0x7fff_ffff) % limit;
  const pick = (list: string[]) => list[below(list.length)] ?? "";
  const some = (count: number) => Array.from({ length: count }, () => pick(below(3) ? WORDS : MARKS)).join("");
  return Array.from({ length: CASES }, () => {
    const [before, after] = [some(below(4)), some(below(4))];
    const selected = `${some(below(3))}x${some(below(3))}`;
    return { text: before + selected + after, from: before.length, to: before.length + selected.length };
  });
}

function textIn(nodes: Node[]): string {
  const textOf = (node: Node) => {
    if (node.type === "list") return textIn(node.items.flat());
    if ("children" in node) return textIn(node.children);
    return "text" in node ? node.text : node.type;
  };
  return nodes.map(textOf).join("");
}

/** Return the characters that a reader sees. Blocks add and drop white space at their edges. */
const shownText = (text: string) => textIn(parse(text)).replace(/\s/g, "");

/** Code shows the marks of the styles and blocks that are selected. */
function becomesVerbatim(edit: Edit, style: Style): boolean {
  if (style !== "code" || hasStyle(edit, style)) return false;
  const spans = findSpans(edit.text).filter((span) => overlaps(span, edit) && span.style !== "code");
  return spans.length > 0 || edit.text.slice(edit.from, edit.to).includes("\n");
}

test.each(STYLES)("%s changes no character, and a second toggle restores the look", (style) => {
  const edits = randomEdits(STYLES.indexOf(style) + 1).filter((edit) => !becomesVerbatim(edit, style));
  let refusals = 0;
  for (const edit of edits) {
    const once = toggle(edit, style);
    const twice = toggle(once, style);
    const context = JSON.stringify([edit, once.text, twice.text]);
    expect.soft(shownText(once.text), context).toBe(shownText(edit.text));
    expect.soft(shownText(twice.text), context).toBe(shownText(edit.text));
    expect(reformat(reformat(plainDoc(edit.text), once.stripped ?? once.text), once.text).text).toBe(once.text);
    // A selection that has the style only in part gets it everywhere, and then loses it everywhere.
    const hadStyle = glyphsOf(edit.text).some((glyph) => glyph.styles.includes(style));
    if (!hadStyle) expect.soft(lookOf(twice.text), context).toBe(lookOf(edit.text));
    if (lookOf(once.text) === lookOf(edit.text)) refusals += 1;
  }
  // Markdown can't express some results, such as a style that reaches into a quote.
  expect(refusals / edits.length).toBeLessThan(0.01);
});

test("a quote changes no character", () => {
  for (const edit of randomEdits(7)) {
    const once = toggleQuote(edit);
    expect.soft(lookOf(once.text, "quote"), JSON.stringify(edit)).toBe(lookOf(edit.text, "quote"));
  }
});
