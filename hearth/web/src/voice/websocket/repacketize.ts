// Joins consecutive Opus packets into one (RFC 6716, section 3.2).
import type { Frame } from "./frames.ts";
import { PACKET_SAMPLES } from "./resampler.ts";

type Packet = Pick<Frame, "timestamp" | "payload">;

/** A packet holds at most 120 ms. */
const MAX_FRAMES = 6;
const MAX_FRAME_BYTES = 1275;
const CONFIGS_OF_20_MS = new Set([1, 5, 9, 13, 15, 19, 23, 27, 31]);
const CODE = { MASK: 3, SINGLE: 0, COUNTED: 3 };
const COUNT = { MASK: 0x3f, PADDED: 0x40, VARIABLE: 0x80 };

/** Return a packet's frame, or null unless it has exactly one of 20 ms. */
function singleFrame(payload: Uint8Array): Uint8Array | null {
  const [toc = 0, count = 0, padding = 0] = payload;
  if (!CONFIGS_OF_20_MS.has(toc >> 3) || payload.length > MAX_FRAME_BYTES) return null;
  if ((toc & CODE.MASK) === CODE.SINGLE) return payload.subarray(1);
  if ((toc & CODE.MASK) !== CODE.COUNTED || (count & COUNT.MASK) !== 1) return null;
  if (!(count & COUNT.PADDED)) return payload.subarray(2);
  return padding < Math.min(255, payload.length - 2) ? payload.subarray(3, payload.length - padding) : null;
}

const encodeLength = ({ length }: Uint8Array) => (length < 252 ? [length] : [252 + (length & 3), (length - 252) >> 2]);

/** Remove as many packets from the front of a queue as fit into one, and return that. */
export function takeJoined(queue: Packet[]): Packet | undefined {
  const timestamp = queue[0]?.timestamp ?? 0;
  const toc = (queue[0]?.payload[0] ?? 0) | CODE.COUNTED;
  const frames: Uint8Array[] = [];
  for (const packet of queue.slice(0, MAX_FRAMES)) {
    const frame = singleFrame(packet.payload);
    const isNext = packet.timestamp === timestamp + frames.length * PACKET_SAMPLES;
    if (!frame || !isNext || ((packet.payload[0] ?? 0) | CODE.COUNTED) !== toc) break;
    frames.push(frame);
  }
  if (frames.length < 2) return queue.shift();
  queue.splice(0, frames.length);
  const header = [toc, COUNT.VARIABLE | frames.length, ...frames.slice(0, -1).flatMap(encodeLength)];
  return { timestamp, payload: Uint8Array.from([...header, ...frames.flatMap((frame) => Array.from(frame))]) };
}
