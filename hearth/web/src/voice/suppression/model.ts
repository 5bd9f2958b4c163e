// The model of strong noise suppression, as the page hands it to an audio thread.

/** The model's files. Any thread can receive them. */
export interface Model {
  kernel: Uint8Array<ArrayBuffer>;
  weights: ArrayBuffer;
}

/** Return whether a sample rate works. The model was trained at 48 kHz, and sound that is 9% higher does no harm. */
export function canSuppress(sampleRate: number): boolean {
  return sampleRate >= 44_100 && sampleRate <= 48_000;
}
