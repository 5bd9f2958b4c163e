import { expect, test } from "vitest";
import { bestMatches, isClearMatch, triggerAt } from "./completion.ts";
import { codeAt } from "./syntax.ts";

test.each([
  ["hi @", ""],
  ["hi @Ann L", "Ann L"],
  ["你好@小", "小"],
  ["**#gen", "gen"],
  ["+:tad", "tad"],
  ["🎉:tad", "tad"],
  ["это :огонь", "огонь"],
  ["＠さくら", "さくら"],
  ["don`t @an", "an"],
])("%s suggests", (text, query) => expect(triggerAt(text, text.length)?.query).toBe(query));

test.each([
  "me@an",
  "@ann ",
  "# Title",
  "C#",
  "10:30",
  ":p",
  "std::map",
  "Ответ:да",
  "昼食:寿司",
  "`@an",
  "```\n#inc",
  "https://a.b/#gen",
])("%s suggests nothing", (text) => expect(triggerAt(text, text.length)).toBeUndefined());

test.each([
  [":DD", "ddr", false],
  [":oo", "oops", false],
  [":30", "30_minutes", false],
  ["#1", "1st-floor", false],
  ["@", "ann", false],
  ["@home", "thomes", false],
  [":+1", "+1", true],
  [":smi", "smile", true],
  ["@zoe", "Zoë", true],
  ["#clips", "🎬-clips", true],
])("Enter after %s takes %s: %s", (text, name, expected) => {
  const trigger = triggerAt(text, text.length);
  expect(trigger && isClearMatch(trigger, [name])).toBe(expected);
});

test("the quality of a match counts before its priority", () => {
  const priority = (name: string) => name.length;
  const matches = bestMatches(["Joanna", "Jo Ann", "Anna", "Annika", "Bob", "ann"], "ann", (name) => [name], priority);
  expect(matches).toEqual(["ann", "Annika", "Anna", "Jo Ann", "Joanna"]);
});

test.each([
  ["```py|", "block"],
  ["```\na|\n```", "block"],
  ["```\na\n```|", undefined],
  ["\\`\\`\\`|", undefined],
  ["`a|`", "inline"],
])("the caret in %j is in %s code", (text, kind) => expect(codeAt(text, text.indexOf("|"))).toBe(kind));
