// Records the microphone for a voice message, with its length and waveform.
import { waveformOf } from "../core/messages/media/waveform.ts";
import { need, openMicrophone, type Treatment } from "./devices.ts";
import { makeProcessorNode } from "./gateThread.ts";
import { microphoneContext } from "./microphoneContext.ts";
import { keepPlaying, resumeAudio } from "./playback/resume.ts";
import type { ToProcessor } from "./processor.ts";
import { loadModelQuickly } from "./suppression/download.ts";
import { canSuppress } from "./suppression/model.ts";

export interface Recorded {
  file: File;
  seconds: number;
  waveform: string;
}

/** Formats that browsers record. The most widely supported one comes first: Safari plays Ogg only since 18.4. */
const FORMS: [type: string, name: string][] = [
  ["audio/webm;codecs=opus", "voice-message.webm"],
  ["audio/mp4", "voice-message.m4a"],
  ["audio/ogg;codecs=opus", "voice-message.ogg"],
];
const BITS = 48_000;
const LOOK_MS = 50;
export const LONGEST_S = 20 * 60;

/** Return a node with strong noise suppression and an open gate, if the model is at hand. */
async function makeSuppressor(context: AudioContext): Promise<AudioNode | null> {
  const model = canSuppress(context.sampleRate) ? await loadModelQuickly() : null;
  if (!model) return null;
  const node = await makeProcessorNode(context);
  const messages: ToProcessor[] = [{ model }, { rule: { gate: "open", thresholdDb: null } }];
  for (const message of messages) node.port.postMessage(message);
  return node;
}

export class Recorder {
  private readonly media: MediaStream;
  private readonly recorder: MediaRecorder;
  private readonly context: AudioContext;
  private readonly releaseContext: () => void;
  private readonly name: string;
  private readonly chunks: Blob[] = [];
  private readonly levels: number[] = [];
  private readonly began = performance.now();
  /** The browser also stops by itself, when the microphone goes away. */
  readonly stopped: Promise<unknown>;
  private readonly timer: ReturnType<typeof setInterval>;

  private constructor(context: AudioContext, suppressor: AudioNode | null, media: MediaStream, told: (seconds: number, levels: number[]) => void) {
    this.context = context;
    this.media = media;
    // The gesture may have expired during the permission prompt, but an open microphone lets the context start.
    this.releaseContext = keepPlaying(context);
    resumeAudio();
    let sound = context.createMediaStreamSource(media) as AudioNode;
    if (suppressor) sound = sound.connect(suppressor);
    const [type, name] = FORMS.find(([one]) => MediaRecorder.isTypeSupported(one)) ?? ["", "voice-message.webm"];
    this.name = name;
    const out = suppressor ? context.createMediaStreamDestination() : null;
    if (out) sound.connect(out);
    this.recorder = new MediaRecorder(out?.stream ?? media, { mimeType: type || undefined, audioBitsPerSecond: BITS });
    this.recorder.ondataavailable = (event) => this.chunks.push(event.data);
    this.stopped = new Promise((done) => (this.recorder.onstop = done));
    const analyser = new AnalyserNode(this.context, { fftSize: 2048 });
    sound.connect(analyser);
    const samples = new Float32Array(analyser.fftSize);
    this.timer = setInterval(() => {
      analyser.getFloatTimeDomainData(samples);
      this.levels.push(samples.reduce((most, one) => Math.max(most, Math.abs(one)), 0));
      told(this.seconds(), this.levels);
    }, LOOK_MS);
    this.recorder.start(1000);
  }

  /** Start to record. `told` is called about 20 times a second. Throws `NoDevice`. */
  static async begin(id: string, treat: Treatment, told: (seconds: number, levels: number[]) => void): Promise<Recorder> {
    need("record");
    const context = microphoneContext();
    const suppressor = treat.noise === "strong" ? await makeSuppressor(context).catch(() => null) : null;
    try {
      const noise = treat.noise === "strong" && !suppressor ? "browser" : treat.noise;
      return new Recorder(context, suppressor, await openMicrophone(id, { ...treat, noise }), told);
    } catch (error) {
      void context.close();
      throw error;
    }
  }

  /** Stop, and return the recording. */
  async end(): Promise<Recorded> {
    const seconds = Math.min(this.seconds(), LONGEST_S);
    if (this.recorder.state !== "inactive") this.recorder.stop();
    await this.stopped;
    this.drop();
    const type = this.recorder.mimeType.split(";")[0] as string;
    return { file: new File(this.chunks, this.name, { type }), seconds, waveform: waveformOf(this.levels) };
  }

  /** Stop and discard the recording. */
  drop(): void {
    clearInterval(this.timer);
    if (this.recorder.state !== "inactive") this.recorder.stop();
    this.media.getTracks().forEach((track) => track.stop());
    this.releaseContext();
    void this.context.close().catch(() => {});
  }

  private seconds(): number {
    return (performance.now() - this.began) / 1000;
  }
}
