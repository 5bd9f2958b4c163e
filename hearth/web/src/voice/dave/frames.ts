// Inspects encoded frames: their codec, and whether they're encrypted.
import type { Bytes } from "./protocol.ts";

/** davey's codec numbers. The codec determines which header bytes stay readable. */
export const CODEC = { OPUS: 1, VP8: 2, VP9: 3, H264: 4, H265: 5, AV1: 6 };

const SILENCE = [0xf8, 0xff, 0xfe];
const MARKER = 0xfa;
/** An empty tag and nonce, the trailer's length, and the marker. */
const EMPTY_TRAILER = [0, 0, 0, 0, 0, 0, 0, 0, 0, 12, MARKER, MARKER];
const VP8_KEYFRAME_HEADER_BYTES = 10;
/** A start code, and as much of a delta frame's slice header as depacketizers read. */
const H264_EMPTY_SLICE = [0, 0, 0, 1, 0x41, 0xe0];

/** Identify a video frame's codec. Not every browser reports the MIME type. */
export function videoCodec(frame: Bytes, mimeType?: string): number {
  // DAVE encrypts all of a VP9 frame, which is safe for any codec.
  if (mimeType) return (CODEC as Record<string, number>)[mimeType.toUpperCase().replace("VIDEO/", "")] ?? CODEC.VP9;
  return /^0,0,(0,)?1\b/.test(frame.subarray(0, 4).join()) ? CODEC.H264 : CODEC.VP8;
}

export function isEncrypted(frame: Bytes): boolean {
  const trailerBytes = frame.at(-3) ?? 0;
  return frame.at(-1) === MARKER && frame.at(-2) === MARKER && trailerBytes >= EMPTY_TRAILER.length && trailerBytes <= frame.length;
}

/** Return whether an audio frame is the silence that DAVE never encrypts. */
export function isSilence(frame: Bytes): boolean {
  return frame.length === SILENCE.length && SILENCE.every((byte, i) => frame[i] === byte);
}

/**
 * Return a frame without content, to send while there is no key, or null to send nothing.
 * It lets the server announce the stream, and tells viewers that they'll need a keyframe.
 */
export function placeholder(frame: Bytes, codec: number): Bytes | null {
  if (codec === CODEC.OPUS) return Uint8Array.from(SILENCE);
  if (codec === CODEC.H264) return Uint8Array.of(...H264_EMPTY_SLICE, ...EMPTY_TRAILER);
  if (codec !== CODEC.VP8) return null;
  const isKeyframe = ((frame[0] ?? 1) & 1) === 0;
  return Uint8Array.of(...frame.subarray(0, isKeyframe ? VP8_KEYFRAME_HEADER_BYTES : 1), ...EMPTY_TRAILER);
}
