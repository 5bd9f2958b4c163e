import { expect, test } from "vitest";
import { createdMs } from "../../api/snowflake.ts";
import type { Message } from "../../api/types.ts";
import { afterRetention, DAY_MS, type Rule } from "./rules.ts";

const RULE: Rule = {
  level: "guild",
  message_days: 5,
  file_days: 2,
  audit_log_days: null,
  keep_pins: true,
  include_dms: false,
  starts_at: null,
};
const MESSAGE = { id: "1500000000000000000", attachments: [{}] } as Message;
const day = (count: number) => createdMs(MESSAGE.id) + count * DAY_MS;

test("a stored message loses its files, then its text", () => {
  expect([1, 3, 6].map((count) => afterRetention(MESSAGE, [RULE], day(count))?.attachments.length)).toEqual([1, 0, undefined]);
});

test("pins, edits and grace periods keep it", () => {
  expect(afterRetention({ ...MESSAGE, pinned: true }, [RULE], day(6))).toBeDefined();
  expect(afterRetention({ ...MESSAGE, edited_timestamp: new Date(day(3)).toISOString() }, [RULE], day(6))).toBeDefined();
  expect(afterRetention(MESSAGE, [{ ...RULE, starts_at: new Date(day(7)).toISOString() }], day(6))).toBe(MESSAGE);
});
