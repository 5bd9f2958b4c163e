// Everything between the microphone and the encoder: noise suppression, if it has a model, and then the gate.
import { Gate, type Rule, type Told } from "./gate.ts";
import { CpuBudget } from "./suppression/budget.ts";
import { canSuppress, type Model } from "./suppression/model.ts";
import { FRAME } from "./suppression/stft.ts";
import { Suppressor } from "./suppression/suppressor.ts";

export type ToProcessor = { rule: Rule } | { model: Model | null };

export interface Report extends Told {
  /** Noise suppression has failed or is too slow here, and lets all sound through. */
  gaveUp?: boolean;
}

/** The lowest level reported for a working microphone. Only a dead one may appear silent. */
const MIN_LIVE_DB = -90;
/** Full scale is 1. Only a faulty driver delivers more than this, or NaN. */
const MAX_SAMPLE = 100;

/** One invalid sample would stay in the running means, and keep the gate closed for the rest of the call. */
function zeroInvalidSamples(samples: Float32Array): void {
  for (let i = 0; i < samples.length; i += 1) {
    const sample = samples[i] as number;
    if (Number.isNaN(sample) || Math.abs(sample) > MAX_SAMPLE) samples[i] = 0;
  }
}

export class Processor {
  readonly sampleRate: number;
  private readonly gate: Gate;
  private suppressor: Suppressor | null = null;
  private gaveUp = false;
  private budget = new CpuBudget();
  private hasSignal = false;
  private voice: number | undefined;
  private readonly frame = new Float32Array(FRAME);
  private readonly cleaned = new Float32Array(FRAME);
  private position = 0;

  constructor(sampleRate: number, report: (report: Report) => void) {
    this.sampleRate = sampleRate;
    this.gate = new Gate(sampleRate, ({ db, open }) => {
      report({ db: this.suppressor && this.hasSignal ? Math.max(db, MIN_LIVE_DB) : db, open, gaveUp: this.gaveUp });
    });
  }

  receive(message: ToProcessor): void {
    if ("rule" in message) this.gate.obey(message.rule);
    else this.useModel(message.model);
  }

  /** Fill a block of output. Without input, the microphone is silent. */
  process(input: Float32Array | undefined, output: Float32Array): void {
    if (input) zeroInvalidSamples(input);
    if (!this.suppressor) {
      this.gate.process(input, output);
      return;
    }
    this.hasSignal = input?.some((sample) => sample !== 0) ?? false;
    if (input?.length === FRAME) this.clean(this.suppressor, input, output);
    else this.cleanInFrames(this.suppressor, input, output);
    this.gate.process(output, output, this.voice);
  }

  private useModel(model: Model | null): void {
    this.suppressor = null;
    this.budget = new CpuBudget();
    try {
      if (model && canSuppress(this.sampleRate)) this.suppressor = new Suppressor(model);
    } catch {
      // The next report tells the page.
    }
    this.gate.followsSuppressor = this.suppressor !== null;
    this.gaveUp = model !== null && this.suppressor === null;
  }

  /** Collect blocks of another size into frames, which takes one frame longer. */
  private cleanInFrames(suppressor: Suppressor, input: Float32Array | undefined, output: Float32Array): void {
    for (let i = 0; i < output.length; i += 1) {
      output[i] = this.cleaned[this.position] as number;
      this.frame[this.position] = input?.[i] ?? 0;
      this.position = (this.position + 1) % FRAME;
      if (this.position === 0) this.clean(suppressor, this.frame, this.cleaned);
    }
  }

  private clean(suppressor: Suppressor, input: Float32Array, output: Float32Array): void {
    this.voice = undefined;
    if (this.gaveUp || this.gate.isShut || !this.budget.admitFrame()) {
      suppressor.bypass(input, output);
      return;
    }
    // Worklets have no better clock.
    const start = Date.now();
    try {
      this.voice = suppressor.clean(input, output);
    } catch {
      this.gaveUp = true;
      output.set(input);
    }
    this.budget.spend(Date.now() - start);
    if (this.budget.isExhausted) this.gaveUp = true;
  }
}
