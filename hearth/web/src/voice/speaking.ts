// The person's own sound in a call: opens the microphone, and decides when it is sent.
import { voiceDevices as text } from "../i18n/voiceDevices.ts";
import { NoDevice, onDevices, why } from "./devices.ts";
import { MICROPHONE_SUSPENDED } from "./failures.ts";
import type { Failure } from "./machine.ts";
import { Microphone } from "./microphone.ts";
import { SilenceDetector } from "./silence.ts";
import type { Wishes } from "./talk.ts";

/** With this threshold everything is sent. */
export const LOWEST_DB = -80;
/** Dropping a backlog can clip a syllable, so it waits this long for a pause. */
const PAUSE_WAIT_MS = { min: 2_000, max: 5_000 };
const CHECK_MS = 1_000;
/** Checks in a row without input, after which the user counts as muted, and the processing is rebuilt. */
const IDLE_CHECKS = { report: 3, rebuild: 8 };
/** No connected microphone is this quiet. */
const NO_SIGNAL_DB = -99;
const PENDING: Failure = { ...text.pending, again: false };
const INTERRUPTED: Failure = { ...text.interrupted, again: true };

export interface SpeakingListener {
  /** Send this track from now on. */
  track(track: MediaStreamTrack): Promise<void>;
  /** Whether sound is sent now. */
  sends(on: boolean): void;
  /** The microphone failed, or works again for null. */
  microphone(failure: Failure | null): void;
  /** Whether the browser's noise suppression replaces the strong one, which does not work here. */
  plain(on: boolean): void;
}

export class Speaking {
  private readonly listener: SpeakingListener;
  private wishes: Wishes;
  private mic: Microphone | null = null;
  private making: Promise<Microphone> | null = null;
  private wanted = "";
  /** Why there is no microphone. Another one may be connected. */
  private missed: Failure | null = null;
  private reported: Failure | null | undefined;
  private isOpening = false;
  private idleChecks = 0;
  /** Checks since the device was opened, or Infinity once it has delivered a signal. */
  private silentChecks = Infinity;
  private readonly timer = setInterval(() => this.check(), CHECK_MS);
  private readonly forgetDevices = onDevices(() => (this.missed || this.usesFallback()) && this.retry());
  private readonly silence = new SilenceDetector(() => this.report());
  private sent = false;
  private over = false;
  private disturbedAt = Infinity;

  constructor(wishes: Wishes, listener: SpeakingListener) {
    this.wishes = wishes;
    this.listener = listener;
    void this.open();
  }

  get track(): MediaStreamTrack | null {
    return this.mic?.track ?? null;
  }

  wish(wishes: Wishes): void {
    this.wishes = wishes;
    this.obey();
    void this.open();
  }

  /** Try the microphone again, for example after it was allowed. */
  retry(): void {
    this.wanted = "";
    void this.open();
  }

  /** Note that the audio thread was busy, which leaves the microphone lagging. */
  disturbed(): void {
    this.disturbedAt = performance.now();
  }

  close(): void {
    this.over = true;
    clearInterval(this.timer);
    this.forgetDevices();
    this.silence.close();
    this.mic?.close();
  }

  /** Open the chosen microphone. Without one, the person only listens. */
  private async open(): Promise<void> {
    const { microphone: id, treat } = this.wishes;
    const wanted = JSON.stringify([id, treat]);
    if (this.over || wanted === this.wanted) return;
    this.wanted = wanted;
    this.isOpening = true;
    try {
      this.making ??= Microphone.make({
        level: (db, open) => this.opened(db, open),
        changed: () => this.report(),
        // If the device is gone, another one replaces it.
        ended: () => this.retry(),
        plain: (on) => this.listener.plain(on),
      });
      const mic = await this.making;
      if (this.over) return mic.close();
      this.mic = mic;
      this.obey();
      if (!(await mic.open(id, treat))) return;
      await this.listener.track(mic.track);
      this.missed = null;
      this.silentChecks = 0;
      if (this.reported !== INTERRUPTED) this.idleChecks = 0;
    } catch (error) {
      if (this.over) return;
      if (!this.mic) this.making = null;
      this.missed = error instanceof NoDevice ? error.failure : why(error instanceof Error ? error.name : "", "microphone");
    }
    this.isOpening = false;
    this.report();
  }

  /** Notice input that has stopped without an error, and try to get it back. */
  private check(): void {
    this.idleChecks += 1;
    this.silentChecks += 1;
    const wasSuspended = this.reported === MICROPHONE_SUSPENDED;
    this.silence.watch(this.mic?.deviceTrack);
    this.report();
    if (this.isOpening || this.missed) return;
    if (!this.mic?.isLive || this.silence.isSilenced) {
      // Phones don't always unmute on return. Any other mute may be the user's own, so it stays.
      if (wasSuspended && !document.hidden) this.retry();
      this.idleChecks = 0;
    } else if (this.idleChecks === IDLE_CHECKS.rebuild) {
      this.mic.close();
      this.mic = this.making = null;
      this.retry();
    } else if (this.silentChecks === IDLE_CHECKS.rebuild) this.mic.dropBacklog();
  }

  private problem(): Failure | null | undefined {
    const isIdle = this.idleChecks >= IDLE_CHECKS.report;
    if (this.missed) return this.missed;
    if (this.isOpening) return this.reported ?? (isIdle ? PENDING : this.reported);
    if (this.silence.isSilenced) return MICROPHONE_SUSPENDED;
    if (this.mic?.isLive) return isIdle ? INTERRUPTED : null;
    return document.hidden && navigator.maxTouchPoints && this.reported !== INTERRUPTED ? MICROPHONE_SUSPENDED : INTERRUPTED;
  }

  private report(): void {
    const problem = this.problem();
    if (this.over || problem === undefined || problem === this.reported) return;
    this.reported = problem;
    this.listener.microphone(problem);
  }

  private usesFallback(): boolean {
    const inUse = this.mic?.deviceId;
    return inUse !== undefined && this.wishes.microphone !== "" && inUse !== this.wishes.microphone;
  }

  private obey(): void {
    const { muted, deafened, push, held, remoteUntil, thresholdDb, inputVolume } = this.wishes;
    const gate = muted || deafened || (push && !held) ? "shut" : push || (thresholdDb !== null && thresholdDb <= LOWEST_DB) ? "open" : "auto";
    const openMs = muted || deafened ? 0 : Math.max(0, remoteUntil - performance.now());
    this.mic?.obey({ gate, thresholdDb, openMs, volume: inputVolume });
  }

  private opened(db: number, open: boolean): void {
    if (this.idleChecks && this.mic?.isLive) this.idleChecks = 0;
    if (db > NO_SIGNAL_DB) this.silentChecks = Infinity;
    if (performance.now() - this.disturbedAt > (open ? PAUSE_WAIT_MS.max : PAUSE_WAIT_MS.min)) {
      this.disturbedAt = Infinity;
      this.mic?.dropBacklog();
    }
    if (open === this.sent) return;
    this.sent = open;
    this.listener.sends(open);
  }
}
