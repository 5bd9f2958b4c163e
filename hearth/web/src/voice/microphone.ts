// The person's microphone: opened, cleaned and measured. The device can change without a new track.
import { need, openMicrophone, type Treatment } from "./devices.ts";
import type { Rule } from "./gate.ts";
import { type GateThread, startGate } from "./gateThread.ts";
import { microphoneContext } from "./microphoneContext.ts";
import { keepPlaying } from "./playback/resume.ts";
import type { Report } from "./processor.ts";
import { loadModel, loadModelQuickly } from "./suppression/download.ts";
import { canSuppress, type Model } from "./suppression/model.ts";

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

/** A change of noise suppression can clip a syllable, so it waits this long for a closed gate or a level this low. */
const PAUSE = { waitMs: 30_000, db: -50 };
const MAX_REOPEN_WAIT_MS = 2_000;

/** Ends once the page's last microphone has reopened. One that opened meanwhile, for a test, would keep the old processing alive. */
let reopened: Promise<unknown> = Promise.resolve();

/** Return whether a device's track has other processing than `treat` asks for, as far as the browser tells. */
function differsFrom(media: MediaStream, treat: Treatment): boolean {
  const settings = media.getAudioTracks()[0]?.getSettings();
  return settings?.noiseSuppression === (treat.noise !== "browser") || settings?.autoGainControl === !treat.gain || settings?.echoCancellation === !treat.echo;
}

/** Return the treatment that the browser has to apply. Its own suppression stands in for a missing model. */
function browserTreatment(model: Model | null, treat: Treatment): Treatment {
  return treat.noise === "strong" && !model ? { ...treat, noise: "browser" } : treat;
}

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
  private media: MediaStream | null = null;
  /** The model of strong noise suppression, once it has arrived and unless it has failed. */
  private model: Model | null = null;
  private modelInUse: Model | null = null;
  /** Whether the model was too slow or broke. The next call tries it again. */
  private gaveUp = false;
  /** Since when the wrong kind of noise suppression has been in use. */
  private outdatedAt: number | null = null;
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
      let microphone: Microphone | undefined;
      const gate = await startGate(() => context.get(), (report) => microphone?.receive(report));
      microphone = new Microphone(context, gate, listener);
      return microphone;
    } catch (error) {
      context.close();
      throw error;
    }
  }

  /** Open another device, or the same one with other processing, and then close the one before. If it is called several
   * times, the last call wins. Returns false if another call or `close` overtook it. Throws `NoDevice`. */
  async open(id: string, treat: Treatment): Promise<boolean> {
    const mine = (this.pending = Symbol());
    const strong = treat.noise === "strong";
    if (strong && !this.gaveUp) this.model ??= await loadModelQuickly();
    if (mine !== this.pending || this.track.readyState === "ended") return false;
    const model = this.modelFor(treat);
    const next = await this.openDevice(id, browserTreatment(model, treat), mine).catch((error: unknown) => {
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
    this.useModel(model);
    this.connect(next);
    this.listener.plain(strong && this.gaveUp);
    if (strong && !model && !this.gaveUp) void this.awaitModel();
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

  /** The device's own track, ahead of our processing. */
  get deviceTrack(): MediaStreamTrack | undefined {
    return this.media?.getAudioTracks()[0];
  }

  /** Whether the device delivers audio. Phones mute it for a phone call, and in the background. */
  get isLive(): boolean {
    // It is being reopened.
    if (this.pending && this.treat && !this.media) return true;
    const track = this.media?.getAudioTracks()[0];
    return track?.readyState === "live" && !track.muted;
  }

  /** Say when sound is sent. */
  obey(rule: Rule): void {
    this.gate.send({ rule });
  }

  close(): void {
    this.pending = null;
    this.release();
    this.track.stop();
    this.gate.close();
    this.context.close();
  }

  private async openDevice(id: string, treat: Treatment, request: symbol): Promise<MediaStream> {
    if (!this.media) {
      await reopened;
      return openMicrophone(id, treat);
    }
    const reopening = this.reopenDevice(id, treat, request);
    reopened = Promise.race([reopening.catch(() => {}), new Promise((resolve) => setTimeout(resolve, MAX_REOPEN_WAIT_MS))]);
    return reopening;
  }

  private async reopenDevice(id: string, treat: Treatment, request: symbol): Promise<MediaStream> {
    const next = await openMicrophone(id, treat);
    if (!this.media || request !== this.pending || !differsFrom(next, treat)) return next;
    // While a device is open, Chromium gives each new track the processing of the first one.
    next.getTracks().forEach((track) => track.stop());
    this.release();
    return openMicrophone(id, treat);
  }

  private connect(media: MediaStream): void {
    const sampleRate = media.getAudioTracks()[0]?.getSettings().sampleRate;
    // Without the browser's processing, a device keeps its own rate, which Web Audio converts.
    const needsResampling = this.treat?.noise === "strong" && sampleRate !== undefined && !canSuppress(sampleRate);
    this.gate.listen(needsResampling ? this.context.get().createMediaStreamSource(media) : media);
  }

  private modelFor(treat: Treatment): Model | null {
    return treat.noise === "strong" && !this.gaveUp ? this.model : null;
  }

  private useModel(model: Model | null): void {
    this.outdatedAt = null;
    if (model === this.modelInUse) return;
    this.modelInUse = model;
    this.gate.send({ model });
  }

  private async awaitModel(): Promise<void> {
    try {
      this.model = await loadModel();
    } catch {
      if (this.media) this.listener.plain(this.treat?.noise === "strong");
    }
  }

  private receive({ db, open, gaveUp }: Report): void {
    this.listener.level(db, open);
    if (gaveUp && !this.gaveUp) {
      this.gaveUp = true;
      this.listener.plain(this.treat?.noise === "strong");
    }
    const { treat } = this;
    if (!treat || this.pending || this.modelFor(treat) === this.modelInUse) return;
    this.outdatedAt ??= performance.now();
    if (!open || db < PAUSE.db || performance.now() - this.outdatedAt > PAUSE.waitMs) this.switchSuppression(treat);
  }

  /** Change between the model and the browser's suppression. */
  private switchSuppression(treat: Treatment): void {
    const model = this.modelFor(treat);
    this.useModel(model);
    if (!this.media || !differsFrom(this.media, browserTreatment(model, treat))) return;
    this.open(this.deviceId ?? "", treat).catch(() => {
      if (!this.media) this.listener.ended();
    });
  }

  private release(): void {
    this.gate.listen(null);
    this.media?.getTracks().forEach((track) => track.stop());
    this.media = null;
  }
}
