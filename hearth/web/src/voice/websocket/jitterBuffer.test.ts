import { expect, test } from "vitest";
import { JitterBuffer } from "./jitterBuffer.ts";

const LOST = -1;
const sine = (sample: number) => Math.sin((2 * Math.PI * 220 * sample) / 48_000);

/** Play 10 s over a simulated link. The left channel carries a tone, and the right one its send time. */
function simulate(arrival: (sentMs: number) => number, stamp = (sentMs: number) => sentMs) {
  const buffer = new JitterBuffer(48_000);
  const [left, right] = [new Float32Array(96), new Float32Array(96)];
  const blocks: { now: number; delay: number; silent: boolean }[] = [];
  let [sent, previous, largestStep, mostBuffered] = [0, 0, 0, 0];
  for (let now = 0; now < 10_000; now += 2) {
    for (; arrival(sent) <= now; sent += 20) {
      if (arrival(sent) === LOST) continue;
      const plane = (value: (sample: number) => number) => Float32Array.from({ length: 960 }, (_, i) => value(sent * 48 + i));
      buffer.push([plane(sine), plane((sample) => sample / 48)], stamp(sent));
      mostBuffered = Math.max(mostBuffered, buffer.bufferedMs);
    }
    buffer.pull([left, right]);
    for (const sample of left) [largestStep, previous] = [Math.max(largestStep, Math.abs(sample - previous)), sample];
    blocks.push({ now, delay: now - (right[0] as number), silent: left.every((sample) => Math.abs(sample) < 0.1) });
  }
  const after = (ms: number) => blocks.filter(({ now }) => now >= ms);
  return {
    largestStep,
    mostBuffered,
    delayAfter: (ms: number) => Math.max(...after(ms).map(({ delay }) => delay)),
    hasGapAfter: (ms: number) => after(ms).some(({ silent }) => silent),
  };
}

test("a steady link adds little delay and no gaps", () => {
  const run = simulate((sent) => sent);
  expect(run.delayAfter(100)).toBeLessThan(35);
  expect(run.delayAfter(6_000)).toBeLessThan(25);
  expect(run.hasGapAfter(100)).toBe(false);
});

test.each([200, 340, 500, 2_000])("the delay recovers without clicks after a stall of %i ms", (stall) => {
  const run = simulate((sent) => (sent >= 3_000 ? Math.max(sent, 3_000 + stall) : sent));
  expect(run.delayAfter(6_000 + stall)).toBeLessThan(45);
  expect(run.largestStep).toBeLessThan(0.08);
  expect(run.mostBuffered).toBeLessThan(550);
});

test("the buffer grows to cover repeated retransmissions", () => {
  const run = simulate((sent) => Math.max(sent, Math.floor(sent / 700) * 700 + 140));
  expect(run.hasGapAfter(2_500)).toBe(false);
  expect(run.delayAfter(2_500)).toBeLessThan(190);
});

test("stuttering right after a stall doesn't grow the buffer", () => {
  const run = simulate((sent) => (sent >= 3_000 ? Math.max(sent, sent > 5_000 ? 5_250 : 5_000) : sent));
  expect(run.delayAfter(6_000)).toBeLessThan(45);
});

test("lost packets are concealed", () => {
  const run = simulate((sent) => (sent % 400 === 200 ? LOST : sent));
  expect(run.hasGapAfter(100)).toBe(false);
  expect(run.largestStep).toBeLessThan(0.08);
});

test("a steady link that starts losing packets regains its headroom", () => {
  expect(simulate((sent) => (sent >= 6_000 && sent % 400 < 20 ? LOST : sent)).hasGapAfter(6_200)).toBe(false);
});

test("a sender with a fast clock builds no backlog", () => {
  expect(simulate((sent) => sent * 0.98).mostBuffered).toBeLessThan(70);
});

test.each([-1e8, 1e8])("a timestamp jump of %i ms is inaudible", (jump) => {
  const run = simulate((sent) => sent, (sent) => (sent > 2_000 ? sent + jump : sent));
  expect(run.hasGapAfter(100)).toBe(false);
  expect(run.delayAfter(100)).toBeLessThan(35);
});
