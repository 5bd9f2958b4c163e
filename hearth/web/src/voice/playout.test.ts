import { expect, test } from "vitest";
import { type Inbound, Playout } from "./playout.ts";

type Counters = Omit<Inbound, "mid" | "kind">;

const CLEAN: Counters = {};
const BURST: Counters = { packetsLost: 3, concealedSamples: 2880 };
const REPAIRED: Counters = { nackCount: 2 };

/** A connection with two voices and two pictures. The result lets two seconds pass, and returns all targets. */
function connect(roundTripMs = 40): (first: Counters, bufferedMs?: number) => (number | null)[] {
  const streams: Inbound[] = ["audio", "audio", "video", "video"].map((kind, mid) => ({
    type: "inbound-rtp",
    kind,
    mid: String(mid),
  }));
  const transceivers = streams.map(({ mid }) => ({ mid, receiver: { jitterBufferTarget: null as number | null } }));
  const playout = new Playout({ getTransceivers: () => transceivers as RTCRtpTransceiver[] });
  for (const { mid } of streams) playout.assign(mid, Number(mid) % 2 ? "bob" : "ann");
  let now = 0;
  const pass = (first: Counters, bufferedMs = 0) => {
    const [voice] = streams as [Inbound];
    const played = bufferedMs ? { jitterBufferEmittedCount: 96_000, jitterBufferDelay: 96 * bufferedMs } : {};
    for (const [name, count] of Object.entries({ totalSamplesReceived: 96_000, ...played, ...first }) as [
      keyof Counters,
      number,
    ][])
      voice[name] = (voice[name] ?? 0) + count;
    now += 2_000;
    playout.adjust(new Map(streams.map((stream) => [stream.mid, { ...stream }])), roundTripMs, now);
    return transceivers.map(({ receiver }) => receiver.jitterBufferTarget);
  };
  pass(CLEAN);
  return pass;
}

test("repeated damage makes room for repairs of that voice alone, until the loss has ended", () => {
  const pass = connect();
  expect(pass(BURST)).toEqual([null, null, null, null]);
  expect(pass(BURST)).toEqual([120, null, null, null]);
  for (let i = 0; i < 20; i += 1) expect(pass(i % 5 ? CLEAN : REPAIRED)[0]).toBe(120);
  for (let i = 0; i < 5; i += 1) pass(CLEAN);
  expect(pass(CLEAN)[0]).toBe(0);
});

test.each([
  ["rare bursts", [BURST, CLEAN, CLEAN, CLEAN, BURST]],
  ["losses that Opus corrects", [{ packetsLost: 2 }, { packetsLost: 2 }]],
  [
    "pauses in forwarding",
    Array<Counters>(2).fill({ packetsLost: 40, concealedSamples: 38_400, silentConcealedSamples: 38_000 }),
  ],
  ["late packets, which the browser handles", [{ concealedSamples: 9600 }, { concealedSamples: 9600 }]],
])("no delay is added for %s", (_, windows) => {
  const pass = connect();
  expect(windows.map((counters) => pass(counters)[0])).toEqual(windows.map(() => null));
});

test("a distant server doesn't make the buffer grow without bound", () => {
  const pass = connect(900);
  pass(BURST);
  expect(pass(BURST)[0]).toBe(200);
});

test("a picture follows its own user's sound, and keeps its delay during a pause", () => {
  const pass = connect();
  expect(pass(CLEAN, 50)).toEqual([null, null, 105, null]);
  expect(pass(CLEAN, 60)).toEqual([null, null, 105, null]);
  expect(pass(CLEAN, 200)).toEqual([null, null, 255, null]);
  expect(pass(CLEAN)).toEqual([null, null, 255, null]);
});
