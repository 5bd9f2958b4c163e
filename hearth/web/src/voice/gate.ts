// Measures the microphone and blocks silence. It runs off the main thread, as a part of `processor.ts`.

/** Sound is delayed by this much, so that the beginning of the first word is not cut off. */
const DELAY_S = 0.015;
/** How long the gate stays open after the last loud sound. */
const HOLD_S = 0.3;
const TELL_S = 0.03;
const RAMP_S = 0.005;
/** The automatic threshold stays this far above the noise, within limits that let quiet speech through. */
const AUTO_DB = { margin: 12, min: -60, max: -38, risePerS: 4 };
/** A clear voice holds the automatic gate open as usual. A faint one may be a word's start or a key, so it holds it briefly. */
const VOICES = [
  { probability: 0.2, db: -60, holdS: HOLD_S },
  { probability: 0.05, db: -63, holdS: 0.1 },
];

export interface Rule {
  /** `auto` opens the gate for sound above the threshold. */
  gate: "auto" | "open" | "shut";
  /** Null listens for a voice, or without noise suppression, follows the background noise. */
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
  /** Whether the input has passed through noise suppression. */
  followsSuppressor = false;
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

  /** Whether no sound can pass until the next rule. */
  get isShut(): boolean {
    return this.rule.gate === "shut" && this.openSamples === 0;
  }

  /** Fill a block of output, which may be the input's array. `voice` is the probability of a voice, if it is known. */
  process(input: Float32Array | undefined, output: Float32Array, voice?: number): void {
    const { sampleRate } = this;
    let block = 0;
    for (let i = 0; i < output.length; i += 1) block += (input?.[i] ?? 0) ** 2;
    const { gate, thresholdDb, volume = 100 } = this.rule;
    const holdS = this.holdFor(10 * Math.log10(block / output.length + 1e-10), voice);
    this.held = Math.max(this.held - output.length, holdS * sampleRate);
    this.openSamples = Math.max(0, this.openSamples - output.length);
    const remote = this.openSamples > 0 && Date.now() < this.openUntil;
    const open = remote || gate === "open" || (gate === "auto" && this.held > 0);
    const step = 1 / (RAMP_S * sampleRate);
    // Noise suppression has looked ahead already, so its probability needs no delay.
    const delays = !this.followsSuppressor || thresholdDb !== null;
    for (let i = 0; i < output.length; i += 1) {
      const sample = input?.[i] ?? 0;
      const sent = delays ? (this.ring[this.at] as number) : sample;
      this.gain = open ? Math.min(1, this.gain + step) : Math.max(0, this.gain - step);
      output[i] = Math.max(-1, Math.min(1, (sent * this.gain * volume) / 100));
      this.ring[this.at] = sample;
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

  /** Return how many seconds a block keeps the gate open. */
  private holdFor(db: number, voice: number | undefined): number {
    const { thresholdDb } = this.rule;
    if (thresholdDb !== null || voice === undefined) return db >= (thresholdDb ?? this.autoDb) ? HOLD_S : 0;
    return VOICES.find((least) => voice >= least.probability && db >= least.db)?.holdS ?? 0;
  }
}
