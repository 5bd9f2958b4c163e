import { expect, test } from "vitest";
import { isBlock, parse, parseInline, plain } from "./markdown.ts";
import { styled } from "../../time/time.ts";
import { isolate } from "./bidi.ts";
import { flatten, parseEmoji } from "./inline.ts";
import { classifyLink, needsConfirmation } from "./linkSafety.ts";

test.each([
  ["3. yes\n7. no\n12. maybe", "3. yes\n7. no\n12. maybe"],
  ["3. bronze\n2. silver", "3. bronze\n2. silver"],
  ["1. a\n1. b", "1. a\n2. b"],
  [" - a\n - *b*", "• a\n• b"],
  ["报告_最终_版本.docx año_niño_él.txt", "报告_最终_版本.docx año_niño_él.txt"],
  ["||```\nsecret\n```||", "▒▒▒"],
  ["||ending:\n- secret\n> secret\n# secret||", "▒▒▒"],
  ["# a || b\nc || d", "a || b\nc || d"],
  ["<id:customize> <t:1:s>", "page time"],
])("%j reads %j, also in one line", (source, expected) => {
  expect(plain(parse(source), (node) => node.type)).toBe(expected);
  const line = flatten(parse(source));
  expect(line.some(isBlock)).toBe(false);
  expect(plain(line, (node) => node.type).trim()).toBe(expected.replaceAll("\n", " "));
});

test("titles have no blocks, and statuses only emoji", () => {
  expect(parseInline("1. **a**").map((node) => node.type)).toEqual(["text", "bold"]);
  expect(parseEmoji("**a** <:b:1> <@2>").map((node) => node.type)).toEqual(["text", "emoji", "text"]);
});

test("a timestamp beyond the calendar does not throw", () => {
  expect(styled(9_999_999_999_999, "F", 0)).toBe("Invalid date");
});

test("only right-to-left names are isolated", () => {
  expect(["Zoë", "ليلى"].map(isolate)).toEqual(["Zoë", "\u2068ليلى\u2069"]);
});

test.each([
  ["https://a.test/x", "bare"],
  ["a.test/x", "bare"],
  ["the docs", "masked"],
  ["main.py", "masked"],
  ["https://bank.test", "misleading"],
  ["https:**/**/bank.test", "misleading"],
  ["https:\u200b//bank.test", "misleading"],
  ["ｗｗｗ．bank.test", "misleading"],
  ["log in at example.com", "misleading"],
  ["bank.test/login", "misleading"],
  ["\u200b ", "misleading"],
])("the label %j is %s", (label, expected) => {
  const kinds = parse(`[${label}](https://a.test/x)`).map((node) => node.type === "link" && classifyLink(node));
  expect(kinds).toEqual([expected]);
});

test.each([
  ["https://a.test/", true, false],
  ["https://a.test/", false, true],
  ["https://trusted.test/x", false, false],
  ["https://trusted.test.a.test/", false, true],
  ["https://trusted.test@a.test/", true, true],
  ["https://b\u0430nk.test/", true, true],
])("%s (bare: %s) needs confirmation: %s", (url, bare, expected) => {
  expect(needsConfirmation(new URL(url), bare, ["trusted.test"])).toBe(expected);
});
