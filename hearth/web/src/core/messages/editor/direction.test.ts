import { expect, test } from "vitest";
import { forcedDirection } from "./direction.ts";
import { fromWire } from "./document.ts";

test.each([
  ["<@1> שלום", "rtl"],
  ["<@1> <@1> مرحبا\nمرحبا", "rtl"],
  ["<@2> hello", "ltr"],
  ["`code` שלום", "rtl"],
  ["https://a.example שלום", "rtl"],
  ["@silent @here :wave: שלום", "rtl"],
  ["<@1> hello שלום", undefined],
  ["שלום <@1>\nhello", undefined],
  ["<@1> שלום\none\ntwo", undefined],
  ["<@2>", undefined],
])("%j is forced to %s", (wire, direction) => {
  const doc = fromWire(wire, (tag) => (tag === "<@1>" ? "@ann" : "@דנה"));
  expect(forcedDirection(doc)).toBe(direction);
});
