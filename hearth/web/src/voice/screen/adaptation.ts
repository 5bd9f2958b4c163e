// Chooses the codec and layers of the user's screen share, and finds what limits it. This does no I/O.
import type { SenderLimit, SoftwareReason, VideoDetails } from "../../core/voice/videoDetails.ts";
import type { StreamStatus } from "../machine.ts";
import type { VideoSample } from "../videoSampler.ts";
import { CircuitBreaker } from "./circuitBreaker.ts";
import { type ScreenEncoding, SMALL_LAYER_BITRATE } from "./encoding.ts";

/** Chromium always encodes smaller frames in software. */
const MIN_HARDWARE_HEIGHT = 360;
/** With fewer pixels or bits, the browser would keep the small layer and drop the full one. */
const MIN_SIMULCAST = { pixels: 640 * 360, bitrate: 3 * SMALL_LAYER_BITRATE };
/** The small layer and VP8 outlast the viewers who need them, because each switch costs everyone a keyframe. */
const LINGER_MS = 10_000;
/** A limit counts after this many samples, so that the bandwidth estimate can ramp up first. */
const LIMIT_SAMPLES = 3;

/** Times are monotonic milliseconds. */
export class ScreenAdaptation {
  isGame = false;
  hardwareProfiles: string[] = [];
  status: StreamStatus | undefined;
  limit: SenderLimit | undefined;
  private hardware = new CircuitBreaker();
  private simulcast = new CircuitBreaker();
  private recentLimits: (SenderLimit | undefined)[] = [];
  private smallLayer = false;
  private smallLayerUntil = 0;
  private keepsVp8 = false;
  private vp8Until = 0;
  /** Consecutive samples in VP8 despite asking for H.264, as on the WebSocket or without a negotiated profile. */
  private refusedSamples = 0;

  /** Forget failures and limits. While the share continues, slow viewers keep their layer. */
  restart(isGame: boolean, isSharing: boolean): void {
    this.isGame = isGame;
    this.hardware = new CircuitBreaker();
    this.simulcast = new CircuitBreaker();
    this.recentLimits = [];
    this.limit = undefined;
    this.smallLayer &&= isSharing;
  }

  /** Adapt to the full layer's statistics, which are missing while nobody watches. */
  update(sample: VideoSample | undefined, now: number): void {
    this.recentLimits = [sample?.limit, ...this.recentLimits].slice(0, LIMIT_SAMPLES);
    if (this.recentLimits.filter((limit) => limit === sample?.limit).length === LIMIT_SAMPLES) this.limit = sample?.limit;

    const { stalled = false, width = 0, height = 0 } = sample ?? {};
    // Chromium silently replaces a failed hardware encoder with OpenH264, which uses only one core.
    const isSoftware = sample?.codec === "H264" && sample.isHardware === false && height > MIN_HARDWARE_HEIGHT;
    this.hardware.record(this.usesHardware && (isSoftware || (stalled && !this.smallLayer)), now);
    this.refusedSamples = this.usesHardware && sample?.codec === "VP8" ? this.refusedSamples + 1 : 0;

    if (this.viewerNeedsVp8) this.vp8Until = now + LINGER_MS;
    this.keepsVp8 = now < this.vp8Until;

    // A slow viewer gets a layer only from what the other viewers don't need.
    const isStrained = stalled || sample?.limit !== undefined;
    if (this.smallLayer && stalled) this.simulcast.trip(now);
    this.simulcast.record(this.smallLayer && isStrained, now);
    if (this.status?.limited_viewers) this.smallLayerUntil = now + LINGER_MS;
    const fits = this.smallLayer || (!isStrained && width * height >= MIN_SIMULCAST.pixels);
    this.smallLayer = now < this.smallLayerUntil && fits && !this.simulcast.isTripped;
  }

  /** Return the encoding within the user's bitrate. The server's bandwidth doesn't limit a direct connection. */
  encoding(userBitrate: number, route: "server" | "direct"): ScreenEncoding {
    const maxBitrate = Math.min(userBitrate, (route === "server" && this.status?.max_bitrate) || Infinity);
    return {
      isGame: this.isGame,
      maxBitrate,
      profiles: this.usesHardware ? this.hardwareProfiles : [],
      smallLayer: this.smallLayer && maxBitrate >= MIN_SIMULCAST.bitrate,
    };
  }

  /** Add what only the sender knows to the server's view of the stream. */
  describe(details: VideoDetails): VideoDetails {
    const softwareReason = this.softwareReason ?? (this.refusedSamples >= LIMIT_SAMPLES ? "connection" : undefined);
    return { ...details, limit: this.limit ?? details.limit, softwareReason };
  }

  /** Each share starts in VP8, since only a server that sends a status follows a change of codec. */
  private get usesHardware(): boolean {
    return this.isGame && this.status !== undefined && !this.softwareReason;
  }

  private get softwareReason(): SoftwareReason | undefined {
    if (!this.isGame) return undefined;
    if (!this.hardwareProfiles.length) return "unavailable";
    if (this.hardware.isTripped) return "failed";
    return this.viewerNeedsVp8 || this.keepsVp8 ? "viewer" : undefined;
  }

  private get viewerNeedsVp8(): boolean {
    return this.status !== undefined && !this.status.codecs?.includes("H264");
  }
}
