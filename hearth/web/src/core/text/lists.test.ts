// Tests of typed lists.
import { expect, test } from "vitest";
import { joinList, splitList, splitTokens } from "./lists.ts";

test.each([",", ";", "，", "、", "،", "؛", "；", "\t", "\r\n"])("%j separates entries", (separator) => {
  expect(splitList(["a b", " don't ", "", "a b"].join(separator))).toEqual(["a b", "don't"]);
  expect(splitTokens(`"a b${separator}c"`.replace("\n", ""))).toEqual(["a", "b", "c"]);
});

test.each(['"a", "b, c"', '"a" "b, c"', "„a“; « b, c »", "「a」「b, c」", "['a', 'b, c']", '[\n "a",\n "b, c"\n]'])(
  "%j loses its quotes",
  (text) => {
    expect(splitList(text)).toEqual(["a", "b, c"]);
  },
);

test("saved entries survive editing", () => {
  const entries = ["yes, sir", ";)", '"so"', "'tis", "dogs'", " cat", 'a "b"', "好，好"];
  for (const separator of ["\n", ", "]) expect(splitList(joinList(entries, separator))).toEqual(entries);
});

test("a pasted list loses its bullets and numbers", () => {
  expect(splitList('- a\n * *b*\r\n•\tc\n1. "d, e"\n2) f\n-g')).toEqual(["a", "*b*", "c", "d, e", "f", "-g"]);
  expect(splitList("9. November")).toEqual(["9. November"]);
  const saved = ["- a", "1. b"];
  expect(splitList(joinList(saved, "\n"))).toEqual(saved);
});
