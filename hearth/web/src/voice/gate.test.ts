import { afterEach, expect, test, vi } from "vitest";
import type { Rule } from "./gate.worklet.ts";

class Processor {
  port = { onmessage: vi.fn<(event: { data: Rule }) => void>(), postMessage: () => {} };
}
type Gate = Processor & { process(inputs: Float32Array[][], outputs: Float32Array[][]): boolean };

async function start(rule: Rule): Promise<Gate> {
  let processor!: Gate;
  vi.stubGlobal("sampleRate", 48_000);
  vi.stubGlobal("AudioWorkletProcessor", Processor);
  vi.stubGlobal("registerProcessor", (_: string, Class: new () => Gate) => (processor = new Class()));
  vi.resetModules();
  await import("./gate.worklet.ts");
  vi.useFakeTimers();
  processor.port.onmessage({ data: rule });
  return processor;
}

/** Start a gate that a remote holds open. The result runs it, and returns whether quiet sound passes at the end. */
async function pressed(gate: Rule["gate"]): Promise<(ms: number) => boolean> {
  const processor = await start({ gate, thresholdDb: -20, openMs: 1500 });
  return (ms) => {
    const output = new Float32Array(48);
    for (let i = 0; i < ms; i += 1) processor.process([[new Float32Array(48).fill(0.01)]], [[output]]);
    return output.some((sample) => sample !== 0);
  };
}

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

test.each(["shut", "auto"] as const)("a remote press on a %s gate ends without any timer", async (gate) => {
  const run = await pressed(gate);
  expect([run(1490), run(20)]).toEqual([true, false]);
});

test("a remote press also expires while audio is suspended", async () => {
  const run = await pressed("shut");
  expect(run(100)).toBe(true);
  vi.advanceTimersByTime(1500);
  expect(run(10)).toBe(false);
});

test("automatic sensitivity shuts out steady noise, and passes speech at the input volume", async () => {
  const gate = await start({ gate: "auto", thresholdDb: null, volume: 200 });
  const output = new Float32Array(480);
  const run = (amplitude: number, ms: number) => {
    for (let i = 0; i < ms; i += 10) gate.process([[new Float32Array(480).fill(amplitude)]], [[output]]);
    return output[0];
  };
  const [quiet, speech] = [2 ** -8, 2 ** -4];
  expect([run(quiet, 5_000), run(speech, 10_000), run(0.9, 100), run(quiet, 500)]).toEqual([0, 2 * speech, 1, 0]);
  expect([run(0, 100), run(quiet, 500)]).toEqual([0, 2 * quiet]);
});
