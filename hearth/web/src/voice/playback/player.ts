// Plays one remote audio source at 0 to 200% on the chosen output device.
import { setsVolume } from "./setsVolume.ts";
import { Mixer, type RoutableContext } from "./mixer.ts";
import { Output } from "./output.ts";

const LIMITER = { threshold: -3, knee: 0, ratio: 20, attack: 0.002, release: 0.1 };
/** The gain that a compressor adds by itself (Web Audio API, "Computing the makeup gain"). */
const MAKEUP_GAIN = 10 ** ((-0.6 * LIMITER.threshold * (1 - 1 / LIMITER.ratio)) / 20);

export interface Player {
  /** `ducking` is a brief factor of up to 1. */
  setVolume(percent: number, ducking?: number): void;
  /** "" is the system's default device. */
  setDevice(deviceId: string): void;
  close(): void;
}

const isRoutable = (context: BaseAudioContext): context is RoutableContext => "setSinkId" in context;
const toGain = (percent: number) => Math.max(0, Math.min(2, percent / 100));

/** Where a node's audio ends. */
type Sink = Pick<Mixer, "setDevice" | "release"> & { input: AudioNode };

/** Only Chromium lets a context choose its device. There, a media element would play off pitch for seconds after a glitch. */
function openSink(context: AudioContext): Sink {
  if (isRoutable(context)) return Mixer.acquire(context);
  const input = context.createMediaStreamDestination();
  const output = new Output(input.stream);
  output.element.muted = false;
  return { input, setDevice: (deviceId) => output.setDevice(deviceId), release: () => output.close() };
}

/** Plays a node in its own context. */
class NodePlayer implements Player {
  private readonly source: AudioNode;
  private readonly sink: Sink;
  private readonly gainNode: GainNode;
  /** Keeps amplified audio from clipping. It adds 6 ms, so other audio bypasses it. */
  private readonly limiter: DynamicsCompressorNode;
  private amplified = false;

  constructor(source: AudioNode) {
    this.source = source;
    this.sink = openSink(source.context as AudioContext);
    this.gainNode = new GainNode(source.context, { gain: 0 });
    this.limiter = new DynamicsCompressorNode(source.context, LIMITER);
    source.connect(this.gainNode).connect(this.sink.input);
  }

  setVolume(percent: number, ducking = 1): void {
    const amplified = percent > 100;
    this.gainNode.gain.value = (toGain(percent) * ducking) / (amplified ? MAKEUP_GAIN : 1);
    if (amplified === this.amplified) return;
    this.amplified = amplified;
    this.gainNode.disconnect();
    this.limiter.disconnect();
    (amplified ? this.gainNode.connect(this.limiter) : this.gainNode).connect(this.sink.input);
  }

  setDevice(deviceId: string): void {
    this.sink.setDevice(deviceId);
  }

  close(): void {
    for (const node of [this.source, this.gainNode, this.limiter]) node.disconnect();
    this.sink.release();
  }
}

/** Audio bypasses Web Audio whenever it can: the plain path has the least delay and the best echo cancellation. */
class TrackPlayer implements Player {
  private readonly stream: MediaStream;
  private readonly output: Output;
  private readonly hasVolumeControl: boolean;
  private readonly getContext: () => AudioContext;
  private amplifier: NodePlayer | null = null;
  /** Each change of path is audible, so a voice that needed Web Audio for ducking stays there. */
  private wasDucked = false;
  private deviceId = "";

  constructor(track: MediaStreamTrack, getContext: () => AudioContext) {
    this.stream = new MediaStream([track]);
    this.output = new Output(this.stream);
    this.hasVolumeControl = setsVolume(this.output.element);
    this.getContext = getContext;
  }

  setVolume(percent: number, ducking = 1): void {
    const gain = toGain(percent);
    this.wasDucked ||= ducking < 1;
    const needsAmplifier = gain > 1 || (!this.hasVolumeControl && gain > 0 && (gain < 1 || this.wasDucked));
    if (!needsAmplifier || this.getContext().state !== "running") {
      this.amplifier?.close();
      this.amplifier = null;
    } else if (!this.amplifier) {
      this.amplifier = new NodePlayer(this.getContext().createMediaStreamSource(this.stream));
      this.amplifier.setDevice(this.deviceId);
    }
    this.amplifier?.setVolume(percent, ducking);
    // Chromium feeds a remote track to Web Audio only while an element plays it too.
    this.output.element.muted = gain === 0 || this.amplifier !== null;
    this.output.element.volume = Math.min(1, gain) * ducking;
  }

  setDevice(deviceId: string): void {
    this.deviceId = deviceId;
    this.output.setDevice(deviceId);
    this.amplifier?.setDevice(deviceId);
  }

  close(): void {
    this.amplifier?.close();
    this.output.close();
  }
}

/** Return a muted player for a WebRTC track, or for audio that the client has decoded itself. */
export function createPlayer(source: MediaStreamTrack | AudioNode, getContext: () => AudioContext): Player {
  return "context" in source ? new NodePlayer(source) : new TrackPlayer(source, getContext);
}
