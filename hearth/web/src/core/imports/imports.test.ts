// Times and losses of imports.
import { expect, test } from "vitest";
import { byReason, roughly } from "./imports.ts";

test("an estimate has one round unit", () => {
  expect([0, 200, 5300, 5500, 200_000].map(roughly)).toEqual(["1 minute", "3 minutes", "88 minutes", "2 hours", "2 days"]);
});

test("losses of one reason are added up", () => {
  const loss = (reason: string, subject: string, count: number) => ({ reason, text: "", subject, count });
  const sums = byReason([loss("cut", "a", 4), loss("gone", "b", 3), loss("gone", "", 2)]);
  expect(sums.map((one) => [one.reason, one.count, one.named.length])).toEqual([["gone", 5, 1], ["cut", 4, 1]]);
});
