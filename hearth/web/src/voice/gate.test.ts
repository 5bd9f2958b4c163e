import { afterEach, expect, test, vi } from "vitest";
import { Gate, type Rule } from "./gate.ts";

function start(rule: Rule): Gate {
  vi.useFakeTimers();
  const gate = new Gate(48_000, () => {});
  gate.obey(rule);
  return gate;
}

/** Start a gate that a remote holds open. The result runs it, and returns whether quiet sound passes at the end. */
function pressed(gate: Rule["gate"]): (ms: number) => boolean {
  const processor = start({ gate, thresholdDb: -20, openMs: 1500 });
  return (ms) => {
    const output = new Float32Array(48);
    for (let i = 0; i < ms; i += 1) processor.process(new Float32Array(48).fill(0.01), output);
    return output.some((sample) => sample !== 0);
  };
}

afterEach(() => void vi.useRealTimers());

test.each(["shut", "auto"] as const)("a remote press on a %s gate ends without any timer", (gate) => {
  const run = pressed(gate);
  expect([run(1490), run(20)]).toEqual([true, false]);
});

test("a remote press also expires while audio is suspended", () => {
  const run = pressed("shut");
  expect(run(100)).toBe(true);
  vi.advanceTimersByTime(1500);
  expect(run(10)).toBe(false);
});

test("automatic sensitivity shuts out steady noise, and passes speech at the input volume", () => {
  const gate = start({ gate: "auto", thresholdDb: null, volume: 200 });
  const output = new Float32Array(480);
  const run = (amplitude: number, ms: number) => {
    for (let i = 0; i < ms; i += 10) gate.process(new Float32Array(480).fill(amplitude), output);
    return output[0];
  };
  const [quiet, speech] = [2 ** -8, 2 ** -4];
  expect([run(quiet, 5_000), run(speech, 10_000), run(0.9, 100), run(quiet, 500)]).toEqual([0, 2 * speech, 1, 0]);
  expect([run(0, 100), run(quiet, 500)]).toEqual([0, 2 * quiet]);
});

test.each([
  [0.9, 300],
  [0.1, 100],
  [0.01, 0],
])("a loud frame with a voice probability of %d opens the automatic gate for %d ms", (voice, ms) => {
  const gate = start({ gate: "auto", thresholdDb: null });
  gate.followsSuppressor = true;
  const frames = Array.from({ length: 50 }, () => new Float32Array(480).fill(0.1));
  for (const [i, frame] of frames.entries()) gate.process(frame, frame, i === 0 ? voice : 0);
  expect(10 * frames.filter((frame) => frame.at(-1) !== 0).length).toBe(ms);
});
