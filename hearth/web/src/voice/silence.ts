// Notices that a phone has silenced the microphone of a hidden page. Chrome on Android then delivers zeros, without any event.

declare class MediaStreamTrackProcessor {
  constructor(options: { track: MediaStreamTrack });
  readonly readable: ReadableStream<AudioData>;
}

const MIN_SILENCE_S = 3;
/** Less than one step of a 24-bit sample. The quietest room is louder, and only a filter's rounding is not. */
const ZERO = 1e-7;
/** While others talk, the browser's echo cancellation adds faint noise to the zeros. A voice is louder than this. */
const MAX_COMFORT_NOISE = 3e-3;

/** On computers, a headset's own noise gate delivers zeros in every pause, and the page is hidden behind a game. */
const isPhone = (): boolean => /android/i.test(navigator.userAgent) || matchMedia("(pointer: coarse)").matches;

function peakOf(frame: AudioData): number {
  const samples = new Float32Array(frame.numberOfFrames);
  let peak = 0;
  for (let planeIndex = 0; planeIndex < frame.numberOfChannels; planeIndex += 1) {
    frame.copyTo(samples, { planeIndex, format: "f32-planar" });
    for (const sample of samples) peak = Math.max(peak, Math.abs(sample));
  }
  return peak;
}

export class SilenceDetector {
  /** It becomes true only while the page is hidden. A signal ends it, and so does another track on a visible page. */
  isSilenced = false;
  private readonly changed: () => void;
  private track: MediaStreamTrack | undefined;
  private reader: ReadableStreamDefaultReader<AudioData> | undefined;

  constructor(changed: () => void) {
    this.changed = changed;
  }

  /** Follow a device's own track, ahead of noise suppression. Call this regularly: it listens only when it has to. */
  watch(deviceTrack: MediaStreamTrack | undefined): void {
    if (!("MediaStreamTrackProcessor" in globalThis) || !isPhone()) return;
    if (!document.hidden && deviceTrack !== this.track) this.isSilenced = false;
    const isNeeded = document.hidden || this.isSilenced;
    const track = isNeeded && deviceTrack?.readyState === "live" ? deviceTrack : undefined;
    if (track === this.track) return;
    this.close();
    this.track = track;
    if (!track) return;
    this.reader = new MediaStreamTrackProcessor({ track }).readable.getReader();
    // The stream fails once its track has stopped.
    this.listen(this.reader).catch(() => {});
  }

  close(): void {
    this.reader?.cancel().catch(() => {});
    this.reader = undefined;
  }

  private async listen(reader: ReadableStreamDefaultReader<AudioData>): Promise<void> {
    let silenceS = 0;
    for (;;) {
      const { value: frame } = await reader.read();
      if (!frame) return;
      const peak = peakOf(frame);
      const hasSignal = peak >= (document.hidden ? MAX_COMFORT_NOISE : ZERO);
      if (hasSignal) silenceS = 0;
      else if (peak < ZERO) silenceS += frame.numberOfFrames / frame.sampleRate;
      frame.close();
      if (hasSignal) this.setSilenced(false);
      else if (silenceS >= MIN_SILENCE_S && document.hidden) this.setSilenced(true);
    }
  }

  private setSilenced(isSilenced: boolean): void {
    if (isSilenced === this.isSilenced) return;
    this.isSilenced = isSilenced;
    this.changed();
  }
}
