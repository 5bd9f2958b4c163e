import { expect, test } from "vitest";
import { dayOf } from "../../../core/time/time.ts";
import { type Line, nextRows, placeLines } from "./rows.ts";

const noon = new Date(2026, 10, 24, 12).getTime();
const line = (key: string, author: string, at: number, alone = false): Line => ({ key, author, at, day: dayOf(at), alone });

test("groups, days and what is new", () => {
  const lines = [
    line("10", "a", noon),
    line("11", "a", noon + 60_000),
    line("12", "b", noon + 61_000),
    line("13", "b", noon + 61_000 + 8 * 60_000),
    line("14", "b", noon + 86_400_000),
    line("15", "b", noon + 86_400_001, true),
    line("~x", "a", noon + 86_400_002),
  ];
  const places = placeLines(lines, "12", "a");
  expect([...places.values()].map((one) => one.head)).toEqual([true, false, true, true, true, true, true]);
  expect([...places.values()].map((one) => one.day !== null)).toEqual([true, false, false, false, true, false, false]);
  expect([...places].filter(([, one]) => one.fresh).map(([key]) => key)).toEqual(["13"]);
});

test("nothing of one's own is new, and nothing where nothing is marked", () => {
  const lines = [line("10", "a", noon), line("11", "a", noon)];
  expect([...placeLines(lines, "0", "a").values()].some((one) => one.fresh)).toBe(false);
  expect([...placeLines(lines, null, "b").values()].some((one) => one.fresh)).toBe(false);
});

test("places that did not change are the same objects", () => {
  const lines = [line("10", "a", noon), line("11", "a", noon), line("12", "b", noon)];
  const before = placeLines(lines.slice(1), null, "b");
  const after = placeLines(lines, null, "b", before);
  expect(after.get("12")).toBe(before.get("12"));
  // This one lost its head.
  expect(after.get("11")).not.toBe(before.get("11"));
});

const keys = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => String(from + i));
const rows = (from: number, to: number) => ({ made: keys(from, to), shown: keys(from, to) });

test("long pages are added in parts, and gone rows go at once", () => {
  expect(nextRows(rows(0, 0), keys(0, 50), 0, 10)).toEqual(rows(40, 50));
  expect(nextRows(rows(50, 100), keys(0, 100), 0, 10)).toEqual(rows(40, 100));
  expect(nextRows(rows(50, 100), keys(50, 103), 0, 10)).toEqual(rows(50, 103));
  expect(nextRows(rows(50, 100), keys(60, 150), 0, 10)).toEqual(rows(60, 110));
  expect(nextRows(rows(50, 100), keys(200, 250), 0, 10)).toEqual(rows(200, 250));
});

test.each([
  ["older", keys(0, 100)],
  ["newer", keys(50, 150)],
  ["both", keys(0, 150)],
])("rows are made before they are shown: %s", (_, wanted) => {
  let now = rows(50, 100);
  for (let steps = 0; now.shown.length < wanted.length; steps += 1) {
    const next = nextRows(now, wanted, 6, 10);
    // A frame either makes rows or shows them.
    expect(next.made.length > now.made.length).not.toBe(next.shown.length > now.shown.length);
    expect(next.made.length - now.made.length).toBeLessThanOrEqual(12);
    expect(next.made.join()).toContain(next.shown.join());
    expect(steps).toBeLessThan(20);
    now = next;
  }
  expect(now).toEqual({ made: wanted, shown: wanted });
});

test("a row that is deleted before it is shown never appears", () => {
  const now = { made: keys(40, 100), shown: keys(50, 100) };
  const wanted = keys(0, 100).filter((key) => key !== "45" && key !== "70");
  const next = nextRows(now, wanted, 6, 10);
  expect(next.made).not.toContain("45");
  expect(next.shown).toEqual(keys(50, 100).filter((key) => key !== "70"));
});
