// The binary messages of the WebSocket transport (docs/develop/voice.md).

export const TYPE = { AUDIO: 1, VIDEO: 2, ACK: 3, KEYFRAME_REQUEST: 4, PING: 5 } as const;
export const VIDEO_FLAG = { KEYFRAME: 1, H264: 2 } as const;
export const SILENT_LEVEL = 127;
const HEADER_BYTES = 16;

export interface Frame {
  type: number;
  /** The level of audio in -dBov, or the flags of video. */
  flags: number;
  sequence: number;
  /** 48 kHz for audio, and 90 kHz for video. */
  timestamp: number;
  /** One of our track IDs, or the SSRC of another user's stream. */
  source: number;
  /** Counts the media messages on a socket. An acknowledgment echoes it. */
  serial: number;
  payload: Uint8Array;
}

/** The destination of an encoder's frames. */
export interface FrameSink {
  send(frame: Omit<Frame, "serial">, now: number): void;
  backlogMs(now: number): number;
}

/** Serialize a frame. Missing fields are zero, and counters wrap. */
export function encodeFrame(frame: Partial<Frame>): ArrayBuffer {
  const bytes = new Uint8Array(HEADER_BYTES + (frame.payload?.length ?? 0));
  const view = new DataView(bytes.buffer);
  view.setUint8(0, frame.type ?? 0);
  view.setUint8(1, frame.flags ?? 0);
  view.setUint16(2, frame.sequence ?? 0);
  view.setUint32(4, frame.timestamp ?? 0);
  view.setUint32(8, frame.source ?? 0);
  view.setUint32(12, frame.serial ?? 0);
  bytes.set(frame.payload ?? [], HEADER_BYTES);
  return bytes.buffer;
}

/** Parse a message, or return null if it's truncated. */
export function decodeFrame(data: ArrayBuffer): Frame | null {
  if (data.byteLength < HEADER_BYTES) return null;
  const view = new DataView(data);
  return {
    type: view.getUint8(0),
    flags: view.getUint8(1),
    sequence: view.getUint16(2),
    timestamp: view.getUint32(4),
    source: view.getUint32(8),
    serial: view.getUint32(12),
    payload: new Uint8Array(data, HEADER_BYTES),
  };
}

export function payloadOf(chunk: EncodedAudioChunk | EncodedVideoChunk): Uint8Array {
  const payload = new Uint8Array(chunk.byteLength);
  chunk.copyTo(payload);
  return payload;
}

/** Return the RMS level in -dBov (RFC 6464). */
export function audioLevel(samples: Float32Array): number {
  const power = samples.reduce((sum, sample) => sum + sample * sample, 0) / samples.length;
  return Math.max(0, Math.min(SILENT_LEVEL, Math.round(-10 * Math.log10(power))));
}
