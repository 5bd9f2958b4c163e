// The short-time Fourier transform: frames of sound to spectra and back. Complex numbers are pairs in one array.

/** Samples per frame. Each spectrum covers two frames. */
export const FRAME = 480;
export const BINS = FRAME + 1;

const SIZE = 2 * FRAME;
/** The factors of the size. FFT libraries for JavaScript take only powers of two. */
const RADIXES = [4, 4, 4, 3, 5];
const COSINES = Float64Array.from({ length: SIZE }, (_, i) => Math.cos((2 * Math.PI * i) / SIZE));
const SINES = Float64Array.from({ length: SIZE }, (_, i) => -Math.sin((2 * Math.PI * i) / SIZE));
/** The Vorbis window, whose overlapping squares add up to one. */
const WINDOW = Float64Array.from({ length: SIZE }, (_, i) =>
  Math.sin((Math.PI / 2) * Math.sin((Math.PI * (i + 0.5)) / SIZE) ** 2),
);

/** Run one pass of Stockham's FFT, which merges transforms of `length` points in groups of `radix`. */
function merge(from: Float64Array, to: Float64Array, length: number, radix: number): void {
  const count = SIZE / (length * radix);
  for (let bin = 0; bin < length * radix; bin += 1) {
    const target = 2 * bin * count;
    const first = 2 * (bin % length) * radix * count;
    for (let i = 0; i < 2 * count; i += 1) to[target + i] = from[first + i] as number;
    for (let part = 1; part < radix; part += 1) {
      const angle = (bin * part * count) % SIZE;
      const cosine = COSINES[angle] as number;
      const sine = SINES[angle] as number;
      const source = first + 2 * part * count;
      for (let i = 0; i < 2 * count; i += 2) {
        const real = from[source + i] as number;
        const imaginary = from[source + i + 1] as number;
        to[target + i] = (to[target + i] as number) + real * cosine - imaginary * sine;
        to[target + i + 1] = (to[target + i + 1] as number) + real * sine + imaginary * cosine;
      }
    }
  }
}

export class Stft {
  private values = new Float64Array(2 * SIZE);
  private spare = new Float64Array(2 * SIZE);
  private readonly input = new Float32Array(SIZE);
  private readonly overlap = new Float32Array(FRAME);

  /** Fill `spectrum` from this frame and the one before. */
  analyze(frame: Float32Array, spectrum: Float32Array): void {
    this.input.copyWithin(0, FRAME);
    this.input.set(frame, FRAME);
    this.values.fill(0);
    for (let i = 0; i < SIZE; i += 1) this.values[2 * i] = ((this.input[i] as number) * (WINDOW[i] as number)) / SIZE;
    this.transform();
    spectrum.set(this.values.subarray(0, 2 * BINS));
  }

  /** Fill `frame` with the older of the two frames that `spectrum` covers. */
  synthesize(spectrum: Float32Array, frame: Float32Array): void {
    // The transform of the conjugate is the inverse. Doubling a bin stands in for its mirror image.
    this.values.fill(0);
    for (let bin = 0; bin < BINS; bin += 1) {
      const weight = bin % FRAME === 0 ? 1 : 2;
      this.values[2 * bin] = weight * (spectrum[2 * bin] as number);
      this.values[2 * bin + 1] = -weight * (spectrum[2 * bin + 1] as number);
    }
    this.transform();
    for (let i = 0; i < FRAME; i += 1) {
      frame[i] = (this.overlap[i] as number) + (this.values[2 * i] as number) * (WINDOW[i] as number);
      this.overlap[i] = (this.values[2 * (FRAME + i)] as number) * (WINDOW[FRAME + i] as number);
    }
  }

  private transform(): void {
    let length = 1;
    for (const radix of RADIXES) {
      merge(this.values, this.spare, length, radix);
      [this.values, this.spare] = [this.spare, this.values];
      length *= radix;
    }
  }
}
