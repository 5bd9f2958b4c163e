// Removes everything but voices from sound with DeepFilterNet2. It runs in any thread.
import type { Model } from "./model.ts";
import { BANDS, type Estimate, FILTERED_BINS, Network, TAPS } from "./network.ts";
import { BINS, Stft } from "./stft.ts";

/** The number of bins in each band, on the ERB scale. */
const BAND_WIDTHS = [...Array<number>(13).fill(2), 5, 5, 7, 7, 8, 10, 12, 13, 15, 18, 20, 24, 28, 31, 37, 42, 50, 56, 67];
/** The network was trained on features relative to their running mean, with this decay per frame. */
const DECAY = 0.99;
/** The frame that is cleaned, among the last five. The two after it are the lookahead. */
const CURRENT = 2;

interface Frame {
  spectrum: Float32Array;
  gains: Float32Array;
}

const ramp = (length: number, first: number, last: number): Float64Array =>
  Float64Array.from({ length }, (_, i) => first + ((last - first) * i) / (length - 1));

function energyOf(spectrum: Float32Array): number {
  let energy = 0;
  for (let i = 0; i < spectrum.length; i += 1) energy += (spectrum[i] as number) ** 2;
  return energy;
}

/** Its output is three frames late. */
export class Suppressor {
  private readonly network: Network;
  private readonly stft = new Stft();
  private readonly frames = Array.from({ length: TAPS }, (): Frame => ({
    spectrum: new Float32Array(2 * BINS),
    gains: new Float32Array(BINS),
  }));
  private readonly cleaned = new Float32Array(2 * BINS);
  private readonly bands = new Float32Array(BANDS);
  private readonly bins = new Float32Array(2 * FILTERED_BINS);
  private readonly meanDb = ramp(BANDS, -60, -90);
  private readonly meanMagnitude = ramp(FILTERED_BINS, 1e-3, 1e-4);

  /** Throws if the browser can't run it. */
  constructor(model: Model) {
    this.network = new Network(model);
  }

  /** Clean a frame, and return the probability of a voice in it: the share of its energy that the network kept. */
  clean(input: Float32Array, output: Float32Array): number {
    this.analyze(input);
    const estimate = this.network.step(this.bands, this.bins);
    this.applyGains(estimate);
    this.applyTaps(estimate);
    this.stft.synthesize(this.cleaned, output);
    return Math.min(1, energyOf(this.cleaned) / (energyOf(this.frameAt(CURRENT).spectrum) + 1e-20));
  }

  /** Pass a frame without the network's cost. The delay stays the same, so a switch from or to `clean` leaves no gap. */
  bypass(input: Float32Array, output: Float32Array): void {
    this.analyze(input);
    const { spectrum, gains } = this.frameAt(CURRENT);
    gains.fill(1);
    this.stft.synthesize(spectrum, output);
  }

  private frameAt(index: number): Frame {
    return this.frames[index] as Frame;
  }

  private analyze(input: Float32Array): void {
    const newest = this.frameAt(0);
    this.frames.copyWithin(0, 1);
    this.frames[TAPS - 1] = newest;
    this.stft.analyze(input, newest.spectrum);
    this.measureBands(newest.spectrum);
    this.measureBins(newest.spectrum);
  }

  private measureBands(spectrum: Float32Array): void {
    let at = 0;
    for (const [band, width] of BAND_WIDTHS.entries()) {
      let power = 0;
      for (const end = at + 2 * width; at < end; at += 1) power += (spectrum[at] as number) ** 2;
      const db = 10 * Math.log10(power / width + 1e-10);
      const mean = DECAY * (this.meanDb[band] as number) + (1 - DECAY) * db;
      this.meanDb[band] = mean;
      this.bands[band] = (db - mean) / 40;
    }
  }

  private measureBins(spectrum: Float32Array): void {
    for (let bin = 0; bin < FILTERED_BINS; bin += 1) {
      const real = spectrum[2 * bin] as number;
      const imaginary = spectrum[2 * bin + 1] as number;
      // The offset keeps a long digital silence from ending in a division by zero.
      const magnitude = Math.sqrt(real ** 2 + imaginary ** 2) + 1e-10;
      const mean = DECAY * (this.meanMagnitude[bin] as number) + (1 - DECAY) * magnitude;
      this.meanMagnitude[bin] = mean;
      this.bins[2 * bin] = real / Math.sqrt(mean);
      this.bins[2 * bin + 1] = imaginary / Math.sqrt(mean);
    }
  }

  private applyGains(estimate: Estimate): void {
    const { spectrum, gains } = this.frameAt(CURRENT);
    let at = 0;
    for (const [band, width] of BAND_WIDTHS.entries()) {
      gains.fill(estimate.gains[band] as number, at, at + width);
      at += width;
    }
    for (let i = 0; i < 2 * BINS; i += 1) this.cleaned[i] = (spectrum[i] as number) * (gains[i >> 1] as number);
  }

  /** Replace the lowest bins with a weighted sum of five frames, which also removes the noise between harmonics. */
  private applyTaps({ taps }: Estimate): void {
    this.cleaned.fill(0, 0, 2 * FILTERED_BINS);
    for (let tap = 0; tap < TAPS; tap += 1) {
      const { spectrum } = this.frameAt(tap);
      // The original waits for the gains of the lookahead frames too, which takes 20 ms more. The current gains stand in.
      const { gains } = this.frameAt(Math.min(tap, CURRENT));
      for (let bin = 0; bin < FILTERED_BINS; bin += 1) {
        const real = (spectrum[2 * bin] as number) * (gains[bin] as number);
        const imaginary = (spectrum[2 * bin + 1] as number) * (gains[bin] as number);
        const tapReal = taps[2 * (bin * TAPS + tap)] as number;
        const tapImaginary = taps[2 * (bin * TAPS + tap) + 1] as number;
        this.cleaned[2 * bin] = (this.cleaned[2 * bin] as number) + real * tapReal - imaginary * tapImaginary;
        this.cleaned[2 * bin + 1] = (this.cleaned[2 * bin + 1] as number) + real * tapImaginary + imaginary * tapReal;
      }
    }
  }
}
