import { expect, test } from "vitest";
import { endOccursIn } from "./inputComparison.ts";

/** Return a window of a sound with many low frequencies, which ends `lag` samples early. */
function capture({ lag = 0, gain = 1, pitch = 1 }): Float32Array {
  const partials = [97, 233, 419, 661, 907, 1301];
  const at = (seconds: number) => partials.reduce((sum, hertz) => sum + Math.sin(2 * Math.PI * hertz * pitch * seconds), 0);
  return Float32Array.from({ length: 16_384 }, (_, index) => (gain * at((index - lag) / 48_000)) / partials.length);
}

test.each([
  ["the same capture", {}, {}, true],
  ["a capture that lags by a fraction of a sample", { lag: 4800.5 }, {}, true],
  ["a quiet room", { gain: 1e-4, lag: 480 }, { gain: 1e-4 }, true],
  ["a microphone that hears the speakers", { lag: 480, gain: 0.7 }, {}, false],
  ["another sound", { pitch: 1.07 }, {}, false],
  ["digital silence", { gain: 0 }, { gain: 0 }, false],
])("%s", (_, source, target, expected) => {
  expect(endOccursIn(capture(source), capture(target))).toBe(expected);
});
