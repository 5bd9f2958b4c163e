import { expect, test } from "vitest";
import { audioLevel, decodeFrame, encodeFrame, TYPE } from "./frames.ts";
import { Lane } from "./lane.ts";

const AUDIO = { type: TYPE.AUDIO, flags: 30, sequence: 0x1_0002, timestamp: 2 ** 32 + 3, source: 4, payload: Uint8Array.of(9) };

function open() {
  const written: ArrayBuffer[] = [];
  const lane = new Lane((data) => written.push(data));
  lane.setOpen(true);
  expect(decodeFrame(written.pop() as ArrayBuffer)).toMatchObject({ type: TYPE.ACK, flags: 1, serial: 0 });
  return { lane, written };
}

test("frames have the server's layout, and counters wrap", () => {
  expect([...new Uint8Array(encodeFrame({ ...AUDIO, serial: 5 }))]).toEqual([1, 30, 0, 2, 0, 0, 0, 3, 0, 0, 0, 4, 0, 0, 0, 5, 9]);
  expect(decodeFrame(new ArrayBuffer(15))).toBeNull();
});

test("audio levels are clamped", () => {
  expect([2, 0.1, 0].map((sample) => audioLevel(Float32Array.of(sample)))).toEqual([0, 20, 127]);
});

test("the backlog excludes the round trip, and ignores unknown acknowledgments", () => {
  const { lane } = open();
  lane.send(AUDIO, 0);
  lane.send(AUDIO, 20);
  lane.receive(encodeFrame({ type: TYPE.ACK, serial: 1 }), 300);
  lane.receive(encodeFrame({ type: TYPE.ACK, serial: 77 }), 300);
  expect([lane.roundTripMs, lane.backlogMs(320), lane.backlogMs(820), lane.backlogMs(20_000)]).toEqual([300, 0, 500, 0]);
});

test("a closed socket gets nothing, and its successor starts without a backlog", () => {
  const { lane, written } = open();
  lane.send(AUDIO, 0);
  lane.setOpen(false);
  lane.send(AUDIO, 20);
  expect([written.length, lane.backlogMs(900)]).toEqual([1, Infinity]);
  lane.setOpen(true);
  expect(lane.backlogMs(900)).toBe(0);
});

/** Send one keyframe over a link with a 40 ms round trip and an unlimited queue. */
function sendKeyframe(bytesPerMs: number) {
  const [sender, receiver] = [open(), open()];
  const payload = Uint8Array.from({ length: 200_000 }, (_, i) => i % 251);
  const link: { at: number; data: ArrayBuffer }[] = [];
  let [busyUntil, longestQueueMs] = [0, 0];
  sender.lane.send({ ...AUDIO, type: TYPE.VIDEO, flags: 1, payload }, 0);
  for (let now = 0; now < 9_000; now += 1) {
    for (const data of sender.written.splice(0)) {
      busyUntil = Math.max(busyUntil, now) + data.byteLength / bytesPerMs;
      longestQueueMs = Math.max(longestQueueMs, busyUntil - now);
      link.push({ at: busyUntil + 40, data });
    }
    for (const { data } of link.splice(0, link.findLastIndex(({ at }) => at <= now) + 1)) {
      const frame = receiver.lane.receive(data, now);
      if (frame) return { now, longestQueueMs, intact: frame.flags === 1 && frame.payload.join() === payload.join() };
    }
    for (const data of receiver.written.splice(0)) sender.lane.receive(data, now);
  }
  throw new Error("The frame never arrived.");
}

test.each([500, 2_000, 50_000])("a keyframe fills a link of %i kbit/s, but not its queue", (kbits) => {
  const { now, longestQueueMs, intact } = sendKeyframe(kbits / 8);
  expect(intact).toBe(true);
  expect(longestQueueMs).toBeLessThan(90);
  expect(now).toBeLessThan(1_600_000 / kbits + 300);
});

test("a frame isn't joined across sockets", () => {
  const { lane } = open();
  lane.receive(encodeFrame({ ...AUDIO, type: TYPE.VIDEO, flags: 4 }), 0);
  lane.setOpen(false);
  lane.setOpen(true);
  expect(lane.receive(encodeFrame({ ...AUDIO, type: TYPE.VIDEO, flags: 8 }), 0)).toBeNull();
});

test("a burst is acknowledged at its start and its end", () => {
  const { lane, written } = open();
  for (let serial = 1; serial <= 100; serial += 1) lane.receive(encodeFrame({ ...AUDIO, serial }), 0);
  lane.tick(50);
  lane.tick(100);
  expect(written.map((data) => decodeFrame(data)?.serial)).toEqual([1, 100]);
});

test("a ping is returned at once", () => {
  const { lane, written } = open();
  lane.receive(encodeFrame({ type: TYPE.PING, serial: 0xfffffff0 }), 0);
  expect(written.map(decodeFrame)).toMatchObject([{ type: TYPE.PING, serial: 0xfffffff0 }]);
});
