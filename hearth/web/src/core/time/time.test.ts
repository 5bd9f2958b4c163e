import { expect, test } from "vitest";
import { sinceWhen, stamp, stampWithin } from "./time.ts";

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
