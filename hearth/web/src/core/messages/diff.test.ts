import { expect, test } from "vitest";
import { changedPassages, merge } from "./diff.ts";

test("a huge change counts as one replacement", () => {
  const text = (step: number) => Array.from({ length: 8000 }, (_, n) => n % step).join("\n");
  expect(
    changedPassages(text(2), text(3))
      .flat()
      .map(({ kind }) => kind),
  ).toEqual(["removed", "added"]);
  expect(merge(text(2), text(3), text(2))).toBeUndefined();
});

test("a merge keeps both sides, unless they changed the same line", () => {
  expect(merge("a\nb\nc", "A\nb\nc", "a\nb\nC")).toBe("A\nb\nC");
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
