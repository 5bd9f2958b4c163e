import { expect, test } from "vitest";
import { laterTimes } from "./later.ts";

const at = (day: number, hour: number, minute = 0) => new Date(2026, 10, day, hour, minute).getTime();

test("times for a reminder", () => {
  // 24 November 2026 is a Tuesday.
  expect(laterTimes(at(24, 10, 12))).toEqual({ hour: at(24, 11, 12), evening: at(24, 18), tomorrow: at(25, 9), monday: at(30, 9) });
  // In the evening, there is no other one today. On Sunday, Monday is tomorrow.
  expect(laterTimes(at(24, 17, 30)).evening).toBeUndefined();
  expect(laterTimes(at(29, 12)).monday).toBeUndefined();
  expect(laterTimes(at(30, 12)).monday).toBe(new Date(2026, 11, 7, 9).getTime());
});
