// The person's microphone: opened, cleaned and measured. The device can change without a new track.
import { need, openMicrophone, type Treatment } from "./devices.ts";
import type { Rule } from "./gate.ts";
import { type GateThread, startGate } from "./gateThread.ts";
import { keepPlaying } from "./playback/resume.ts";
import { makeSuppressor, microphoneContext } from "./suppressor.ts";

export interface MicrophoneListener {
  /** Called about 30 times a second with the level in dB below full scale, and whether sound is sent. */
  level(db: number, open: boolean): void;
  /** The device or its processing stopped, for example because it was unplugged. Open it again. */
  ended(): void;
  /** The system has muted or unmuted the device. */
  changed?(): void;
  /** Whether the browser's noise suppression replaces the strong one, which does not work here. */
  plain(on: boolean): void;
}

const isShut = (rule: Rule | null) => rule?.gate === "shut" && !rule.openMs;

/** An AudioContext that starts at its first use. A gate in a worker needs none. */
class LazyContext {
  started: AudioContext | null = null;
  private release = () => {};

  get(): AudioContext {
    if (!this.started) {
      this.started = microphoneContext();
      this.release = keepPlaying(this.started);
    }
    return this.started;
  }

  close(): void {
    this.release();
    void this.started?.close();
  }
}

export class Microphone {
  /** The track that is sent. It outlives the devices behind it. */
  readonly track: MediaStreamTrack;
  private readonly context: LazyContext;
  private readonly gate: GateThread;
  private readonly listener: MicrophoneListener;
  private source: MediaStreamAudioSourceNode | null = null;
  private media: MediaStream | null = null;
  /** The node ahead of the gate, if any. */
  private input: AudioNode | null = null;
  /** Created at first use. Null if it does not work. */
  private suppressor: Promise<AudioWorkletNode | null> | null = null;
  private rule: Rule | null = null;
  /** The processing that `media` was opened with. */
  private treat: Treatment | null = null;
  /** Identifies the only call of `open` that may still take effect. */
  private pending: symbol | null = null;

  private constructor(context: LazyContext, gate: GateThread, listener: MicrophoneListener) {
    this.context = context;
    this.listener = listener;
    this.gate = gate;
    this.track = gate.track;
  }

  /** Throws `NoDevice` if the browser lacks a feature. */
  static async make(listener: MicrophoneListener): Promise<Microphone> {
    need("speak");
    const context = new LazyContext();
    try {
      const gate = await startGate(() => context.get(), ({ db, open }) => listener.level(db, open));
      return new Microphone(context, gate, listener);
    } catch (error) {
      context.close();
      throw error;
    }
  }

  /** Open another device, or the same one with other processing, and then close the one before. If it is called several
   * times, the last call wins. Returns false if another call or `close` overtook it. Throws `NoDevice`. */
  async open(id: string, treat: Treatment): Promise<boolean> {
    const mine = (this.pending = Symbol());
    const strong = treat.noise === "strong" && this.track.readyState !== "ended";
    const suppressor = strong ? await this.suppressing() : null;
    if (mine !== this.pending || this.track.readyState === "ended") return false;
    const next = await openMicrophone(id, strong && !suppressor ? { ...treat, noise: "browser" } : treat).catch((error: unknown) => {
      if (mine !== this.pending) return null;
      this.pending = null;
      throw error;
    });
    if (!next || mine !== this.pending) {
      next?.getTracks().forEach((track) => track.stop());
      return false;
    }
    this.pending = null;
    this.treat = treat;
    this.release();
    this.context.started?.resume().catch(() => {});
    this.media = next;
    this.input = suppressor;
    this.connect(next);
    this.listener.plain(strong && !suppressor);
    const track = next.getAudioTracks()[0];
    if (track) track.onended = () => this.media === next && this.listener.ended();
    if (track) track.onmute = track.onunmute = () => this.listener.changed?.();
    return true;
  }

  /** Discard the input that queued up while the audio thread was busy. Browsers never catch up by themselves. */
  dropBacklog(): void {
    if (!this.media?.active || !this.treat || this.pending || this.context.started?.state !== "running") return;
    if (!navigator.userAgent.includes("Firefox/")) return this.connect(this.media);
    // Firefox queues per device, so the device has to be opened again. That would wait for focus, or prompt on a phone.
    if (!document.hasFocus() || /android/i.test(navigator.userAgent)) return;
    // The permission may cover only this device, which needn't be the default or the chosen one.
    const { deviceId = "" } = this;
    this.release();
    this.open(deviceId, this.treat).catch(() => this.listener.ended());
  }

  /** The device in use. It differs from the chosen one while that is unplugged. */
  get deviceId(): string | undefined {
    return this.media?.getAudioTracks()[0]?.getSettings().deviceId;
  }

  /** Whether the device delivers audio. Phones mute it for a phone call, and in the background. */
  get isLive(): boolean {
    // `dropBacklog` is reopening it.
    if (this.pending && this.treat && !this.media) return true;
    const track = this.media?.getAudioTracks()[0];
    return track?.readyState === "live" && !track.muted;
  }

  /** Say when sound is sent. */
  obey(rule: Rule): void {
    this.rule = rule;
    this.gate.obey(rule);
    void this.suppressor?.then((node) => node?.port.postMessage({ rests: isShut(rule) }));
  }

  close(): void {
    this.pending = null;
    this.release();
    this.track.stop();
    this.gate.close();
    this.context.close();
  }

  private connect(media: MediaStream): void {
    this.source?.disconnect();
    this.source = this.input && this.context.get().createMediaStreamSource(media);
    if (this.input) this.source?.connect(this.input);
    this.gate.listen(this.input ?? media);
  }

  private suppressing(): Promise<AudioWorkletNode | null> {
    this.suppressor ??= makeSuppressor(this.context.get(), () => {
      if (this.context.get().state === "closed") return;
      this.suppressor = Promise.resolve(null);
      this.listener.ended();
    }).then(
      (node) => {
        node.port.postMessage({ rests: isShut(this.rule) });
        return node;
      },
      () => null,
    );
    return this.suppressor;
  }

  private release(): void {
    this.gate.listen(null);
    this.source?.disconnect();
    this.media?.getTracks().forEach((track) => track.stop());
    this.source = this.media = null;
  }
}
