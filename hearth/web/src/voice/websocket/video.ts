// Encodes and decodes video with WebCodecs. A codec closes itself on an error, and the next keyframe replaces it.
import type { VideoSample } from "../videoSampler.ts";
import { type Frame, type FrameSink, payloadOf, TYPE, VIDEO_FLAG } from "./frames.ts";

interface Profile {
  pixels: number;
  frameRate: number;
  bitrate: number;
}

export const CAMERA: Profile = { pixels: 640 * 360, frameRate: 15, bitrate: 450_000 };
export const SCREEN: Profile = { pixels: 1600 * 900, frameRate: 10, bitrate: 1_200_000 };
export const GAME: Profile = { pixels: 960 * 540, frameRate: 30, bitrate: 1_200_000 };

const MIN_BITRATE = 100_000;
/** A small first keyframe crosses a narrow link quickly. The bitrate then doubles until the link is full. */
const START_BITRATE = 300_000;
const ADAPT_INTERVAL_MS = 3_000;
/** The server's limit, less room for the encryption trailer. */
const MAX_FRAME_BYTES = 511 * 1024;
const MAX_DECODE_QUEUE = 15;
const KEYFRAME_RETRY_MS = 1_000;
const CODECS = { VP8: "vp8", H264: "avc1.42e034" };

export const canDecodeH264 = (): Promise<boolean> =>
  VideoDecoder.isConfigSupported({ codec: CODECS.H264 }).then(({ supported }) => supported === true, () => false);

class Counters {
  frames = 0;
  bytes = 0;
  hasFrames = false;
  /** Frames that weren't encoded, by cause. */
  readonly skipped = { sender_cpu: 0, sender_upload: 0 };
  private readonly since = performance.now();

  rates(now: number): { frameRate: number; kbits: number } {
    const elapsedMs = Math.max(1, now - this.since);
    return { frameRate: (this.frames * 1000) / elapsedMs, kbits: (this.bytes * 8) / elapsedMs };
  }
}

/** Samples a track through a video element, because Firefox has no MediaStreamTrackProcessor. */
export class VideoSender {
  track: MediaStreamTrack | null = null;
  /** Whether anyone watches. */
  wanted = true;
  needsKeyframe = true;
  readonly id: number;
  private profile: Profile;
  private readonly lane: FrameSink;
  private readonly element = document.createElement("video");
  private readonly canvas = new OffscreenCanvas(2, 2);
  private encoder: VideoEncoder | null = null;
  private bitrate = START_BITRATE;
  private growth = 2;
  private maxPixels = 0;
  private configuredBitrate = 0;
  private sequence = 0;
  private nextFrameAt = 0;
  private adaptAt = 0;
  private skippedFrames = 0;
  private counters = new Counters();

  constructor(id: number, profile: Profile, lane: FrameSink) {
    this.id = id;
    this.profile = profile;
    this.lane = lane;
    this.element.muted = this.element.playsInline = true;
  }

  setTrack(track: MediaStreamTrack | null): void {
    this.track = track;
    this.wanted = true;
    this.maxPixels = this.profile.pixels;
    this.closeEncoder();
    this.element.srcObject = track && new MediaStream([track]);
    if (track) this.element.play().catch(() => {});
  }

  setProfile(profile: Profile): void {
    if (profile.pixels !== this.profile.pixels) {
      this.maxPixels = profile.pixels;
      this.closeEncoder();
    }
    this.profile = profile;
  }

  /** Encode a frame if one is due. Skipping a frame before it's encoded doesn't cost a keyframe. */
  tick(now: number, congested: boolean): void {
    if (!this.track || !this.wanted || now < this.nextFrameAt || this.element.readyState < HTMLMediaElement.HAVE_CURRENT_DATA) return;
    const intervalMs = 1000 / this.profile.frameRate;
    this.nextFrameAt = Math.max(this.nextFrameAt + intervalMs, now + intervalMs / 2);
    this.adaptBitrate(now);
    if (congested) {
      this.skippedFrames += 1;
      this.counters.skipped.sender_upload += 1;
    } else if ((this.encoder?.encodeQueueSize ?? 0) < 2) this.encode(now);
    else this.counters.skipped.sender_cpu += 1;
  }

  /** Return the statistics since the last call, or none while nothing is sent. */
  sample(now: number): VideoSample[] {
    const { counters } = this;
    const { width, height } = this.canvas;
    this.counters = new Counters();
    if (!this.track || !this.wanted) return [];
    // Once the bitrate has adapted to a narrow link, few frames are skipped.
    const hasBackedOff = this.growth < 2 && this.bitrate < this.profile.bitrate / 2;
    const limit = hasBackedOff ? "sender_upload" : (["sender_upload", "sender_cpu"] as const).find((cause) => counters.skipped[cause] > counters.frames / 3);
    return [{ ...counters.rates(now), mid: String(this.id), sent: true, width, height, codec: "VP8", implementation: "WebCodecs", stalled: false, limit }];
  }

  close(): void {
    this.setTrack(null);
  }

  private adaptBitrate(now: number): void {
    this.adaptAt ||= now + ADAPT_INTERVAL_MS;
    if (now < this.adaptAt) return;
    // A keyframe alone can displace a few frames.
    const factor = this.skippedFrames > this.profile.frameRate / 2 ? 0.6 : this.skippedFrames ? 1 : this.growth;
    if (factor < 1) this.growth = 1.2;
    this.bitrate = Math.round(Math.max(MIN_BITRATE, Math.min(this.profile.bitrate, this.bitrate * factor)));
    this.adaptAt = now + ADAPT_INTERVAL_MS;
    this.skippedFrames = 0;
  }

  private encode(now: number): void {
    const { canvas, element, bitrate } = this;
    const scale = Math.min(1, Math.sqrt(this.maxPixels / (element.videoWidth * element.videoHeight)));
    const fit = (length: number) => 2 * Math.max(1, Math.round((length * scale) / 2));
    const [width, height] = [fit(element.videoWidth), fit(element.videoHeight)];
    if (width !== canvas.width || height !== canvas.height) {
      Object.assign(canvas, { width, height });
      this.closeEncoder();
    }
    if (this.encoder?.state !== "configured") {
      this.encoder = new VideoEncoder({ output: (chunk) => this.send(chunk), error: () => {} });
      this.needsKeyframe = true;
    }
    if (this.encoder.state === "unconfigured" || bitrate !== this.configuredBitrate) {
      this.encoder.configure({ codec: CODECS.VP8, width, height, bitrate, framerate: this.profile.frameRate, latencyMode: "realtime" });
      this.configuredBitrate = bitrate;
    }
    canvas.getContext("2d", { alpha: false })?.drawImage(element, 0, 0, width, height);
    const frame = new VideoFrame(canvas, { timestamp: Math.round(now * 1000), duration: Math.round(1e6 / this.profile.frameRate) });
    this.encoder.encode(frame, { keyFrame: this.needsKeyframe });
    this.needsKeyframe = false;
    frame.close();
  }

  private send(chunk: EncodedVideoChunk): void {
    if (chunk.byteLength > MAX_FRAME_BYTES) {
      // Later frames depend on this one, so start over. At the same size, the next keyframe wouldn't fit either.
      this.maxPixels = (this.canvas.width * this.canvas.height) / 2;
      return this.closeEncoder();
    }
    this.sequence += 1;
    this.counters.frames += 1;
    this.counters.bytes += chunk.byteLength;
    const flags = chunk.type === "key" ? VIDEO_FLAG.KEYFRAME : 0;
    const timestamp = Math.round(chunk.timestamp * 0.09);
    this.lane.send({ type: TYPE.VIDEO, flags, source: this.id, sequence: this.sequence, timestamp, payload: payloadOf(chunk) }, performance.now());
  }

  private closeEncoder(): void {
    if (this.encoder?.state === "configured") this.encoder.close();
  }
}

/** Turns one stream's frames into a MediaStream. Frames wait before they are decoded, to stay in step with the sound. */
export class VideoReceiver {
  private readonly canvas = document.createElement("canvas");
  // Firefox captures only a canvas that has a context.
  private readonly context = this.canvas.getContext("2d");
  readonly stream = this.canvas.captureStream();
  private readonly requestKeyframe: () => void;
  private decoder: VideoDecoder | null = null;
  private codec: keyof typeof CODECS = "VP8";
  private requestedAt = -Infinity;
  private counters = new Counters();
  private size = { width: 0, height: 0 };
  private readonly waiting: { frame: Frame; receivedAt: number }[] = [];

  constructor(requestKeyframe: () => void) {
    this.requestKeyframe = requestKeyframe;
  }

  /** Count a frame before decryption, so that one that fails there also reveals a stall. */
  count({ payload }: Frame): void {
    this.counters.bytes += payload.length;
  }

  receive(frame: Frame, now: number): void {
    this.counters.hasFrames = true;
    this.waiting.push({ frame, receivedAt: now });
  }

  /** Show the frames that were received by then. */
  release(until: number): void {
    while (this.waiting[0] && this.waiting[0].receivedAt <= until) {
      this.decode(this.waiting[0].frame);
      this.waiting.shift();
    }
  }

  private decode({ flags, timestamp, payload }: Frame): void {
    const isKeyframe = (flags & VIDEO_FLAG.KEYFRAME) !== 0;
    const codec = flags & VIDEO_FLAG.H264 ? "H264" : "VP8";
    if (this.decoder?.state === "configured" && (codec !== this.codec || this.decoder.decodeQueueSize > MAX_DECODE_QUEUE)) this.decoder.close();
    if (this.decoder?.state !== "configured") {
      if (!isKeyframe) return;
      this.codec = codec;
      this.decoder = new VideoDecoder({ output: (frame) => this.draw(frame), error: () => {} });
      this.decoder.configure({ codec: CODECS[codec], optimizeForLatency: true });
    }
    try {
      this.decoder.decode(new EncodedVideoChunk({ type: isKeyframe ? "key" : "delta", timestamp: Math.round(timestamp / 0.09), data: payload }));
    } catch {
      // The sender has mislabeled a frame as a keyframe.
      this.decoder.close();
    }
  }

  /** Ask for a keyframe until decoding has started. */
  tick(now: number): void {
    if (this.decoder?.state === "configured" || this.waiting.some(({ frame }) => frame.flags & VIDEO_FLAG.KEYFRAME) || now - this.requestedAt < KEYFRAME_RETRY_MS) return;
    this.requestedAt = now;
    this.requestKeyframe();
  }

  /** Return the statistics since the last call. */
  sample(mid: string, now: number): VideoSample {
    const rates = this.counters.rates(now);
    const { hasFrames } = this.counters;
    this.counters = new Counters();
    return { ...rates, ...this.size, hasFrames, mid, sent: false, codec: this.codec, implementation: "WebCodecs", stalled: rates.kbits > 0 && !rates.frameRate };
  }

  close(): void {
    if (this.decoder?.state === "configured") this.decoder.close();
    for (const track of this.stream.getTracks()) track.stop();
  }

  private draw(frame: VideoFrame): void {
    const { displayWidth: width, displayHeight: height } = frame;
    if (width !== this.canvas.width || height !== this.canvas.height) Object.assign(this.canvas, { width, height });
    // After a stall, only the newest frames are worth drawing.
    if ((this.decoder?.decodeQueueSize ?? 0) < 3) this.context?.drawImage(frame, 0, 0);
    this.size = { width, height };
    this.counters.frames += 1;
    frame.close();
  }
}
