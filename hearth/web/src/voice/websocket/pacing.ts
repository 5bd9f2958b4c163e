// Paces video in fragments. TCP would push a whole keyframe into the queue of a narrow link, and audio would wait behind it.
// hearth/sfu/pacing.py does the same for downloads.
import type { Frame } from "./frames.ts";

/** Further flags of video: another fragment follows, one came before, and the sender awaits the acknowledgment. */
export const FRAGMENT = { MORE: 4, CONTINUED: 8, ACK_NOW: 16 } as const;
/** A flag of acknowledgments. */
export const ACCEPTS_FRAGMENTS = 1;

/** The queuing delay that video may cause. */
const TARGET_QUEUE_MS = 25;
const WINDOW_BYTES = { min: 1_200, initial: 2_400, max: 512 * 1024 };
const MIN_FRAGMENT_BYTES = 600;
/** Above 1, the window overshoots a little, but fills a long route sooner. */
const LOOP_GAIN = 1.6;
/** The shortest round trip is remembered for one to two periods, because the route may change. */
const BASE_RTT_PERIOD_MS = 15_000;

export interface Queued {
  frame: Omit<Frame, "serial">;
  queuedAt: number;
}

/** Limits the bytes in flight to a window that adapts to the queuing delay, as in FAST TCP. */
export class Pacer {
  readonly queue: Queued[] = [];
  private window = WINDOW_BYTES.initial;
  private offset = 0;
  private baseRtt = { current: Infinity, previous: Infinity, until: -Infinity };
  private recentRtts: number[] = [];

  /** Return the next fragment, if the window has room. */
  take(bytesInFlight: number): Queued | null {
    const [next] = this.queue;
    if (!next || bytesInFlight >= this.window) return null;
    const { frame, queuedAt } = next;
    const payload = frame.payload.subarray(this.offset, this.offset + Math.max(MIN_FRAGMENT_BYTES, Math.floor(this.window / 4)));
    let flags = frame.flags | (this.offset ? FRAGMENT.CONTINUED : 0);
    if (bytesInFlight + payload.length > this.window / 2) flags |= FRAGMENT.ACK_NOW;
    this.offset += payload.length;
    if (this.offset < frame.payload.length) flags |= FRAGMENT.MORE;
    else {
      this.offset = 0;
      this.queue.shift();
    }
    return { frame: { ...frame, flags, payload }, queuedAt };
  }

  /** Record a round trip, and adapt the window in proportion to `ackedBytes`. */
  update(rttMs: number, ackedBytes: number, now: number): void {
    if (now >= this.baseRtt.until) this.baseRtt = { current: rttMs, previous: this.baseRtt.current, until: now + BASE_RTT_PERIOD_MS };
    this.baseRtt.current = Math.min(this.baseRtt.current, rttMs);
    this.recentRtts = [...this.recentRtts.slice(-2), rttMs];
    const targetMs = Math.min(this.baseRtt.current, this.baseRtt.previous) + TARGET_QUEUE_MS;
    // A queue delays every message, unlike a busy page.
    const gain = LOOP_GAIN * (targetMs / Math.min(rttMs, Math.max(targetMs, Math.min(...this.recentRtts))) - 1);
    this.window = Math.max(WINDOW_BYTES.min, Math.min(WINDOW_BYTES.max, this.window + ackedBytes * Math.max(-0.5, Math.min(1, gain))));
  }
}

/** Joins the fragments of one socket. */
export class Reassembler {
  private parts: Uint8Array[] = [];

  /** Return the frame that this message completes, if any. */
  add(message: Frame): Frame | null {
    if (!(message.flags & FRAGMENT.CONTINUED)) this.parts = [];
    // The start of this frame went to an earlier socket.
    else if (!this.parts.length) return null;
    this.parts.push(message.payload);
    if (message.flags & FRAGMENT.MORE) return null;
    const payload = new Uint8Array(this.parts.reduce((sum, part) => sum + part.length, 0));
    let offset = 0;
    for (const part of this.parts.splice(0)) {
      payload.set(part, offset);
      offset += part.length;
    }
    return { ...message, flags: message.flags & ~(FRAGMENT.CONTINUED | FRAGMENT.ACK_NOW), payload };
  }
}
