import { expect, test } from "vitest";
import { canStartOn, RHYTHMS, rhythmOf, ruleOf } from "./planned.ts";
import { fieldTime } from "../time/fields.ts";

const SUNDAY = new Date(2027, 2, 14, 0, 30);

test("each rhythm is recognised in its rule", () => {
  expect(RHYTHMS.map((rhythm) => rhythmOf(ruleOf(rhythm, SUNDAY, null)))).toEqual(RHYTHMS);
  expect(rhythmOf({ start: "", frequency: 2, by_weekday: [0, 3] })).toBe("custom");
});

test("rules and fields have the reader's day", () => {
  expect(ruleOf("monthlyWeekday", SUNDAY, null)?.by_n_weekday).toEqual([{ n: 2, day: 6 }]);
  expect(fieldTime(SUNDAY.toISOString())).toBe("2027-03-14T00:30");
});

test("the last weekday and the last day are offered at the end of a month", () => {
  const days = [21, 22, 28].map((day) => new Date(2027, 1, day));
  expect(days.map((day) => canStartOn("monthlyLastWeekday", day))).toEqual([false, true, true]);
  expect(days.map((day) => canStartOn("monthlyLastDay", day))).toEqual([false, false, true]);
  expect(ruleOf("monthlyLastWeekday", new Date(2027, 1, 26), null)?.by_n_weekday).toEqual([{ n: -1, day: 4 }]);
});
