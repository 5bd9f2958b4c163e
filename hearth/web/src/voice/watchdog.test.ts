import { expect, test } from "vitest";
import { Watchdog } from "./watchdog.ts";

test("only speech that doesn't arrive counts, across pauses", () => {
  const watchdog = new Watchdog();
  const after = (checks: number, isSpeaking: boolean, pulse = "") =>
    Array.from({ length: checks }, () => watchdog.check(pulse, isSpeaking)).at(-1);
  expect([after(100, false), after(2, true), after(10, true)]).toEqual(["ok", "ok", "stalled"]);
  expect([after(5, false), after(10, true), after(1, true, "audio")]).toEqual(["ok", "broken", "ok"]);
});
