// The signals of voice remotes, and how long they keep the microphone open.
import type { RemoteActivity } from "../../api/schema.ts";
import type { Id } from "../../api/types.ts";

export type RemoteAction = "press" | "release" | "mute" | "unmute" | "toggle_mute" | "deafen" | "undeafen" | "toggle_deafen" | "ping";

export interface RemoteSignal {
  remote_id: Id;
  auth_session_id_hash: string;
  action: RemoteAction | "report" | "activity";
  sent_at_ms: number;
  activity?: RemoteActivity;
}

export interface RemoteStatus {
  in_call: boolean;
  self_mute: boolean;
  self_deaf: boolean;
}

/** How long a press lasts unless the remote repeats it. */
export const PRESS_MS = 1500;
/** The server drops signals long before this age. Forgetting their order lets us survive a clock that is set back. */
const ORDER_MS = 10_000;

/** The talk keys of all remotes. Times named `now` are monotonic milliseconds. */
export class RemoteKeys {
  private readonly keys = new Map<Id, { down: boolean; sentAt: number; receivedAt: number }>();

  /** Record a press, unless a newer signal has overtaken it. A release always counts. */
  update(id: Id, down: boolean, sentAt: number, now: number): void {
    const last = this.keys.get(id);
    if (!last || sentAt > last.sentAt || now - last.receivedAt > ORDER_MS) this.keys.set(id, { down, sentAt, receivedAt: now });
    else if (!down) last.down = false;
  }

  /** Return when the last press expires, or 0 if no key is held. */
  heldUntil(now: number): number {
    const until = Math.max(0, ...[...this.keys.values()].map((key) => (key.down ? key.receivedAt + PRESS_MS : 0)));
    return until > now ? until : 0;
  }
}

/** Detects signals that a stalled gateway connection has held back, by comparing them with the fastest one so far. */
export class DelayDetector {
  private minOffset = Infinity;
  private lateSince: number | null = null;

  isLate(sentAt: number, wall: number): boolean {
    const offset = wall - sentAt;
    // A backlog arrives at once. If the delay lasts, a clock has changed.
    if (offset < this.minOffset || (this.lateSince !== null && wall - this.lateSince > 2 * PRESS_MS)) this.minOffset = offset;
    this.lateSince = offset - this.minOffset > PRESS_MS ? (this.lateSince ?? wall) : null;
    return this.lateSince !== null;
  }
}
