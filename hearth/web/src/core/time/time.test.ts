import { expect, test } from "vitest";
import { ago, sinceWhen, stamp, stampWithin } from "./time.ts";

const NOW = new Date(2026, 11, 18, 20, 30).getTime();
const at = (day: number, hour: number) => new Date(2026, 11, day, hour, 5).getTime();

test("near days have names, also within a sentence", () => {
  const days = [17, 18, 19, 20].map((day) => at(day, 9));
  expect(days.map((one) => stamp(one, NOW).split(" at ")[0])).toEqual(["Yesterday", "Today", "Tomorrow", expect.stringContaining("20")]);
  expect(days.map((one) => stampWithin(one, NOW).split(" at ")[0])).toEqual(["yesterday", "today", "tomorrow", expect.stringContaining("20")]);
});

test("the time since a message is as exact as people need it", () => {
  expect([at(18, 9), at(16, 9), at(2, 9)].map((one) => sinceWhen(one, NOW))).toEqual([expect.stringContaining(":05"), "Wednesday", expect.stringContaining("2026")]);
});

test.each([
  [0, "now"], [-59, "59 seconds ago"], [3590, "in 1 hour"], [115 * 60, "in 2 hours"], [30 * 3600, "in 1 day"],
  [47 * 3600, "in 2 days"], [-47 * 3600, "2 days ago"], [-360 * 86_400, "1 year ago"],
])("%i seconds round to %s", (seconds, text) => expect(ago(seconds * 1000, 0)).toBe(text));
