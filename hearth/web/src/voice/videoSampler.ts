// Turns WebRTC's video counters into rates, and detects limited or stalled encoders and decoders.
import type { SenderLimit, VideoStats } from "../core/voice/videoDetails.ts";
import { FULL_LAYER } from "./screen/encoding.ts";

export interface VideoSample extends VideoStats {
  /** The section of the offer that carries it. */
  mid: string;
  sent: boolean;
  /** Whether the encoder or decoder had input, but no output. */
  stalled: boolean;
  /** Whether whole, decrypted frames arrived. */
  hasFrames?: boolean;
  limit?: SenderLimit;
}

/** The fields that we read from any type of entry. */
type Entry = Partial<RTCInboundRtpStreamStats & RTCOutboundRtpStreamStats> & {
  mimeType?: string;
  frames?: number;
  fractionLost?: number;
  encoderImplementation?: string;
  powerEfficientEncoder?: boolean;
  powerEfficientDecoder?: boolean;
};
type Counter = { [Key in keyof Entry]-?: NonNullable<Entry[Key]> extends number ? Key : never }[keyof Entry];

/** With this much loss, the link explains a stall, and another codec wouldn't help. */
const HEAVY_LOSS_PERCENT = 10;
/** A rate below this share of its goal falls short. */
const SHORTFALL = 0.75;
/** A bandwidth estimate that grows this much per sample hasn't found the link's limit. */
const RAMP_UP = 1.1;

/** The change between two reports. */
class Interval {
  readonly ms: number;
  private readonly before: RTCStatsReport;
  private readonly after: RTCStatsReport;

  constructor(before: RTCStatsReport, after: RTCStatsReport, ms: number) {
    this.before = before;
    this.after = after;
    this.ms = ms;
  }

  entry(id = ""): Entry {
    return (this.after.get(id) as Entry | undefined) ?? {};
  }

  previous(id = ""): Entry {
    return (this.before.get(id) as Entry | undefined) ?? {};
  }

  growth(id: string | undefined, counter: Counter): number {
    const [from, to] = [this.previous(id)[counter] ?? 0, this.entry(id)[counter] ?? 0];
    // Late packets lower the loss. Other counters fall only when they restart, as after a change of codec.
    return to >= from ? to - from : counter === "packetsLost" ? 0 : to;
  }

  describe({ id, mid = "", frameWidth = 0, frameHeight = 0, codecId }: Entry, frames: Counter, bytes: Counter) {
    return {
      mid,
      width: frameWidth,
      height: frameHeight,
      codec: this.entry(codecId).mimeType?.split("/")[1] ?? "",
      frameRate: (this.growth(id, frames) * 1000) / this.ms,
      kbits: (this.growth(id, bytes) * 8) / this.ms,
    };
  }
}

function sampleSent(interval: Interval, entry: Entry, maxBitrate: number): VideoSample {
  const stats = interval.describe(entry, "framesEncoded", "bytesSent");
  const { qualityLimitationReason: reason, targetBitrate = Infinity } = entry;
  const captureRate = (interval.growth(entry.mediaSourceId, "frames") * 1000) / interval.ms;
  // Chromium reports no reason for dropped frames, and "bandwidth" even when our own maximum is the limit.
  const dropsFrames = stats.frameRate < SHORTFALL * captureRate && stats.kbits * 1000 > SHORTFALL * targetBitrate;
  // A network outage suspends a healthy encoder.
  const isOffline = "bytesReceived" in interval.entry(entry.transportId) && !interval.growth(entry.transportId, "bytesReceived");
  const isRampingUp = targetBitrate > RAMP_UP * (interval.previous(entry.id).targetBitrate ?? Infinity);
  const lacksUpload = !isRampingUp && (reason === "bandwidth" || dropsFrames) && targetBitrate < SHORTFALL * maxBitrate;
  return {
    ...stats,
    sent: true,
    lossPercent: (interval.entry(entry.remoteId).fractionLost ?? 0) * 100,
    implementation: entry.encoderImplementation,
    isHardware: entry.powerEfficientEncoder,
    stalled: captureRate > 0 && !stats.frameRate && !isOffline,
    limit: reason === "cpu" ? "sender_cpu" : lacksUpload ? "sender_upload" : undefined,
  };
}

function sampleReceived(interval: Interval, entry: Entry): VideoSample {
  const stats = interval.describe(entry, "framesDecoded", "bytesReceived");
  const growth = (counter: Counter) => interval.growth(entry.id, counter);
  const lossPercent = (100 * growth("packetsLost")) / Math.max(1, growth("packetsLost") + growth("packetsReceived"));
  // The server probes bandwidth with retransmissions, also for a still screen.
  const hasInput = growth("bytesReceived") > growth("retransmittedBytesReceived");
  return {
    ...stats,
    sent: false,
    lossPercent,
    implementation: entry.decoderImplementation,
    isHardware: entry.powerEfficientDecoder,
    hasFrames: growth("framesReceived") > 0,
    stalled: hasInput && !stats.frameRate && lossPercent < HEAVY_LOSS_PERCENT,
  };
}

export class VideoSampler {
  private previous: { report: RTCStatsReport; at: number } | undefined;

  /** Return the video since the last call. `senders` tell which of our own is on, and at what bitrate. */
  read(report: RTCStatsReport, senders: RTCRtpTransceiver[], now: number): VideoSample[] {
    const { previous } = this;
    this.previous = { report, at: now };
    if (!previous || now <= previous.at) return [];
    const interval = new Interval(previous.report, report, now - previous.at);
    return ([...report.values()] as Entry[]).flatMap((entry) => {
      if (entry.kind !== "video" || !entry.mid) return [];
      if (entry.type === "inbound-rtp") return [sampleReceived(interval, entry)];
      if (entry.type !== "outbound-rtp" || (entry.rid && entry.rid !== FULL_LAYER)) return [];
      const layer = senders
        .find(({ mid }) => mid === entry.mid)
        ?.sender.getParameters()
        .encodings.at(-1);
      return layer?.active ? [sampleSent(interval, entry, layer.maxBitrate ?? Infinity)] : [];
    });
  }
}
