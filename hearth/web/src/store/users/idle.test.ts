// Tests of when a person counts as away.
import { afterEach, expect, test, vi } from "vitest";
import { detectFreeze, IDLE_MS, isAway, isIdle, watchInput } from "./idle.ts";

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

function openPage(isPhone = false) {
  vi.useFakeTimers();
  const heard = new Map<string, () => void>();
  vi.stubGlobal("addEventListener", (kind: string, listener: () => void) => heard.set(kind, listener));
  vi.stubGlobal("matchMedia", () => ({ matches: isPhone }));
  const become = (visibilityState: string) => {
    vi.stubGlobal("document", { visibilityState });
    heard.get("visibilitychange")?.();
  };
  become("visible");
  watchInput();
  return { heard, become };
}

test.each([true, false])("only a phone is away as soon as it hides the page: %s", (isPhone) => {
  const { become } = openPage(isPhone);
  become("hidden");
  vi.setSystemTime(Date.now() + 60_000);
  detectFreeze();
  expect(isAway()).toBe(isPhone);
  become("visible");
  expect(isAway()).toBe(false);
});

test("a page that thaws without an event waits for a touch", () => {
  const { heard } = openPage(true);
  vi.setSystemTime(Date.now() + 6000);
  detectFreeze();
  expect(isIdle()).toBe(true);
  vi.setSystemTime(Date.now() + 6000);
  heard.get("touchstart")?.();
  detectFreeze();
  expect(isIdle()).toBe(false);
});

test("a person is away after three minutes without input, and back with the next", () => {
  const { heard } = openPage();
  vi.advanceTimersByTime(IDLE_MS - 1000);
  heard.get("keydown")?.();
  vi.advanceTimersByTime(IDLE_MS - 1);
  expect(isIdle()).toBe(false);
  vi.advanceTimersByTime(1);
  expect(isIdle()).toBe(true);
  heard.get("pointermove")?.();
  expect(isIdle()).toBe(false);
});
