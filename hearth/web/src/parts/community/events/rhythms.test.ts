import { afterEach, expect, test, vi } from "vitest";
import { ruleOf } from "../../../core/community/planned.ts";
import { describeRhythm, describeRule } from "./rhythms.ts";

const NEW_YORK = "America/New_York";
/** Monday, February 1, at 8 PM in New York. */
const EVENING = new Date("2027-02-02T01:00Z");

afterEach(() => void vi.unstubAllEnvs());

function describeWeekdays(start: Date, next = start): string | undefined {
  const rule = ruleOf("weekdays", start, null, NEW_YORK);
  return rule ? describeRule(rule, next) : undefined;
}

test.each([
  [NEW_YORK, "Every weekday"],
  ["Asia/Tokyo", "Every week, Tue–Sat"],
])("a reader in %s gets their own days", (zone, expected) => {
  vi.stubEnv("TZ", zone);
  expect(describeWeekdays(EVENING)).toBe(expected);
});

test("the reader's days follow daylight saving time", () => {
  vi.stubEnv("TZ", "Asia/Tokyo");
  const morning = new Date("2027-02-01T15:30Z");
  expect(describeWeekdays(morning)).toBe("Every week, Tue–Sat");
  expect(describeWeekdays(morning, new Date("2027-07-05T14:30Z"))).toBe("Every weekday");
});

test("an editor elsewhere keeps the series' zone and days", () => {
  vi.stubEnv("TZ", "Asia/Tokyo");
  expect(ruleOf("weekly", EVENING, null, NEW_YORK)).toMatchObject({ by_weekday: [0], time_zone: NEW_YORK });
  expect(ruleOf("monthlyDay", EVENING, null, NEW_YORK)?.by_month_day).toEqual([1]);
  expect(describeRhythm("weekly", EVENING, NEW_YORK)).toContain("Tuesday");
  expect(describeRhythm("monthlyWeekday", EVENING, NEW_YORK)).toMatch(/first Monday.*New York/);
});
