// Decides when a call moves from WebRTC to a WebSocket, and when it tries WebRTC again.

/** Why a call uses a WebSocket: WebRTC never connected, or it broke. */
export type FallbackReason = "unreachable" | "interrupted";

export interface FallbackListener {
  /** WebRTC has had its time. */
  expired(): void;
  /** Return whether a media port answers, without disturbing the call. */
  probe(): Promise<boolean>;
  /** A media port answers, so WebRTC deserves another try. */
  reachable(): void;
}

/** How long ICE may take. A retry gets longer, because a probe has found a path that may be slow. */
const GRACE_MS = { first: 1_000, interrupted: 2_000, retry: 6_000 };
/** Without a relay, ICE finds a path within this many round trips, even over TCP. */
const ICE_ROUND_TRIPS = 4;
const MIN_GRACE_MS = 600;
/** A busy page stretches each step. It learns late that ICE has succeeded, and a WebSocket would burden it further. */
const GRACE_STEPS = 10;
const PING_TIMEOUT_MS = 3_000;
const PING_RETRY_MS = 500;
const FIRST_PROBE_MS = 2_000;
const MAX_PROBE_MS = 600_000;
/** The pause after a failed retry. Each one costs the user a gap in the audio. */
const FAILED_RETRY_MS = 120_000;

export class Fallback {
  reason: FallbackReason = "unreachable";
  private readonly listener: FallbackListener;
  private stage: keyof typeof GRACE_MS = "first";
  private readonly graceMs = { ...GRACE_MS };
  private probeMs = FIRST_PROBE_MS;
  private timer: ReturnType<typeof setTimeout> | undefined;

  constructor(listener: FallbackListener) {
    this.listener = listener;
  }

  /** Shorten the first grace period for a nearby server that has no relay. */
  setRoundTrip(ms: number): void {
    this.graceMs.first = Math.min(GRACE_MS.first, Math.max(MIN_GRACE_MS, ICE_ROUND_TRIPS * ms));
  }

  /** Start the grace period of a WebRTC connection, unless it's running. */
  connecting(): void {
    if (this.timer !== undefined) return;
    if (this.stage === "interrupted") this.timer = setTimeout(() => void this.awaitServer());
    else this.startGrace();
  }

  connected(): void {
    this.stop();
    this.stage = this.reason = "interrupted";
  }

  /** Note that the WebSocket has taken over, and look for a way back. */
  engaged(): void {
    if (this.stage === "retry") this.probeMs = Math.max(this.probeMs, FAILED_RETRY_MS);
    this.stage = "retry";
    this.scheduleProbe();
  }

  stop(): void {
    clearTimeout(this.timer);
    this.timer = undefined;
  }

  private startGrace(steps = GRACE_STEPS): void {
    this.timer = setTimeout(() => {
      if (steps > 1) return this.startGrace(steps - 1);
      this.stop();
      this.listener.expired();
    }, this.graceMs[this.stage] / GRACE_STEPS);
  }

  /** Delay the grace period while the whole network is down. A WebSocket wouldn't help, and WebRTC recovers by itself. */
  private async awaitServer(): Promise<void> {
    const { timer } = this;
    const response = await fetch("/healthz", { cache: "no-store", signal: AbortSignal.timeout(PING_TIMEOUT_MS) }).catch(() => null);
    if (timer !== this.timer) return;
    if (response) this.startGrace();
    else this.timer = setTimeout(() => void this.awaitServer(), PING_RETRY_MS);
  }

  private scheduleProbe(): void {
    this.stop();
    this.timer = setTimeout(() => void this.probe(), this.probeMs);
    this.probeMs = Math.min(MAX_PROBE_MS, this.probeMs * 3);
  }

  private async probe(): Promise<void> {
    const { timer } = this;
    const reachable = await this.listener.probe().catch(() => false);
    if (timer !== this.timer) return;
    if (!reachable) return this.scheduleProbe();
    this.stop();
    this.listener.reachable();
  }
}
