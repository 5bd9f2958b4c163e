// Notices that a call has lost its network, and applies the connection monitor's verdicts to its socket and media path.
import { doubt, onLink } from "../core/api/link.ts";

/** How far the call's socket may lag behind the main gateway. */
const MAX_LAG_MS = 3000;
/** Audio also stalls for reasons that a new path doesn't cure. */
const MIN_STALL_INTERVAL_MS = 10_000;
/** While no audio arrives, only heartbeats can tell a pause in speech from a lost network. */
const PING_INTERVAL_MS = 1000;
/** Time for the server's answer, on top of two round trips. */
const ANSWER_MS = 250;
/** The next network may be slower than this one. */
const MIN_ROUND_TRIP_MS = 100;
/** A longer wait was an outage, which says nothing about the link's speed. */
const MAX_ROUND_TRIP_MS = 2000;

export interface RecoveryListener {
  /** Send a heartbeat. Returns false if the socket isn't ready. */
  ping(): boolean;
  /** Replace the socket now. */
  reconnect(): void;
  /** Connect now if there is no socket. */
  hurry(): void;
  restartIce(): void;
  /** The socket is late, so the main gateway deserves a test. */
  late(roundTripMs: number): void;
  /** Findings about the old network no longer hold. */
  moved(): void;
}

export class Recovery {
  private readonly call: RecoveryListener;
  private unansweredSince: number | null = null;
  private needsNewPath = false;
  private stalledAt = -Infinity;
  private pingedAt = -Infinity;
  /** Of the last two heartbeats. Not every browser reports one for its media. */
  private roundTripsMs = [MIN_ROUND_TRIP_MS];
  private lateTimer: ReturnType<typeof setTimeout> | undefined;
  private lagTimer: ReturnType<typeof setTimeout> | undefined;
  private readonly subscriptions = [
    onLink("suspect", () => this.test()),
    onLink("moved", () => {
      this.needsNewPath = true;
      this.call.moved();
      if (!this.test()) this.reconnect();
    }),
    onLink("dead", () => {
      // In a cluster, the gateway's node can hang while the call's node works.
      if (!this.isUnanswered) return;
      this.call.moved();
      this.reconnect();
      // The new network is known to work, so the offer can be ready when the socket is.
      this.needsNewPath = false;
      this.call.restartIce();
    }),
    onLink("recovered", () => this.call.hurry()),
    onLink("alive", () => {
      if (this.isUnanswered) this.lagTimer ??= setTimeout(() => this.reconnect(), MAX_LAG_MS);
    }),
  ];

  constructor(call: RecoveryListener) {
    this.call = call;
  }

  /** Whether the socket has stopped answering. Then the whole network may be down. */
  get isCutOff(): boolean {
    return this.unansweredSince !== null && performance.now() - this.unansweredSince > PING_INTERVAL_MS;
  }

  /** Note that no audio arrives. Call this several times a second while that lasts. */
  quiet(): void {
    if (!this.isUnanswered && performance.now() - this.pingedAt >= PING_INTERVAL_MS) this.test();
  }

  /** Note that the audio of a speaker has stopped arriving. */
  stalled(): void {
    if (performance.now() - this.stalledAt >= MIN_STALL_INTERVAL_MS) this.disconnected();
  }

  /** Note that the browser has given up on the media path. */
  disconnected(): void {
    this.stalledAt = performance.now();
    this.needsNewPath = true;
    this.test();
    doubt("stalled call");
  }

  /** Note that the socket works. Only now can an offer reach the server. */
  answered(): void {
    const waitedMs = performance.now() - (this.unansweredSince ?? -Infinity);
    if (waitedMs < MAX_ROUND_TRIP_MS) this.roundTripsMs = [waitedMs, ...this.roundTripsMs].slice(0, 2);
    this.endTest();
    if (this.needsNewPath) this.call.restartIce();
    this.needsNewPath = false;
  }

  stop(): void {
    this.endTest();
    for (const unsubscribe of this.subscriptions) unsubscribe();
  }

  private get isUnanswered(): boolean {
    return this.unansweredSince !== null;
  }

  private test(): boolean {
    this.pingedAt = performance.now();
    this.unansweredSince ??= this.pingedAt;
    if (!this.call.ping()) return false;
    const roundTripMs = Math.min(...this.roundTripsMs);
    const expectedMs = Math.max(roundTripMs, MIN_ROUND_TRIP_MS);
    this.lateTimer ??= setTimeout(() => this.call.late(expectedMs), ANSWER_MS + 2 * roundTripMs);
    return true;
  }

  private endTest(): void {
    this.unansweredSince = null;
    clearTimeout(this.lateTimer);
    clearTimeout(this.lagTimer);
    this.lateTimer = this.lagTimer = undefined;
  }

  private reconnect(): void {
    this.endTest();
    this.needsNewPath = true;
    this.call.reconnect();
  }
}
