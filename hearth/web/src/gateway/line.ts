// The common part of both gateways: the wait for HELLO, heartbeats, and reconnects with growing pauses.

const FIRST_WAIT_MS = 250;

/** The next step that is due: a new socket, the end of this one, or a heartbeat. */
export type Due = "connect" | "give up" | "beat";

/** The state of a connection over several sockets. Times are monotonic milliseconds; `random` gives 0 ≤ x < 1. */
export class Line {
  /** Failed attempts since the last good connection. The owner sets this to 0 when a session is ready. */
  tries = 0;
  /** The factor from one pause to the next. */
  growth = 2;
  private readonly helloMs: number;
  private readonly longestWaitMs: number;
  private readonly random: () => number;
  private open = false;
  private intervalMs = 0;
  private beatAt: number | null = null;
  private unanswered = false;
  private helloBy: number | null = null;
  private retryAt: number | null = null;

  /** `helloMs` limits the wait for HELLO, and `longestWaitMs` the pause between two attempts. */
  constructor(helloMs: number, longestWaitMs: number, random: () => number) {
    this.helloMs = helloMs;
    this.longestWaitMs = longestWaitMs;
    this.random = random;
  }

  /** Whether there is a socket, or one is opening. */
  get up(): boolean {
    return this.open || this.helloBy !== null;
  }

  /** Whether the next attempt is scheduled. */
  get waits(): boolean {
    return this.retryAt !== null;
  }

  connecting(now: number, extraMs = 0): void {
    this.retryAt = null;
    this.helloBy = now + this.helloMs + extraMs;
  }

  opened(now: number): void {
    this.open = true;
    this.helloBy = now + this.helloMs;
  }

  hello(intervalMs: number, now: number): void {
    this.helloBy = null;
    this.unanswered = false;
    this.intervalMs = intervalMs;
    this.beatAt = now + intervalMs * this.random();
  }

  acknowledged(): void {
    this.unanswered = false;
  }

  /** End without another attempt. */
  end(): void {
    this.open = false;
    this.beatAt = this.helloBy = this.retryAt = null;
  }

  /** Schedule another attempt. Pauses grow and are random, so that clients don't return all at once. */
  retry(now: number, extraMs = 0): void {
    this.end();
    this.retryAt = now + extraMs + Math.min(FIRST_WAIT_MS * this.growth ** this.tries, this.longestWaitMs) * (0.7 + 0.3 * this.random());
    this.tries += 1;
  }

  /** Return the times at which `tick` has something to do. */
  times(): number[] {
    return [this.beatAt, this.helloBy, this.retryAt].filter((at) => at !== null);
  }

  tick(now: number): Due | null {
    if (this.retryAt !== null && now >= this.retryAt) return "connect";
    if (this.helloBy !== null && now >= this.helloBy) return "give up";
    if (this.beatAt === null || now < this.beatAt) return null;
    if (this.unanswered) return "give up";
    this.beatAt = now + this.intervalMs;
    this.unanswered = true;
    return "beat";
  }
}
