// Encodes and decodes Opus with WebCodecs. A codec closes itself on an error, and the next packet replaces it.
import type { Decoded } from "./audio.worklet.ts";
import { audioLevel, type Frame, type FrameSink, payloadOf, SILENT_LEVEL, TYPE } from "./frames.ts";
import { takeJoined } from "./repacketize.ts";
import { OPUS_RATE, PACKET_SAMPLES } from "./resampler.ts";

const PACKET_US = 20_000;
export const OPUS: AudioEncoderConfig = { codec: "opus", sampleRate: OPUS_RATE, numberOfChannels: 1, opus: { frameDuration: PACKET_US } };
/** Silent packets that follow speech, from which the server learns that it has ended. */
const TRAILING_PACKETS = 25;
const MAX_BACKLOG_MS = 1_000;
const MAX_QUEUED_PACKETS = 25;
const MAX_BITRATE = 128_000;
/** A larger step in sequence numbers means that the stream has restarted. */
const MAX_SEQUENCE_STEP = 100;

export class AudioSender {
  track: MediaStreamTrack | null = null;
  private readonly context: AudioContext;
  private readonly id: number;
  private readonly lane: FrameSink;
  private readonly capture: AudioWorkletNode;
  private source: MediaStreamAudioSourceNode | null = null;
  private encoder: AudioEncoder | null = null;
  /** The headers of the packets in the encoder, whose own timestamps don't show pauses. */
  private headers: { flags: number; timestamp: number }[] = [];
  private bitrate = 64_000;
  private timestamp = 0;
  private sequence = 0;
  private silentPackets = 0;

  /** `tick` runs every 20 ms on the audio clock, which a hidden tab doesn't throttle. */
  constructor(context: AudioContext, id: number, lane: FrameSink, tick?: () => void) {
    this.context = context;
    this.id = id;
    this.lane = lane;
    this.capture = new AudioWorkletNode(context, "capture", { channelCount: 1, channelCountMode: "explicit" });
    // The connection keeps the node running without an input. Unless its gain is zero, Firefox takes the silence for
    // playback, and cancels the default speaker's echo instead of the chosen one's.
    this.capture.connect(new GainNode(context, { gain: 0 })).connect(context.destination);
    this.capture.port.onmessage = ({ data }: MessageEvent<Float32Array<ArrayBuffer>>) => {
      this.encode(data);
      tick?.();
    };
  }

  setTrack(track: MediaStreamTrack | null): void {
    this.track = track;
    this.silentPackets = 0;
    this.source?.disconnect();
    this.source = track && this.context.createMediaStreamSource(new MediaStream([track]));
    this.source?.connect(this.capture);
  }

  setBitrate(bitrate: number): void {
    if (bitrate !== this.bitrate && this.encoder?.state === "configured") this.encoder.close();
    this.bitrate = bitrate;
  }

  close(): void {
    this.capture.port.onmessage = null;
    this.setTrack(null);
    if (this.encoder?.state === "configured") this.encoder.close();
  }

  private encode(samples: Float32Array<ArrayBuffer>): void {
    this.timestamp += PACKET_SAMPLES;
    if (!this.track || this.lane.backlogMs(performance.now()) > MAX_BACKLOG_MS) return;
    const level = audioLevel(samples);
    this.silentPackets = level === SILENT_LEVEL ? this.silentPackets + 1 : 0;
    if (this.silentPackets > TRAILING_PACKETS) return;
    if (this.encoder?.state !== "configured") this.encoder = this.createEncoder();
    if (this.encoder.encodeQueueSize > MAX_QUEUED_PACKETS) return;
    const timestamp = (this.sequence + this.headers.length) * PACKET_US;
    const data = new AudioData({ format: "f32", sampleRate: OPUS_RATE, numberOfChannels: 1, numberOfFrames: samples.length, timestamp, data: samples });
    this.headers.push({ flags: level, timestamp: this.timestamp });
    this.encoder.encode(data);
    data.close();
  }

  private createEncoder(): AudioEncoder {
    this.headers = [];
    const encoder = new AudioEncoder({
      output: (chunk) => {
        const header = this.headers.shift();
        if (!header) return;
        this.sequence += 1;
        this.lane.send({ ...header, type: TYPE.AUDIO, source: this.id, sequence: this.sequence, payload: payloadOf(chunk) }, performance.now());
      },
      error: () => {},
    });
    // A variable bitrate can be almost twice the target on music.
    encoder.configure({ ...OPUS, bitrate: Math.min(this.bitrate, MAX_BITRATE), bitrateMode: "constant" });
    return encoder;
  }
}

/** Turns the packets of one receive slot into the output of an audio node. */
export class AudioReceiver {
  readonly playout: AudioWorkletNode;
  /** The jitter that its buffer last had to absorb. */
  jitterMs = 0;
  private decoder: AudioDecoder | null = null;
  private previous: Frame | null = null;
  /** The timestamps of the packets in the decoder. */
  private timestamps: number[] = [];
  private readonly queue: Frame[] = [];
  private packets = 0;
  private stats = { received: 0, lost: 0, jitterMs: 0 };

  constructor(context: AudioContext) {
    this.playout = new AudioWorkletNode(context, "playout", { numberOfInputs: 0, outputChannelCount: [2] });
    this.playout.port.onmessage = ({ data }: MessageEvent<number>) => {
      this.jitterMs = Math.round(data);
      this.stats.jitterMs = this.jitterMs;
    };
  }

  receive(frame: Frame): void {
    const step = this.previous?.source === frame.source ? ((frame.sequence - this.previous.sequence) << 16) >> 16 : 1;
    if (Math.abs(step) < MAX_SEQUENCE_STEP) {
      // A speaker on UDP can reorder packets, and Opus decodes only forward.
      if (step <= 0) return;
      this.stats.lost += step - 1;
    }
    this.previous = frame;
    this.stats.received += 1;
    if (!frame.payload.length) return;
    if (this.queue.push(frame) > MAX_QUEUED_PACKETS) {
      this.queue.shift();
      this.stats.received -= 1;
      this.stats.lost += 1;
    }
    this.decodeQueued();
  }

  /** Return the statistics since the last call. */
  takeStats(): { received: number; lost: number; jitterMs: number } {
    const { stats } = this;
    this.stats = { received: 0, lost: 0, jitterMs: 0 };
    return stats;
  }

  close(): void {
    this.playout.port.postMessage(null);
    if (this.decoder?.state === "configured") this.decoder.close();
  }

  /** On a busy device, Chromium decodes far fewer than 50 packets a second, whatever their size. Joining them keeps up. */
  private decodeQueued(): void {
    if (this.decoder?.state !== "configured") this.decoder = this.createDecoder();
    const waiting = this.queue.length;
    const packet = this.decoder.decodeQueueSize ? undefined : takeJoined(this.queue);
    if (!packet) return;
    this.timestamps.push(packet.timestamp);
    this.decoder.decode(new EncodedAudioChunk({ type: "key", timestamp: this.packets * PACKET_US, data: packet.payload }));
    this.packets += waiting - this.queue.length;
  }

  private createDecoder(): AudioDecoder {
    this.timestamps = [];
    const decoder = new AudioDecoder({ output: (data) => this.play(data), error: () => {} });
    decoder.ondequeue = () => decoder.state === "configured" && this.decodeQueued();
    decoder.configure({ codec: "opus", sampleRate: OPUS_RATE, numberOfChannels: 2 });
    return decoder;
  }

  private play(data: AudioData): void {
    const planes = Array.from({ length: data.numberOfChannels }, () => new Float32Array(data.numberOfFrames));
    planes.forEach((plane, planeIndex) => data.copyTo(plane, { planeIndex, format: "f32-planar" }));
    data.close();
    const sentMs = ((this.timestamps.shift() ?? 0) * 1000) / OPUS_RATE;
    this.playout.port.postMessage({ planes, sentMs } satisfies Decoded, planes.map(({ buffer }) => buffer));
  }
}
