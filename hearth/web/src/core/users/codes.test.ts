import { expect, test } from "vitest";
import { Refusal, reasonOf } from "../api/refusal.ts";
import { explainingCode, kindOfCode } from "./codes.ts";

const KEY = "ABCD-EFGH-JKMN-PQRS-TVWX-YZ01";

test.each([
  ["123456", "totp"],
  [" 123 456 ", "totp"],
  ["１２３－４５６", "totp"],
  ["١٢٣٤٥٦", "totp"],
  ["abcde-fgh23", "backup"],
  ["ABCDE FGH23", "backup"],
  ["2345623456", "backup"],
  [KEY, "key"],
  ["12345", undefined],
])("%s looks like %s", (typed, kind) => {
  expect(kindOfCode(typed)).toBe(kind);
});

test.each([
  ["123456", 60008, /^Wait$/],
  ["abcde-fgh23", 60008, /already used/],
  [KEY, 60008, /recovery key/],
  ["12345", 60008, /6 digits/],
  ["abcde-fgh23", 60006, /^Wait$/],
])("%s, refused with %d, is explained as %s", async (typed, code, words) => {
  const refused = Promise.reject(new Refusal(400, code, "Wait"));
  expect(await explainingCode(typed, refused).catch(reasonOf)).toMatch(words);
});
