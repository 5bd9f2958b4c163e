import { expect, test } from "vitest";
import { dismisses } from "./dragToDismiss.ts";

test.each([
  ["a tap", 0, 0, false],
  ["a shaky tap", 12, 10, false],
  ["a short, slow drag", 60, 600, false],
  ["a flick", 60, 80, true],
  ["a long, slow drag", 150, 3000, true],
])("%s of %i px in %i ms dismisses a sheet: %s", (_, distancePx, durationMs, expected) => {
  expect(dismisses(distancePx, durationMs)).toBe(expected);
});
