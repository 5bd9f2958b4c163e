import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { DUCKED_GAIN, Ducking, PriorityClaim } from "./priority.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.clearAllTimers().useRealTimers());

function start(ignored = new Set<string>()) {
  const steps: number[] = [];
  const ducking: Ducking = new Ducking({ accepts: (id) => !ignored.has(id), changed: () => steps.push(ducking.gainOf("cat")) });
  const gainsAfter = (ms: number) => {
    vi.advanceTimersByTime(ms);
    return ["ann", "bob", "cat"].map((id) => ducking.gainOf(id));
  };
  return { ducking, steps, gainsAfter };
}

test("the others fade down and up again, but not between two sentences", () => {
  const { ducking, steps, gainsAfter } = start();
  ducking.set("ann", true);
  expect(gainsAfter(200)).toEqual([1, DUCKED_GAIN, DUCKED_GAIN]);
  ducking.set("ann", false);
  expect(gainsAfter(300)).toEqual([1, DUCKED_GAIN, DUCKED_GAIN]);
  ducking.set("ann", true);
  expect(gainsAfter(5_000)).toEqual([1, DUCKED_GAIN, DUCKED_GAIN]);
  ducking.set("ann", false);
  expect(gainsAfter(500)[0]).toBe(1);
  expect(gainsAfter(500)).toEqual([1, 1, 1]);
  expect(steps.at(-1)).toBe(1);
  expect(Math.max(...steps.map((gain, i) => Math.abs(gain - (steps[i - 1] ?? 1))))).toBeLessThan(0.16);
  expect(vi.getTimerCount()).toBe(0);
});

test("priority speakers don't duck each other, and the last one ends the ducking", () => {
  const { ducking, gainsAfter } = start();
  ducking.set("ann", true);
  gainsAfter(200);
  ducking.set("bob", true);
  expect(gainsAfter(500)).toEqual([1, 1, DUCKED_GAIN]);
  ducking.set("ann", false);
  expect(gainsAfter(1_000)).toEqual([DUCKED_GAIN, 1, DUCKED_GAIN]);
  ducking.release();
  expect(gainsAfter(1_000)).toEqual([1, 1, 1]);
});

test("somebody who is muted or blocked has no priority, even in mid-sentence", () => {
  const ignored = new Set(["ann"]);
  const { ducking, gainsAfter } = start(ignored);
  ducking.set("ann", true);
  expect(gainsAfter(200)).toEqual([1, 1, 1]);
  ducking.set("bob", true);
  expect(gainsAfter(200)).toEqual([DUCKED_GAIN, 1, DUCKED_GAIN]);
  ignored.add("bob");
  expect(gainsAfter(500)).toEqual([1, 1, 1]);
});

test("a drummed key claims priority at once, but sends about one message per second", () => {
  const changed = vi.fn();
  const claim = new PriorityClaim(changed);
  for (let press = 0; press < 200; press += 1) {
    claim.hold(true);
    expect(claim.isActive).toBe(true);
    vi.advanceTimersByTime(150);
    claim.hold(false);
    vi.advanceTimersByTime(150);
  }
  expect(changed.mock.calls.length).toBeLessThanOrEqual(61);
  vi.advanceTimersByTime(2_000);
  expect(claim.isActive).toBe(false);
});
