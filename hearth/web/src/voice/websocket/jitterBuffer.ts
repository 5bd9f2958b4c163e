// An adaptive jitter buffer for decoded audio that arrives in order, but in bursts.

/** One array of samples per channel. */
export type Planes = Float32Array<ArrayBuffer>[];

/** Headroom above the measured jitter. Concealing a lost packet takes more than a steady stream needs. */
const MARGIN_MS = { cautious: 30, steady: 12 };
/** A stream is steady after this many packets without a loss or an underrun. */
const STEADY_PACKETS = 250;
/** A packet that is later than this indicates a stall, which isn't worth buffering for. */
const STALL_MS = 350;
/** TCP stutters for this long after a stall, which says nothing about the link's usual jitter. */
const RECOVERY_MS = 500;
/** A longer gap in the timestamps is a pause, not packet loss. */
const MAX_CONCEALED_MS = 60;
/** A packet's lateness is relative to the fastest of this many predecessors, which cancels clock drift. */
const BASELINE_PACKETS = 40;
const HISTORY_PACKETS = 120;
const PERCENTILE = 0.97;
/** A larger backlog is skipped at once. A smaller one is removed a pitch period at a time. */
const SKIP_MS = 150;
const MIN_PERIOD_MS = 2.5;
const MAX_PERIOD_MS = 12;
const FADE_MS = 4;
const CAPACITY_MS = 1_000;

export class JitterBuffer {
  /** The lateness that nearly all recent packets stayed within. */
  jitterMs = 0;
  private readonly samplesPerMs: number;
  private readonly rings: [Float32Array, Float32Array];
  private readonly lastSample = [0, 0];
  private transits: number[] = [];
  private readonly lateness: number[] = [];
  private recoveredAt = 0;
  private expectedSentMs = 0;
  private steadyPackets = 0;
  private readAt = 0;
  private writeAt = 0;
  /** Samples played so far, including silence. */
  private clock = 0;
  /** When playback resumes, or Infinity after an underrun. */
  private resumeAt = Infinity;

  constructor(sampleRate: number) {
    this.samplesPerMs = sampleRate / 1000;
    this.rings = [new Float32Array(this.samples(CAPACITY_MS)), new Float32Array(this.samples(CAPACITY_MS))];
  }

  get bufferedMs(): number {
    return (this.writeAt - this.readAt) / this.samplesPerMs;
  }

  /** Append a mono or stereo packet. `sentMs` is on the sender's clock, and may jump. */
  push(planes: Planes, sentMs: number): void {
    const [left, right = left] = planes;
    if (!left || !right) return;
    this.measure(this.clock / this.samplesPerMs - sentMs);
    const gapMs = sentMs - this.expectedSentMs;
    const overlap = this.conceal(gapMs);
    const ranDry = this.resumeAt === Infinity && gapMs <= MAX_CONCEALED_MS;
    this.steadyPackets = overlap || ranDry ? 0 : this.steadyPackets + 1;
    this.expectedSentMs = sentMs + left.length / this.samplesPerMs;
    const targetMs = this.jitterMs + (this.steadyPackets < STEADY_PACKETS ? MARGIN_MS.cautious : MARGIN_MS.steady);
    const excessMs = this.bufferedMs - targetMs;
    if (this.resumeAt === Infinity) this.resumeAt = this.clock + this.samples(targetMs);
    // A burst has refilled the buffer early.
    else if (excessMs >= 0) this.resumeAt = Math.min(this.resumeAt, this.clock);
    if (excessMs > SKIP_MS) this.skip(this.samples(excessMs));
    else if (excessMs > MAX_PERIOD_MS) this.skip(this.findPeriod(0, 1));
    this.rings.forEach((ring, channel) => {
      (channel ? right : left).forEach((sample, i) => {
        const at = (this.writeAt + i) % ring.length;
        ring[at] = i < overlap ? ((ring[at] as number) * (overlap - i) + sample * i) / overlap : sample;
      });
    });
    this.writeAt += left.length;
  }

  /** Fill a stereo block. Gaps fade out and in, so that they don't click. */
  pull(output: Float32Array[]): void {
    const length = output[0]?.length ?? 0;
    const playing = this.clock >= this.resumeAt;
    const available = playing ? Math.min(length, this.writeAt - this.readAt) : 0;
    const fade = this.samples(FADE_MS);
    output.forEach((plane, channel) => {
      const ring = this.rings[channel] as Float32Array;
      let sample = this.lastSample[channel] as number;
      for (let i = 0; i < length; i += 1) {
        if (i < available) sample = this.peek(ring, i) * Math.min(1, (this.clock + i - this.resumeAt) / fade);
        else sample = Math.abs(sample) < 1e-5 ? 0 : sample * (1 - 4 / fade);
        plane[i] = sample;
      }
      this.lastSample[channel] = sample;
    });
    this.readAt += available;
    this.clock += length;
    if (playing && available < length) this.resumeAt = Infinity;
    else if (!playing) this.resumeAt = Math.max(this.resumeAt, this.clock);
  }

  private measure(transitMs: number): void {
    if (transitMs - Math.min(...this.transits) > STALL_MS) this.recoveredAt = this.clock + this.samples(RECOVERY_MS);
    if (this.clock < this.recoveredAt) this.transits = [];
    if (this.transits.push(transitMs) > BASELINE_PACKETS) this.transits.shift();
    if (this.lateness.push(transitMs - Math.min(...this.transits)) > HISTORY_PACKETS) this.lateness.shift();
    this.jitterMs = this.lateness.toSorted((a, b) => a - b)[Math.floor((this.lateness.length - 1) * PERCENTILE)] as number;
  }

  /** Bridge lost packets by repeating the last pitch period, since WebCodecs doesn't expose Opus's concealment.
   * Returns the number of extra samples to crossfade with the next packet. */
  private conceal(gapMs: number): number {
    if (gapMs < MIN_PERIOD_MS || gapMs > MAX_CONCEALED_MS || this.resumeAt === Infinity) return 0;
    const [end, missing, fade] = [this.writeAt - this.readAt, this.samples(gapMs), this.samples(FADE_MS)];
    const period = this.findPeriod(end - fade, -1);
    for (const ring of this.rings) {
      for (let i = 0; i < missing + fade; i += 1) ring[(this.writeAt + i) % ring.length] = this.peek(ring, end + i - period);
    }
    this.writeAt += missing;
    return fade;
  }

  /** Return the distance at which the waveform at `offset` best repeats itself. Splicing there preserves the pitch. */
  private findPeriod(offset: number, direction: 1 | -1): number {
    const [ring] = this.rings;
    const [shortest, fade] = [this.samples(MIN_PERIOD_MS), this.samples(FADE_MS)];
    let [best, smallest] = [0, Infinity];
    for (let period = this.samples(MAX_PERIOD_MS); period >= shortest; period -= 1) {
      let difference = 0;
      for (let i = 0; i < fade; i += 4) difference += Math.abs(this.peek(ring, offset + i) - this.peek(ring, offset + i + direction * period));
      if (difference < smallest) [best, smallest] = [period, difference];
    }
    return best;
  }

  /** Drop the oldest samples, with a crossfade. */
  private skip(count: number): void {
    const fade = this.samples(FADE_MS);
    for (const ring of this.rings) {
      // Backward, because the two ranges can overlap.
      for (let i = fade - 1; i >= 0; i -= 1) {
        ring[(this.readAt + count + i) % ring.length] = (this.peek(ring, i) * (fade - i) + this.peek(ring, count + i) * i) / fade;
      }
    }
    this.readAt += count;
  }

  private peek(ring: Float32Array, offset: number): number {
    return ring[(this.readAt + offset) % ring.length] ?? 0;
  }

  private samples(ms: number): number {
    return Math.round(ms * this.samplesPerMs);
  }
}
