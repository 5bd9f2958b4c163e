// Tells whether two captures come from the same device, by comparing what they carry.

/** A capture may lag behind the other by nearly this many samples. */
const WINDOW_SAMPLES = 16_384;
const PROBE_SAMPLES = 2_048;
/** Each capture has its own resampler, so the two differ by a fraction of a sample. Low frequencies hide that. */
const CUTOFF_HZ = 1_500;
/** After the low-pass filter, every eighth sample says enough. */
const STRIDE = 8;
/** The energy of the difference, relative to that of the probe. */
const MAX_ERROR = 0.03;
/** Digital silence could come from any device. */
const MIN_ENERGY = 1e-10;

/** Return whether the end of `source` occurs somewhere in `target`, at the same level. */
export function endOccursIn(source: Float32Array, target: Float32Array): boolean {
  const probe = source.subarray(-PROBE_SAMPLES).filter((_, index) => index % STRIDE === 0);
  const energy = probe.reduce((sum, sample) => sum + sample ** 2, 0);
  if (energy < MIN_ENERGY) return false;
  const limit = MAX_ERROR * energy;
  for (let offset = target.length - PROBE_SAMPLES; offset >= 0; offset -= 1) {
    let error = 0;
    for (let index = 0; index < probe.length && error < limit; index += 1) {
      error += ((probe[index] as number) - (target[offset + index * STRIDE] as number)) ** 2;
    }
    if (error < limit) return true;
  }
  return false;
}

function listenTo(context: AudioContext, media: MediaStream): () => Float32Array {
  const filter = new BiquadFilterNode(context, { frequency: CUTOFF_HZ });
  const analyser = new AnalyserNode(context, { fftSize: WINDOW_SAMPLES });
  context.createMediaStreamSource(media).connect(filter).connect(analyser);
  const samples = new Float32Array(WINDOW_SAMPLES);
  return () => {
    analyser.getFloatTimeDomainData(samples);
    return samples;
  };
}

/** Return a function that tells whether both captures carry the same audio right now. */
export function compareInputs(context: AudioContext, first: MediaStream, second: MediaStream): () => boolean {
  const readFirst = listenTo(context, first);
  const readSecond = listenTo(context, second);
  return () => {
    const a = readFirst();
    const b = readSecond();
    return endOccursIn(a, b) || endOccursIn(b, a);
  };
}
