// Combines the server's stream status with the browser's statistics, for one connection's video in both directions.
import type { VideoDetails } from "../../core/voice/videoDetails.ts";
import type { StreamFeedback, StreamStatus } from "../machine.ts";
import type { VideoSample } from "../videoSampler.ts";
import { ScreenAdaptation } from "./adaptation.ts";
import { CircuitBreaker } from "./circuitBreaker.ts";
import { findHardwareProfiles } from "./codecs.ts";

/** Samples by SSRC. */
export type Samples = Record<number, VideoSample>;

export interface StreamHost {
  /** Return the SSRC of the user's screen, once the server has announced it. */
  ownScreen(): number | undefined;
  isScreen(ssrc: number): boolean;
  /** The encoding, the feedback or the details may have changed. */
  changed(): void;
}

export class StreamMonitor {
  private readonly host: StreamHost;
  private readonly decoder = new CircuitBreaker();
  private readonly adaptation = new ScreenAdaptation();
  private screen: MediaStream | null = null;
  private statuses = new Map<number | undefined, StreamStatus>();
  private samples: Samples = {};
  private directSamples: Samples = {};

  constructor(host: StreamHost) {
    this.host = host;
  }

  get own(): ScreenAdaptation {
    this.adaptation.status = this.statuses.get(this.host.ownScreen());
    return this.adaptation;
  }

  /** Note what the user shares. Another window or choice gives a failed encoder a new chance. */
  share(screen: MediaStream | null, isGame: boolean): void {
    if (screen === this.screen && isGame === this.adaptation.isGame) return;
    this.screen = screen;
    this.adaptation.restart(isGame, screen !== null);
    if (!screen || !isGame) return;
    void findHardwareProfiles().then((profiles) => {
      this.adaptation.hardwareProfiles = profiles;
      this.host.changed();
    });
  }

  setStatuses(statuses: StreamStatus[]): void {
    this.statuses = new Map(statuses.map((status) => [status.ssrc, status]));
    this.host.changed();
  }

  update(serverSamples: Samples, directSamples: Samples, now: number): void {
    this.samples = { ...serverSamples, ...directSamples };
    this.directSamples = directSamples;
    this.own.update(this.samples[this.host.ownScreen() ?? 0], now);
    // The statistics name a codec only once it decodes, so any stall counts against H.264.
    const watched = Object.entries(this.samples).filter(([ssrc, { sent }]) => !sent && this.host.isScreen(Number(ssrc)));
    const stalls = watched.filter(([ssrc, { stalled }]) => stalled && !this.describe(Number(ssrc)).paused);
    // Without whole frames, a late key or keyframe is the likelier cause.
    this.decoder.record(stalls.length > 0, now, stalls.some(([, { hasFrames }]) => hasFrames) ? 1 : 0.5);
    this.host.changed();
  }

  /** Return what the server needs to know about this browser's decoders and encoder. */
  feedback(hasH264Decoder: boolean): StreamFeedback {
    const [ssrc, { limit }] = [this.host.ownScreen(), this.adaptation];
    return {
      codecs: hasH264Decoder && !this.decoder.isTripped ? ["VP8", "H264"] : ["VP8"],
      limits: ssrc && limit ? { [ssrc]: limit } : {},
    };
  }

  /** Return the details of all video by SSRC. */
  details(): Record<number, VideoDetails> {
    const ssrcs = [...Object.keys(this.samples), ...this.statuses.keys()].map(Number);
    return Object.fromEntries(ssrcs.map((ssrc) => [ssrc, this.describe(ssrc)]));
  }

  private describe(ssrc: number): VideoDetails {
    const [sample, status] = [this.samples[ssrc], this.statuses.get(ssrc)];
    const applies = !(ssrc in this.directSamples) || status?.limit?.startsWith("sender_");
    const details = {
      stats: sample?.width ? sample : undefined,
      ...(status && applies && { limit: status.limit, paused: status.paused, limitedViewers: status.limited_viewers }),
    };
    return ssrc === this.host.ownScreen() ? this.own.describe(details) : details;
  }
}
