// The person's own sound in a call: opens the microphone, and decides when it is sent.
import { NoDevice, onDevices, why } from "./devices.ts";
import type { Failure } from "./machine.ts";
import { Microphone } from "./microphone.ts";
import type { Wishes } from "./talk.ts";

/** With this threshold everything is sent. */
export const LOWEST_DB = -80;
/** Dropping a backlog can clip a syllable, so it waits this long for a pause. */
const PAUSE_WAIT_MS = { min: 2_000, max: 5_000 };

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
  /** Whether there is no microphone. Another one may be connected. */
  private missed = false;
  private readonly forgetDevices = onDevices(() => (this.missed || this.usesFallback()) && this.retry());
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
    this.forgetDevices();
    this.mic?.close();
  }

  /** Open the chosen microphone. Without one, the person only listens. */
  private async open(): Promise<void> {
    const { microphone: id, treat } = this.wishes;
    const wanted = JSON.stringify([id, treat]);
    if (this.over || wanted === this.wanted) return;
    this.wanted = wanted;
    try {
      this.making ??= Microphone.make({
        level: (_, open) => this.opened(open),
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
      this.missed = false;
      this.listener.microphone(null);
    } catch (error) {
      if (this.over) return;
      if (!this.mic) this.making = null;
      this.missed = true;
      this.listener.microphone(error instanceof NoDevice ? error.failure : why(error instanceof Error ? error.name : "", "microphone"));
    }
  }

  private usesFallback(): boolean {
    const inUse = this.mic?.deviceId;
    return inUse !== undefined && this.wishes.microphone !== "" && inUse !== this.wishes.microphone;
  }

  private obey(): void {
    const { muted, deafened, push, held, remoteUntil, thresholdDb } = this.wishes;
    const gate = muted || deafened || (push && !held) ? "shut" : push || thresholdDb <= LOWEST_DB ? "open" : "auto";
    const openMs = muted || deafened ? 0 : Math.max(0, remoteUntil - performance.now());
    this.mic?.obey({ gate, thresholdDb, openMs });
  }

  private opened(open: boolean): void {
    if (performance.now() - this.disturbedAt > (open ? PAUSE_WAIT_MS.max : PAUSE_WAIT_MS.min)) {
      this.disturbedAt = Infinity;
      this.mic?.dropBacklog();
    }
    if (open === this.sent) return;
    this.sent = open;
    this.listener.sends(open);
  }
}
