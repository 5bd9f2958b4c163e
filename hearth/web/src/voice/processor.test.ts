import { readFileSync } from "node:fs";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { Rule } from "./gate.ts";
import { Processor, type Report } from "./processor.ts";
import { binary as kernel } from "./suppression/kernel.wat";

const RATE = 48_000;
const MODEL = { kernel, weights: new Uint8Array(readFileSync(`${import.meta.dirname}/suppression/deepfilternet2.bin`)).buffer };
const AUTOMATIC: Rule = { gate: "auto", thresholdDb: null };
const OPEN: Rule = { gate: "open", thresholdDb: null };

let reports: Report[];
let seed: number;

function random(): number {
  seed = (seed * 48_271) % 2_147_483_647;
  return seed / 2 ** 30 - 1;
}

function sound(seconds: number, sample: (time: number) => number): Float32Array {
  return Float32Array.from({ length: seconds * RATE }, (_, i) => sample(i / RATE));
}

/** A voice has overtones and a melody, and comes in syllables. */
function voice(time: number): number {
  const phase = 2 * Math.PI * 130 * time + 10 * Math.sin(2 * Math.PI * 2 * time);
  let sum = 0;
  for (let overtone = 1; overtone <= 20; overtone += 1) sum += Math.sin(overtone * phase) / overtone;
  return 0.1 * sum * Math.max(0, Math.sin(2 * Math.PI * 2 * time));
}

const typing = (time: number): number => 0.1 * random() * Math.exp(-300 * (time % 0.13)) + 0.001 * random();

function start(rule: Rule, rate = RATE, model = MODEL): Processor {
  const processor = new Processor(rate, (report) => {
    reports.push(report);
  });
  processor.receive({ model });
  processor.receive({ rule });
  return processor;
}

function run(processor: Processor, input: Float32Array, block = 480): Float32Array {
  const output = new Float32Array(input.length);
  for (let at = 0; at < input.length; at += block) {
    processor.process(input.subarray(at, at + block), output.subarray(at, at + block));
  }
  return output;
}

/** Return how far the difference between two sounds is below the first, in dB. */
function fidelityDb(expected: Float32Array, output: Float32Array, delayMs: number): number {
  let energy = 0;
  let error = 0;
  for (const [i, sample] of output.subarray((delayMs * RATE) / 1000).entries()) {
    energy += (expected[i] as number) ** 2;
    error += ((expected[i] as number) - sample) ** 2;
  }
  return 10 * Math.log10(energy / error);
}

/** Let each frame appear to take this long. */
function takeMs(ms: () => number): void {
  let now = 0;
  vi.spyOn(Date, "now").mockImplementation(() => (now += ms()));
}

beforeEach(() => {
  reports = [];
  seed = 1;
  takeMs(() => 0);
});
afterEach(() => {
  vi.restoreAllMocks();
});

test.each([
  [480, 30],
  [128, 40],
])("in blocks of %d, a voice passes the gate after %d ms and loses its noise", (block, delayMs) => {
  const clean = sound(2, voice);
  const noisy = clean.map((sample) => sample + 0.02 * random());
  const output = run(start(AUTOMATIC), noisy, block);
  expect(fidelityDb(clean, output, delayMs)).toBeGreaterThan(fidelityDb(clean, noisy, 0) + 6);
});

test("typing doesn't open the automatic gate, and the microphone doesn't appear dead", () => {
  run(start(AUTOMATIC), sound(2, typing));
  const settled = reports.slice(20);
  expect(settled.filter(({ open }) => open)).toEqual([]);
  expect(Math.min(...settled.map(({ db }) => db))).toBeGreaterThanOrEqual(-90);
});

test("a muted microphone spends no time on the model, and digital silence is reported as such", () => {
  takeMs(() => 20);
  run(start({ gate: "shut", thresholdDb: null }), new Float32Array(3 * RATE));
  expect(reports.at(-1)).toEqual({ db: -100, open: false, gaveUp: false });
});

test.each([NaN, Infinity, 1e30])("a driver's sample of %d doesn't silence the microphone", (sample) => {
  const input = sound(0.4, voice);
  input[0] = sample;
  const output = run(start(AUTOMATIC), input);
  expect(fidelityDb(input.fill(0, 0, 1), output, 30)).toBeGreaterThan(6);
});

test("a slow device gives up without a gap in the voice", () => {
  takeMs(() => 12);
  const clean = sound(4, voice);
  const output = run(start(OPEN), clean);
  expect([reports[0]?.gaveUp, reports.at(-1)?.gaveUp]).toEqual([false, true]);
  for (let at = 0; at < 3.5 * RATE; at += RATE / 2) {
    expect(fidelityDb(clean.subarray(at), output.subarray(at, at + RATE / 2), 30)).toBeGreaterThan(10);
  }
});

test.each([
  ["one long pause of the thread", [0, 5_000]],
  ["a busy second", Array<number>(60).fill(30)],
])("after %s, noise is still removed", (_, delays) => {
  takeMs(() => delays.shift() ?? 2);
  run(start(AUTOMATIC), sound(3, typing));
  expect(reports.at(-1)).toMatchObject({ gaveUp: false, open: false });
});

test.each([
  ["an unsupported sample rate", 16_000, MODEL],
  ["a damaged model", RATE, { kernel, weights: new ArrayBuffer(64) }],
])("with %s, it gives up and sends the sound as it is", (_, rate, model) => {
  const output = run(start(OPEN, rate, model), new Float32Array(4800).fill(0.25));
  expect([reports.at(-1)?.gaveUp, output.at(-1)]).toEqual([true, 0.25]);
});
