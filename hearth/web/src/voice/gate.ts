// Measures the microphone and blocks silence. It runs off the main thread, in `gate.worker.ts` or `gate.worklet.ts`.

/** Sound is delayed by this much, so that the beginning of the first word is not cut off. */
const DELAY_S = 0.015;
/** How long the gate stays open after the last loud sound. */
const HOLD_S = 0.3;
const TELL_S = 0.03;
const RAMP_S = 0.005;
/** The automatic threshold stays this far above the noise, within limits that let quiet speech through. */
const AUTO_DB = { margin: 12, min: -60, max: -38, risePerS: 4 };

export interface Rule {
  /** `auto` opens the gate for sound above the threshold. */
  gate: "auto" | "open" | "shut";
  /** Null follows the background noise. */
  thresholdDb: number | null;
  /** The input volume in percent. It doesn't affect the threshold. */
  volume?: number;
  /** A remote holds the gate open for this long. The gate counts it down, because hidden tabs delay timers. */
  openMs?: number;
}

export interface Told {
  db: number;
  open: boolean;
}

export class Gate {
  readonly sampleRate: number;
  private readonly tell: (told: Told) => void;
  private rule: Rule = { gate: "shut", thresholdDb: -60 };
  private readonly ring: Float32Array;
  private at = 0;
  private gain = 0;
  private held = 0;
  private openSamples = 0;
  /** Also ends a remote press, because no samples pass while audio is suspended. */
  private openUntil = 0;
  private sum = 0;
  private counted = 0;
  private db = -100;
  private autoDb = AUTO_DB.min;

  constructor(sampleRate: number, tell: (told: Told) => void) {
    this.sampleRate = sampleRate;
    this.tell = tell;
    this.ring = new Float32Array(Math.round(DELAY_S * sampleRate));
  }

  obey(rule: Rule): void {
    this.rule = rule;
    const { openMs = 0 } = rule;
    this.openSamples = (openMs / 1000) * this.sampleRate;
    this.openUntil = Date.now() + openMs;
  }

  /** Fill a block of output. Without input, the microphone is silent. */
  process(input: Float32Array | undefined, output: Float32Array): void {
    const { sampleRate } = this;
    let block = 0;
    for (let i = 0; i < output.length; i += 1) block += (input?.[i] ?? 0) ** 2;
    const { gate, thresholdDb, volume = 100 } = this.rule;
    if (10 * Math.log10(block / output.length + 1e-10) >= (thresholdDb ?? this.autoDb)) this.held = HOLD_S * sampleRate;
    else this.held = Math.max(0, this.held - output.length);
    this.openSamples = Math.max(0, this.openSamples - output.length);
    const remote = this.openSamples > 0 && Date.now() < this.openUntil;
    const open = remote || gate === "open" || (gate === "auto" && this.held > 0);
    const step = 1 / (RAMP_S * sampleRate);
    for (let i = 0; i < output.length; i += 1) {
      this.gain = open ? Math.min(1, this.gain + step) : Math.max(0, this.gain - step);
      output[i] = Math.max(-1, Math.min(1, ((this.ring[this.at] as number) * this.gain * volume) / 100));
      this.ring[this.at] = input?.[i] ?? 0;
      this.at = (this.at + 1) % this.ring.length;
    }
    this.sum += block;
    this.counted += output.length;
    if (this.counted >= TELL_S * sampleRate) {
      const db = 10 * Math.log10(this.sum / this.counted + 1e-10);
      this.db = Math.max(db, this.db - 3);
      // Each pause in speech pulls the threshold back down, so only steady sound raises it.
      this.autoDb = Math.max(AUTO_DB.min, Math.min(AUTO_DB.max, db + AUTO_DB.margin, this.autoDb + AUTO_DB.risePerS * TELL_S));
      this.sum = this.counted = 0;
      this.tell({ db: this.db, open });
    }
  }
}
