// @vitest-environment happy-dom
// The account's time zone follows the device in use, and so do the times on screen.
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { reportTimeZone } from "../src/actions/notifications/timeZone.ts";
import { clockTime } from "../src/core/time/time.ts";
import { notePreferences, type Preferences, preferences } from "../src/store/notifications/alerts.ts";
import { logIn } from "./support/session.ts";

const travelTo = (zone: string) => vi.stubEnv("TZ", zone);
const hear = (change: Partial<Preferences>) => notePreferences({ ...preferences, ...change });
let sent: string[];

beforeEach(() => {
  localStorage.clear();
  logIn();
  hear({ time_zone: "UTC", automatic_time_zone: true });
  sent = [];
  vi.stubGlobal("fetch", (_: string, init: { body: string }) => {
    sent.push((JSON.parse(init.body) as Preferences).time_zone);
    return Promise.resolve(Response.json(preferences));
  });
});

afterEach(() => {
  vi.unstubAllEnvs();
  vi.unstubAllGlobals();
});

test("a device reports its zone once, and again after a journey", async () => {
  for (const zone of ["America/Los_Angeles", "America/Los_Angeles", "Asia/Tokyo"]) {
    travelTo(zone);
    await reportTimeZone();
  }
  expect(sent).toEqual(["America/Los_Angeles", "Asia/Tokyo"]);
});

test("a computer that stayed at home takes the zone back only when somebody uses it", async () => {
  travelTo("Europe/Berlin");
  await reportTimeZone();
  hear({ time_zone: "Asia/Tokyo" });
  await reportTimeZone();
  expect(preferences.time_zone).toBe("Asia/Tokyo");
  await reportTimeZone(true);
  expect(preferences.time_zone).toBe("Europe/Berlin");
});

test.each([
  ["a chosen zone", "Asia/Tokyo", false],
  ["a browser that hides its zone", "Atlantic/Reykjavik", true],
])("%s is left alone", async (_, device, isAutomatic) => {
  hear({ time_zone: "Europe/Berlin", automatic_time_zone: isAutomatic });
  travelTo(device);
  await reportTimeZone(true);
  expect(sent).toEqual([]);
});

test("a page that stays open through a journey shows the new local time", () => {
  const noon = Date.UTC(2027, 0, 6, 12);
  travelTo("Europe/Berlin");
  expect(clockTime(noon)).toMatch(/^1:00/);
  travelTo("Asia/Tokyo");
  expect(clockTime(noon)).toMatch(/^9:00/);
});
