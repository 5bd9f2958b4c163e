// Priority speakers: when to ask for priority, and how far to duck the other voices.

/** The share of its volume that a ducked voice keeps: -12 dB. */
export const DUCKED_GAIN = 0.25;
const ATTACK_MS = 100;
const RELEASE_MS = 400;
/** The others stay ducked this long, so that they don't swell between two sentences. */
const HOLD_MS = 400;
const STEP_MS = 20;
/** A claim lasts at least this long. The voice gateway would close the connection over a drummed key. */
const MIN_CLAIM_MS = 2_000;

/** Turns presses of the priority key into a claim that changes at a limited rate. */
export class PriorityClaim {
  isActive = false;
  private readonly changed: () => void;
  private isHeld = false;
  private timer: ReturnType<typeof setTimeout> | undefined;

  constructor(changed: () => void) {
    this.changed = changed;
  }

  hold(isHeld: boolean): void {
    this.isHeld = isHeld;
    if (this.timer !== undefined || isHeld === this.isActive) return;
    this.isActive = isHeld;
    if (isHeld) {
      this.timer = setTimeout(() => {
        this.timer = undefined;
        this.hold(this.isHeld);
      }, MIN_CLAIM_MS);
    }
    this.changed();
  }

  close(): void {
    clearTimeout(this.timer);
  }
}

export interface DuckingListener {
  /** Return whether the listener hears this user, and so accepts their priority. */
  accepts(userId: string): boolean;
  changed(): void;
}

/** Fades the gain of each voice while priority speakers come and go. */
export class Ducking {
  private readonly listener: DuckingListener;
  /** Users who speak with priority or just did. They have a gain of their own. */
  private readonly speakers = new Map<string, { until: number; gain: number }>();
  private othersGain = 1;
  private steppedAt = 0;
  private timer: ReturnType<typeof setInterval> | undefined;

  constructor(listener: DuckingListener) {
    this.listener = listener;
  }

  /** Return the factor for a user's volume. */
  gainOf(userId: string): number {
    return this.speakers.get(userId)?.gain ?? this.othersGain;
  }

  /** Note whether a user speaks with priority. */
  set(userId: string, hasPriority: boolean): void {
    const speaker = this.speakers.get(userId);
    if (hasPriority) {
      this.speakers.set(userId, { until: Infinity, gain: this.gainOf(userId) });
      if (this.timer !== undefined) return;
      this.steppedAt = performance.now();
      this.timer = setInterval(() => this.step(), STEP_MS);
    } else if (speaker) speaker.until = Math.min(speaker.until, performance.now() + HOLD_MS);
  }

  /** End everybody's priority, because the server can't report its end now. */
  release(): void {
    for (const userId of this.speakers.keys()) this.set(userId, false);
  }

  close(): void {
    clearInterval(this.timer);
    this.timer = undefined;
  }

  private step(): void {
    const now = performance.now();
    const elapsedMs = now - this.steppedAt;
    this.steppedAt = now;
    const active = [...this.speakers]
      .filter(([userId, { until }]) => now < until && this.listener.accepts(userId))
      .map(([userId]) => userId);
    const target = active.length ? DUCKED_GAIN : 1;
    let hasChanged = this.othersGain !== target;
    this.othersGain = fade(this.othersGain, target, elapsedMs);
    for (const [userId, speaker] of this.speakers) {
      const gain = fade(speaker.gain, active.includes(userId) ? 1 : target, elapsedMs);
      hasChanged ||= gain !== speaker.gain;
      speaker.gain = gain;
      if (now >= speaker.until && gain === this.othersGain) this.speakers.delete(userId);
    }
    if (!this.speakers.size && this.othersGain === 1) this.close();
    if (hasChanged) this.listener.changed();
  }
}

/** Move a gain toward its target. This goes by time, because a hidden tab's timers can be late. */
function fade(gain: number, target: number, elapsedMs: number): number {
  const range = 1 - DUCKED_GAIN;
  if (target < gain) return Math.max(target, gain - (range * elapsedMs) / ATTACK_MS);
  return Math.min(target, gain + (range * elapsedMs) / RELEASE_MS);
}
