import { beforeEach, expect, test, vi } from "vitest";
import { request } from "../../api/client.ts";
import { resyncClock, sampleClock, serverNow } from "./serverClock.ts";

const NOON = Date.UTC(2030, 0, 1, 12);
const HOUR_MS = 3_600_000;

beforeEach(() => {
  vi.useFakeTimers({ now: NOON });
  resyncClock();
  sampleClock(NOON, 0);
  resyncClock();
});

test.each([HOUR_MS, -HOUR_MS])("a response corrects a clock that is %i ms behind", async (offsetMs) => {
  const headers = { Date: new Date(NOON + offsetMs).toUTCString() };
  vi.stubGlobal("fetch", () => Promise.resolve(new Response("{}", { headers })));
  await request("GET", "/users/@me");
  vi.advanceTimersByTime(5000);
  expect(serverNow()).toBe(NOON + offsetMs + 5000);
});

test("slow responses and missing headers leave a right clock alone", () => {
  sampleClock(NOON - 9000, 10_000);
  sampleClock(NaN, 0);
  expect(serverNow()).toBe(NOON);
});

test("the time survives when someone sets the device's clock", () => {
  sampleClock(NOON, 1000);
  vi.setSystemTime(NOON - HOUR_MS);
  expect(serverNow()).toBe(NOON);
  vi.setSystemTime(NOON);
  expect(serverNow()).toBe(NOON);
  vi.setSystemTime(NOON + HOUR_MS);
  sampleClock(NOON, 1000);
  expect(serverNow()).toBe(NOON);
});
