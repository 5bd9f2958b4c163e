// Rules that hold for every style sheet.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

const SOURCES = join(import.meta.dirname, "../..");

const sheetsWith = (pattern: RegExp) =>
  globSync("**/*.css", { cwd: SOURCES }).filter((path) => pattern.test(readFileSync(join(SOURCES, path), "utf8")));

test("phone styles use (--phone), which includes landscape", () => {
  expect(sheetsWith(/@media \(--phone\)/)).not.toEqual([]);
  expect(sheetsWith(/@media[^{]*76[89]px/)).toEqual([]);
});

test("focus rings use the token whose contrast is tested", () => {
  expect(sheetsWith(/:focus[^{}]*\{[^{}]*2px (solid )?var\(--(ember|info)/)).toEqual([]);
});

test("styles follow ARIA states, but never tell controls apart by their ARIA properties", () => {
  expect(sheetsWith(/\[aria-(haspopup|label|labelledby|describedby|description|controls|keyshortcuts|live)\b/)).toEqual([]);
});

test("one style sheet replaces the browser's disclosure triangles", () => {
  expect(sheetsWith(/details-marker|summary svg/)).toEqual([join("ui", "base.css")]);
});
