// Retention rules in words, and typed ages.
import { expect, test } from "vitest";
import { parseDays } from "../../../core/moderation/retention/days.ts";
import type { Rule } from "../../../core/moderation/retention/rules.ts";
import { describeRules } from "./describe.ts";

const OFF: Rule = { level: "guild", message_days: null, file_days: null, audit_log_days: null, keep_pins: true, include_dms: false, starts_at: null };

test("the notice names the strictest ages, and what happens to pins", () => {
  expect(describeRules([{ ...OFF, audit_log_days: 30 }])).toBe("");
  expect(describeRules([{ ...OFF, file_days: 1 }])).toBe("Files are deleted after 1 day. Pinned messages are kept.");
  const rules = [{ ...OFF, message_days: 7, file_days: 9 }, { ...OFF, message_days: 30, keep_pins: false }];
  expect(describeRules(rules)).toBe("Messages are deleted after 7 days. Pinned messages are deleted after 30 days.");
});

test.each(["0", "-1", "1m", "1.000", "1,5", "1e2", "0x10", "86400"])("%s is not an age", (input) => {
  expect(parseDays("file_days", input)).toBeUndefined();
});
