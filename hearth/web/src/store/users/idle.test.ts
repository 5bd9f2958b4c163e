// Tests of when a person counts as away.
import { afterEach, expect, test, vi } from "vitest";
import { IDLE_MS, isIdle, watchInput } from "./idle.ts";

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

test("a person is away after three minutes without input, and back with the next", () => {
  vi.useFakeTimers();
  const heard = new Map<string, () => void>();
  vi.stubGlobal("addEventListener", (kind: string, listener: () => void) => heard.set(kind, listener));
  watchInput();
  vi.advanceTimersByTime(IDLE_MS - 1000);
  heard.get("keydown")?.();
  vi.advanceTimersByTime(IDLE_MS - 1);
  expect(isIdle()).toBe(false);
  vi.advanceTimersByTime(1);
  expect(isIdle()).toBe(true);
  heard.get("pointermove")?.();
  expect(isIdle()).toBe(false);
});
