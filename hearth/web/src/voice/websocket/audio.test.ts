import { afterEach, expect, test, vi } from "vitest";
import { AudioReceiver } from "./audio.ts";
import type { Frame } from "./frames.ts";
import { takeJoined } from "./repacketize.ts";

afterEach(() => vi.unstubAllGlobals());

const packet = (sequence: number, ...bytes: number[]) =>
  ({ source: 1, sequence, timestamp: sequence * 960, payload: Uint8Array.from(bytes) }) as Frame;

test.each([
  [10, 0],
  [0, 474],
])("a decoder that takes %d packets a second loses %d of 500", (rate, lost) => {
  const decoder = {
    state: "configured",
    decodeQueueSize: 0,
    configure() {},
    ondequeue() {},
    decode: (): number => (decoder.decodeQueueSize += 1),
  };
  vi.stubGlobal("AudioDecoder", function () {
    return decoder;
  });
  vi.stubGlobal("EncodedAudioChunk", Object);
  vi.stubGlobal(
    "AudioWorkletNode",
    class {
      port = {};
    },
  );
  const receiver = new AudioReceiver({} as AudioContext);
  for (let sequence = 1; sequence <= 500; sequence += 1) {
    receiver.receive(packet(sequence, 0xf8, 1));
    if (sequence % (50 / rate)) continue;
    decoder.decodeQueueSize -= 1;
    decoder.ondequeue();
  }
  expect([receiver.takeStats().lost, decoder.decodeQueueSize]).toEqual([lost, 1]);
});

test("joined packets have each frame's length, and no padding", () => {
  const long = Array<number>(321).fill(7);
  const queue = [packet(0, 0xf8, ...long), packet(1, 0xfb, 0x41, 2, 8, 0, 0), packet(2, 0xfb, 1, 9)];
  expect(takeJoined(queue)?.payload).toEqual(Uint8Array.of(0xfb, 0x83, 253, 17, 1, ...long, 8, 9));
  expect(queue).toEqual([]);
});

test.each([
  ["a gap", packet(2, 0xf8, 1)],
  ["another mode", packet(1, 0x78, 1)],
  ["two frames", packet(1, 0xf9, 1, 1)],
  ["invalid padding", packet(1, 0xfb, 0x41, 9)],
])("a packet with %s isn't joined", (_, next) => {
  const first = packet(0, 0xf8, 1);
  expect(takeJoined([first, next])).toBe(first);
});
