// Decides when a call moves from WebRTC to a WebSocket, and when it leaves that or another detour for UDP.

/** Why a call uses a WebSocket: WebRTC never connected, or it broke. */
export type FallbackReason = "unreachable" | "interrupted";

export interface FallbackListener {
  /** WebRTC has had its time. */
  expired(): void;
  /** Return whether a better route answers, without disturbing the call. */
  probe(): Promise<boolean>;
  /** A better route answers, so it deserves a try. */
  reachable(): void;
}

/** How long ICE may take. A retry gets longer, because a probe has found a path that may be slow. */
const GRACE_MS = { first: 1_000, interrupted: 2_000, retry: 6_000 };
/** Without a relay, ICE finds a path within this many round trips, even over TCP. */
const ICE_ROUND_TRIPS = 4;
const MIN_GRACE_MS = 600;
/** A busy page stretches each step. It learns late that ICE has succeeded, and a WebSocket would burden it further. */
const GRACE_STEPS = 10;
const FIRST_PROBE_MS = 2_000;
/** Most blocks end soon or never. */
const PROBE_GROWTH = 1.4;
const MAX_PROBE_MS = 60_000;
/** The pause after a failed retry, which doubles. Each one costs the user a gap in the audio. */
const FAILED_RETRY_MS = { first: 60_000, longest: 600_000 };

export class Fallback {
  reason: FallbackReason = "unreachable";
  private readonly listener: FallbackListener;
  private stage: keyof typeof GRACE_MS = "first";
  private readonly graceMs = { ...GRACE_MS };
  private probeMs = FIRST_PROBE_MS;
  private failedRetryMs = FAILED_RETRY_MS.first;
  /** Whether the last probe has led to a retry that isn't known to have reached UDP. */
  private hasRetried = false;
  private graceTimer: ReturnType<typeof setTimeout> | undefined;
  private probeTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(listener: FallbackListener) {
    this.listener = listener;
  }

  /** Shorten the grace periods for a nearby server that has no relay. */
  setRoundTrip(ms: number): void {
    this.graceMs.first = Math.min(GRACE_MS.first, Math.max(MIN_GRACE_MS, ICE_ROUND_TRIPS * ms));
    this.graceMs.interrupted = Math.min(GRACE_MS.interrupted, Math.max(GRACE_MS.first, ICE_ROUND_TRIPS * ms));
  }

  /** Start the grace period of a WebRTC connection or an ICE restart, unless it's running. */
  connecting(): void {
    if (this.graceTimer === undefined) this.startGrace();
  }

  endGrace(): void {
    clearTimeout(this.graceTimer);
    this.graceTimer = undefined;
  }

  connected(): void {
    this.endGrace();
    this.stage = this.reason = "interrupted";
  }

  /** Note that the WebSocket has taken over, and look for a way back. */
  engaged(): void {
    this.stop();
    this.stage = "retry";
    this.routed("websocket");
  }

  /** Note the route of the media. Browsers stay on TCP or a relay even when UDP works again. */
  routed(route: "udp" | "tcp" | "relay" | "websocket"): void {
    if (route === "udp") {
      this.endProbing();
      this.resetBackoff();
    } else if (this.probeTimer === undefined && this.graceTimer === undefined) this.scheduleProbe();
  }

  /** Probe soon, because another network may allow more. */
  moved(): void {
    this.resetBackoff();
    if (this.probeTimer !== undefined) this.scheduleProbe();
  }

  stop(): void {
    this.endGrace();
    this.endProbing();
  }

  private startGrace(steps = GRACE_STEPS): void {
    this.graceTimer = setTimeout(() => {
      if (steps > 1) return this.startGrace(steps - 1);
      this.endGrace();
      this.listener.expired();
    }, this.graceMs[this.stage] / GRACE_STEPS);
  }

  private resetBackoff(): void {
    this.probeMs = FIRST_PROBE_MS;
    this.failedRetryMs = FAILED_RETRY_MS.first;
    this.hasRetried = false;
  }

  private scheduleProbe(): void {
    this.endProbing();
    this.probeTimer = setTimeout(() => void this.probe(), this.hasRetried ? this.failedRetryMs : this.probeMs);
    if (this.hasRetried) this.failedRetryMs = Math.min(FAILED_RETRY_MS.longest, 2 * this.failedRetryMs);
    this.hasRetried = false;
    this.probeMs = Math.min(MAX_PROBE_MS, PROBE_GROWTH * this.probeMs);
  }

  private endProbing(): void {
    clearTimeout(this.probeTimer);
    this.probeTimer = undefined;
  }

  private async probe(): Promise<void> {
    const { probeTimer } = this;
    const reachable = await this.listener.probe().catch(() => false);
    if (probeTimer !== this.probeTimer) return;
    if (!reachable) return this.scheduleProbe();
    this.endProbing();
    this.hasRetried = true;
    this.listener.reachable();
  }
}
