// Delays an input device's audio, and lets out only what was captured before a check of the device.
import { compareInputs } from "./inputComparison.ts";
import { keepPlaying } from "./playback/resume.ts";

const CHECK_INTERVAL_S = 0.03;
/** The delay has to cover two checks and the interval between them. It grows on a computer where checks take longer. */
const DELAY_S = { min: 0.12, step: 0.04, max: 1 };
/** Fewer late checks in a row are a hiccup, which isn't worth a lasting delay. */
const MAX_LATE_CHECKS = 3;

/** The audio clock closes the gate, so a page that hangs sends silence. */
export class GuardedInput {
  readonly track: MediaStreamTrack;
  private readonly context = new AudioContext({ sampleRate: 48_000 });
  private readonly release = keepPlaying(this.context);
  private readonly delay = new DelayNode(this.context, { delayTime: DELAY_S.min, maxDelayTime: DELAY_S.max });
  private readonly gate = new GainNode(this.context, { gain: 0 });
  private readonly defaultInput: MediaStream | undefined;
  private readonly equalsDefault: () => boolean;
  private readonly checkDevice: (equalsDefault: boolean) => Promise<void>;
  private delayS = DELAY_S.min;
  private openUntil = 0;
  private lateChecks = 0;
  private isClosed = false;

  /**
   * `defaultInput` is a capture of the system's default input, which only serves for comparison.
   * `checkDevice` must call `close` if the media may now come from another device.
   */
  constructor(media: MediaStream, defaultInput: MediaStream | undefined, checkDevice: (equalsDefault: boolean) => Promise<void>) {
    this.defaultInput = defaultInput;
    this.equalsDefault = defaultInput ? compareInputs(this.context, media, defaultInput) : () => false;
    this.checkDevice = checkDevice;
    const output = this.context.createMediaStreamDestination();
    this.context.createMediaStreamSource(media).connect(this.delay).connect(this.gate).connect(output);
    this.track = output.stream.getAudioTracks()[0] as MediaStreamTrack;
    this.scheduleCheck();
  }

  close(): void {
    this.isClosed = true;
    this.track.stop();
    this.defaultInput?.getAudioTracks()[0]?.stop();
    this.release();
    void this.context.close();
  }

  /** A silent node is the timer, because a page behind a game may get only one timeout a second. */
  private scheduleCheck(): void {
    const timer = new ConstantSourceNode(this.context, { offset: 0 });
    timer.connect(this.gate);
    timer.onended = () => {
      timer.disconnect();
      void this.check();
    };
    timer.start();
    timer.stop(this.context.currentTime + CHECK_INTERVAL_S);
  }

  private async check(): Promise<void> {
    const startedAt = this.context.currentTime;
    await this.checkDevice(this.equalsDefault());
    if (this.isClosed) return;
    this.adaptDelay();
    this.openGate(startedAt + this.delayS);
    this.scheduleCheck();
  }

  private openGate(until: number): void {
    const from = Math.max(this.openUntil, this.context.currentTime);
    if (from >= until) return;
    this.openUntil = until;
    // The end is scheduled first, so the gate is never open without one.
    this.gate.gain.setValueAtTime(0, until);
    this.gate.gain.setValueAtTime(1, from);
  }

  private adaptDelay(): void {
    this.lateChecks = this.context.currentTime > this.openUntil ? this.lateChecks + 1 : 0;
    if (this.lateChecks < MAX_LATE_CHECKS) return;
    this.lateChecks = 0;
    this.delayS = Math.min(DELAY_S.max, this.delayS + DELAY_S.step);
    this.delay.delayTime.value = this.delayS;
  }
}
