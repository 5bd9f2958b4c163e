import { describe, expect, test } from "vitest";
import { plainDoc, reformat } from "./document.ts";
import { type Edit, link, nextLine } from "./format.ts";
import type { Style } from "./spans.ts";
import { hasStyle, toggle, toggleQuote } from "./toggle.ts";
import { addressIn } from "../links.ts";

/** Read a text whose selection stands between two bars; one bar is a caret. */
function edit(text: string): Edit {
  const [before = "", inner, after] = text.split("|");
  if (after === undefined) return { text: before + (inner ?? ""), from: before.length, to: before.length };
  return { text: before + inner + after, from: before.length, to: before.length + (inner ?? "").length };
}

function shown({ text, from, to }: Edit): string {
  return from === to ? `${text.slice(0, from)}|${text.slice(from)}` : `${text.slice(0, from)}|${text.slice(from, to)}|${text.slice(to)}`;
}

describe("toggle", () => {
  test.each<[Style, string, string]>([
    ["bold", "a |word| b", "a **|word|** b"],
    ["bold", "a **|word|** b", "a |word| b"],
    ["bold", "a |**word**| b", "a |word| b"],
    ["bold", "a| word |b", "a **|word|** b"],
    ["bold", "|", "**|**"],
    ["bold", "**|**", "|"],
    ["bold", "**word|** b", "**word**| b"],
    ["italic", "**|word|**", "***|word|***"],
    ["italic", "***|word|***", "**|word|**"],
    ["bold", "***|word|***", "*|word|*"],
    ["bold", "*|word|*", "***|word|***"],
    ["italic", "*|word|*", "|word|"],
    ["underline", "|a|", "__|a|__"],
    ["strike", "~~|a|~~", "|a|"],
    ["code", "|a|", "`|a|`"],
    ["code", "|a\nb|", "```\n|a\nb|\n```"],
    ["code", "```\n|a\nb|\n```", "|a\nb|"],
    ["code", "```py\na |b|\n```", "a |b|"],
    ["italic", "**|**", "***|***"],
    ["bold", "**__|a|__**", "__|a|__"],
    ["bold", "|__**a**__|", "|__a__|"],
    ["italic", "_|a|_", "|a|"],
    ["bold", "**a |b| c**", "**a** |b| **c**"],
    ["bold", "**|a| b**", "|a| **b**"],
    ["bold", "|a **b** c|", "**|a b c|**"],
    ["bold", "|**a** b **c**|", "**|a b c|**"],
    ["bold", "**a |b** c|", "**a |b c|**"],
    ["bold", "~~a |b~~ c|", "**~~a |b~~ c|**"],
    ["bold", "`a |b|`", "**`a |b|`**"],
    ["bold", "https://|a|.example", "**https://|a|.example**"],
    ["bold", "|a\nb|", "**|a\nb|**"],
    ["bold", "|**a\nb**|", "|a\nb|"],
    ["bold", "|- a\n- b|", "- **|a**\n- **b|**"],
    ["bold", "- **|a**\n- **b|**", "- |a\n- b|"],
    ["italic", "|# a|", "# *|a|*"],
    ["italic", "|2*3 is six|", "*|2\\*3 is six|*"],
    ["italic", "*|2\\*3 is six|*", "|2*3 is six|"],
    ["bold", "|2*3 is six|", "**|2*3 is six|**"],
    ["bold", "|C:\\dir\\|", "**|C:\\dir\\\\|**"],
    ["italic", "2*3=|6|", "2\\*3=*|6|*"],
    ["bold", "**a**|b|", "**a|b|**"],
    ["bold", "*a*|b|", "**|*a*b|**"],
    ["bold", "**a|b|c**", "**a**|b|**c**"],
    ["bold", "**|# a|**", "|\\# a|"],
    ["bold", "|- 2*3\n- 4*5|", "- **|2*3**\n- **4*5|**"],
    ["bold", "[a |b](https://a.example) c|", "**[a |b](https://a.example) c|**"],
    ["code", "|it`s|", "``|it`s|``"],
    ["code", "|__init__|", "`|__init__|`"],
    ["code", "*|2\\*3|*", "*`|2*3|`*"],
    ["code", "`|a*b*c|`", "|a*b\\*c|"],
  ])("%s: %s → %s", (style, before, after) => {
    const result = toggle(edit(before), style);
    expect(shown(result)).toBe(after);
    if (result.from < result.to) expect(hasStyle(result, style)).toBe(!hasStyle(edit(before), style));
    const stripped = reformat(plainDoc(edit(before).text), result.stripped ?? result.text);
    expect(reformat(stripped, result.text).text).toBe(result.text);
  });

  test("a selection may reach past the text", () => {
    expect(hasStyle({ text: "a", from: 0, to: 9 }, "bold")).toBe(false);
  });

  test("styles come off in any order", () => {
    const styles: Style[] = ["bold", "italic", "underline", "strike", "spoiler"];
    for (const first of styles) {
      for (const second of styles.filter((style) => style !== first)) {
        const both = toggle(toggle(edit("a |b c| d"), first), second);
        expect(styles.filter((style) => hasStyle(both, style)).toSorted()).toEqual([first, second].toSorted());
        expect(shown(toggle(toggle(both, first), second))).toBe("a |b c| d");
      }
    }
  });

  test.each([
    ["a |b\nc|\nd", "> a |b\n> c|\nd"],
    ["|a\n|b", "> |a\n|b"],
    ["> |a\nb|", "> |a\n> b|"],
    ["|> a\n> b|", "|a\nb|"],
    [">>> |a|", "|a|"],
    ["**a\n|b|**", "> **a\n> |b|**"],
  ])("quote: %s → %s", (before, after) => {
    expect(shown(toggleQuote(edit(before)))).toBe(after);
  });
});

test.each([
  ["see |this|", undefined, "see [this](|)"],
  ["see |this| now", "https://a.example/b", "see [this](https://a.example/b)| now"],
  ["|a] b|", undefined, "[a\\] b](|)"],
  ["see |https://a.example/|", undefined, "see [|](https://a.example/)"],
])("link: %s", (before, address, after) => {
  expect(shown(link(edit(before), address))).toBe(after);
});

test.each([
  ["https://a.example/b?c=d", true],
  [" https://a.example/ ", true],
  ["two https://a.example/", false],
  ["javascript:alert(1)", false],
  ["a.example", false],
])("address: %s", (text, is) => {
  expect(addressIn(text) !== undefined).toBe(is);
});

test.each([
  ["- a|", "- a\n- |"],
  ["1. a\n2. b|", "1. a\n2. b\n3. |"],
  ["  * a|\nc", "  * a\n  * |\nc"],
  ["> a|", "> a\n> |"],
  ["- a\n- |", "- a\n|"],
  ["- a|b", "- a\n- |b"],
  ["a|", null],
  ["-a|", null],
  ["```\n- a|", null],
  ["```\na\n```\n- a|", "```\na\n```\n- a\n- |"],
])("next line: %s", (before, after) => {
  const found = nextLine(edit(before));
  expect(found && shown(found)).toBe(after);
});
