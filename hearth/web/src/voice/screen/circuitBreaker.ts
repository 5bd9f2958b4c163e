// Turns off something that keeps failing, and retries it after growing pauses.

/** Three samples span six seconds, which outlasts a lost keyframe or a change of keys. */
const MAX_FAILURES = 3;
const FIRST_PAUSE_MS = 30_000;
/** Each failed retry disturbs the picture, so retries quickly become rare. */
const PAUSE_GROWTH = 4;
/** Working for this long also clears the record. */
const MAX_PAUSE_MS = 480_000;

export class CircuitBreaker {
  isTripped = false;
  private failures = 0;
  private pauseMs = FIRST_PAUSE_MS;
  private retryAt = 0;

  /** Count a sample. Weak evidence has a `weight` below 1. */
  record(failed: boolean, now: number, weight = 1): void {
    this.failures = failed && !this.isTripped ? this.failures + weight : 0;
    if (this.failures >= MAX_FAILURES) this.trip(now);
    this.isTripped = now < this.retryAt;
  }

  trip(now: number): void {
    if (now - this.retryAt > MAX_PAUSE_MS) this.pauseMs = FIRST_PAUSE_MS;
    this.isTripped = true;
    this.retryAt = now + this.pauseMs;
    this.pauseMs = Math.min(MAX_PAUSE_MS, this.pauseMs * PAUSE_GROWTH);
  }
}
