// Waveforms of voice messages: up to 256 volumes, one byte each, in base64.

/** Maximum volumes per message. */
const MOST = 256;
/** Lowest volume that is drawn at full height, so that a whisper stays low. */
const QUIETEST_TOP = 0.1;

/** Return the waveform of volumes between 0 and 1; the loudest stands for its part. */
export function waveformOf(levels: number[]): string {
  const count = Math.min(MOST, Math.max(1, levels.length));
  const shape = stretched(levels, count);
  const top = Math.max(QUIETEST_TOP, ...shape);
  return btoa(String.fromCharCode(...shape.map((one) => Math.round((one / top) * 255))));
}

/** Return so many bars between 0 and 1 of a waveform; flat if it is invalid. */
export function barsOf(waveform: string, count: number): number[] {
  let shape: number[] = [];
  try {
    shape = [...atob(waveform)].map((one) => one.charCodeAt(0) / 255);
  } catch {
    // Other clients may send anything.
  }
  return stretched(shape, count);
}

/** Return a list in another length: the largest of several values, or some values repeated. */
function stretched(levels: number[], count: number): number[] {
  return Array.from({ length: count }, (_, i) => {
    const from = Math.floor((i * levels.length) / count);
    const to = Math.max(from + 1, Math.floor(((i + 1) * levels.length) / count));
    return Math.max(0, ...levels.slice(from, to));
  });
}
