// Decrypts one incoming stream. Media can overtake the messages that bring its key or name its sender, so frames wait briefly.
import type { Bytes } from "./protocol.ts";

export interface IncomingFrame {
  data: Bytes;
  isKeyframe: boolean;
  /** Receives the plaintext. `decodable` is false for video that follows a dropped frame. */
  deliver(data: Bytes, decodable: boolean): void;
}

const HOLD_MS = { audio: 300, video: 1_000 };
const KEYFRAME_RETRY_MS = 600;

/** Times are monotonic milliseconds. */
export class Receiver {
  private readonly decrypt: (data: Bytes) => Bytes | null;
  private readonly requestKeyframe: (() => void) | null;
  private held: { frame: IncomingFrame; expiresAt: number }[] = [];
  private needsKeyframe = false;
  private requestedAt = -Infinity;

  /** `requestKeyframe` is null for audio. */
  constructor(decrypt: (data: Bytes) => Bytes | null, requestKeyframe: (() => void) | null) {
    this.decrypt = decrypt;
    this.requestKeyframe = requestKeyframe;
  }

  push(frame: IncomingFrame, now: number): void {
    this.expire(now);
    // A keyframe is useless until we can decrypt it.
    if (this.process(frame, now + (this.requestKeyframe ? HOLD_MS.video : HOLD_MS.audio))) this.recover(now);
  }

  /** Try the waiting frames again, because the keys or the sender have changed. */
  retry(now: number): void {
    this.expire(now);
    for (const { frame, expiresAt } of this.held.splice(0)) this.process(frame, expiresAt);
    // A still screen may send no further frame that would trigger the request.
    this.recover(now);
  }

  private process(frame: IncomingFrame, expiresAt: number): boolean {
    const data = this.decrypt(frame.data);
    if (!data) {
      this.held.push({ frame, expiresAt });
      return false;
    }
    this.expire(Infinity);
    if (frame.isKeyframe) this.needsKeyframe = false;
    frame.deliver(data, !this.needsKeyframe);
    return true;
  }

  private expire(now: number): void {
    if (!this.held[0] || this.held[0].expiresAt > now) return;
    this.held = this.held.filter(({ expiresAt }) => expiresAt > now);
    this.needsKeyframe = this.requestKeyframe !== null;
  }

  private recover(now: number): void {
    if (!(this.needsKeyframe || this.held.length) || now - this.requestedAt < KEYFRAME_RETRY_MS) return;
    this.requestedAt = now;
    this.requestKeyframe?.();
  }
}
