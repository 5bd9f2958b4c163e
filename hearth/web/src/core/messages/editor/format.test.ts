import { describe, expect, test } from "vitest";
import { type Edit, link, nextLine, type Style, toggle } from "./format.ts";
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
  ])("%s: %s → %s", (style, before, after) => {
    expect(shown(toggle(edit(before), style))).toBe(after);
  });
});

test.each([
  ["see |this|", undefined, "see [this](|)"],
  ["see |this| now", "https://a.example/b", "see [this](https://a.example/b)| now"],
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
