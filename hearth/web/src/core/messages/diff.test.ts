import { expect, test } from "vitest";
import { changedPassages, diff, merge } from "./diff.ts";

test("the hunks turn each short list into each other one", () => {
  const lists = Array.from({ length: 81 }, (_, n) => n.toString(3).split("").slice(1));
  for (const before of lists) {
    for (const after of lists) {
      const result = [...before];
      for (const { from, to, added } of diff(before, after).toReversed()) result.splice(from, to - from, ...added);
      expect(result.join()).toBe(after.join());
    }
  }
});

test("a huge change counts as one replacement", () => {
  const lines = (step: number) => Array.from({ length: 8000 }, (_, n) => String(n % step));
  expect(diff(lines(2), lines(3))).toHaveLength(1);
});

test("a merge keeps both sides, unless they changed the same line", () => {
  expect(merge("a\nb\nc", "A\nb\nc", "a\nB\nc")).toBe("A\nB\nc");
  expect(merge("a", "a\ntheirs", "a\nmine")).toBe("a\ntheirs\nmine");
  expect(merge("a\nb", "a\nB", "a\nB")).toBe("a\nB");
  expect(merge("a\nb", "a\ntheirs", "a\nmine")).toBeUndefined();
});

test("a passage marks the changed words", () => {
  expect(changedPassages("far\nnear\nuse port 80", "far\nnear\nuse port 443").flat()).toEqual([
    { kind: "same", text: "near\n" },
    { kind: "same", text: "use port " },
    { kind: "removed", text: "80" },
    { kind: "added", text: "443" },
    { kind: "same", text: "\n" },
  ]);
});
