// Notices that others are speaking while none of their audio gets through, whatever the cause.

export const WATCHDOG_INTERVAL_MS = 500;
/** Counted in checks rather than time, so a busy or frozen page doesn't blame the connection. */
const MISSES = { stalled: 3, broken: 20 };

export class Watchdog {
  private pulse = "";
  private misses = 0;

  /** `pulse` changes whenever decrypted audio arrives. Pauses in speech neither count nor reset the count. */
  check(pulse: string, expectsAudio: boolean): "ok" | "stalled" | "broken" {
    if (pulse !== this.pulse) this.misses = 0;
    else if (expectsAudio) this.misses += 1;
    this.pulse = pulse;
    if (!expectsAudio || this.misses < MISSES.stalled) return "ok";
    return this.misses < MISSES.broken ? "stalled" : "broken";
  }
}
