// Rules that hold for every text field and key handler of the client.
import { globSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { controlsIme } from "../src/ui/text/ime.ts";

const SOURCES = `${import.meta.dirname}/../src`;
const read = (file: string) => readFileSync(`${SOURCES}/${file}`, "utf8");
const files = globSync("**/*.{ts,tsx}", { cwd: SOURCES }).filter((file) => !file.endsWith(".test.ts"));
const filesWith = (pattern: RegExp) => files.filter((file) => pattern.test(read(file))).sort();

test.each([
  ["Enter", 13, false, false],
  ["Enter", 13, true, true],
  ["Enter", 229, false, true],
  ["Escape", 229, false, true],
  ["ArrowDown", 229, true, true],
  ["Process", 229, false, false],
  ["v", 229, true, false],
])("%s with key code %i while composing=%s controls the IME: %s", (key, keyCode, isComposing, expected) => {
  expect(controlsIme({ key, keyCode, isComposing, ctrlKey: false })).toBe(expected);
});

test("only the IME guard checks for compositions", () => {
  expect(filesWith(/\.(?:isComposing|keyCode)\b/)).toEqual(["ui/text/ime.ts"]);
});

test("the IME guard runs before every key handler", () => {
  expect(read("main.tsx")).toMatch(/^ *guardImeKeys\(\);$[^]*\brender\(/m);
  // This listener only notes that the keyboard is in use.
  expect(filesWith(/^(?:window\.)?addEventListener\("keydown".*true/m)).toEqual(["ui/reached.ts"]);
});

test("every editable textarea grows without field-sizing", () => {
  const withoutFallback = filesWith(/<textarea(?! readonly)/).filter((file) => !read(file).includes("autoGrow("));
  // The editor's mirror sets its height.
  expect(withoutFallback).toEqual(["parts/messages/editor/Editor.tsx"]);
});
