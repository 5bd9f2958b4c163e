// Tests of quiet hours and keywords.
import { expect, test } from "vitest";
import { isQuiet } from "./quiet.ts";
import { hasKeyword } from "./keywords.ts";

const NIGHT = [{ days: [0, 1, 2, 3, 4], start: "22:00", end: "07:00" }];
const at = (text: string) => Date.parse(text);

// 2026-12-18 is a Friday. Berlin is one hour ahead of UTC.
test.each([
  ["2026-12-18T20:59Z", false],
  ["2026-12-18T21:00Z", true],
  ["2026-12-19T05:59Z", true],
  ["2026-12-19T06:00Z", false],
  ["2026-12-19T21:30Z", false],
  ["2026-12-21T05:00Z", false],
  ["2026-12-21T22:00Z", true],
])("%s is quiet: %s", (when, quiet) => {
  expect(isQuiet(NIGHT, "Europe/Berlin", at(when))).toBe(quiet);
});

test("a period within a day ends on the same day", () => {
  const noon = [{ days: [5], start: "12:00", end: "13:00" }];
  expect(["11:59", "12:00", "13:00"].map((clock) => isQuiet(noon, "Nowhere/At_all", at(`2026-12-19T${clock}Z`)))).toEqual([false, true, false]);
  expect(isQuiet([], "UTC", 0)).toBe(false);
});

test.each([
  ["The Kiln is hot", ["kiln"], true],
  ["the kilns are hot", ["kiln"], false],
  ["Über den Ofen", ["uber den"], true],
  ["see https://a.example/kiln and <#12>", ["kiln", "12"], false],
  ["今日は窯が熱い", ["窯"], true],
  ["the k**il**n", ["kiln"], true],
  ["오늘 회의에서", ["회의"], true],
  ["사회 의견", ["회의"], false],
  ["काम है", ["कम"], false],
  ["plan c: net income in C#", ["C++", ".NET"], false],
  ["学习C++17", ["c++"], true],
  ["C++", ["c"], false],
  ["ASP.NET Core", [".NET core"], true],
  ["IŞIK", ["ışık"], true],
  ["בירושלים", ["ירושלים"], true],
  ["anything", ["", " "], false],
  ["", ["https://a.example/kiln"], false],
  ["version 2.0 is out", ["2.0"], true],
])("%s has %s: %s", (text, keywords, found) => {
  expect(hasKeyword(text, keywords)).toBe(found);
});
