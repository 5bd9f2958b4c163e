// Decides whether the device is fast enough for the model, from the time that each frame of 10 ms takes.

/** The model may take half of real time, and exceed that by `reserve` in a burst. More is an overload. */
const BUDGET_MS = { perFrame: 5, reserve: 300 };
/** A longer frame counts as this long, so that one pause of the whole thread isn't an overload. */
const MAX_FRAME_MS = 20;
/** The model rests this long after an overload, which may have another cause, such as a starting game. */
const REST_FRAMES = 100;
const MAX_OVERLOADS = 2;
/** One overload is forgotten in this many frames. */
const FORGET_FRAMES = 6_000;

export class CpuBudget {
  private reserveMs = BUDGET_MS.reserve;
  private restFrames = 0;
  private overloads = 0;

  /** Whether the device is too slow. */
  get isExhausted(): boolean {
    return this.overloads > MAX_OVERLOADS;
  }

  /** Return whether the model may run on the next frame. */
  admitFrame(): boolean {
    if (this.restFrames === 0) return true;
    this.restFrames -= 1;
    return false;
  }

  spend(ms: number): void {
    this.overloads = Math.max(0, this.overloads - 1 / FORGET_FRAMES);
    this.reserveMs = Math.min(BUDGET_MS.reserve, this.reserveMs + BUDGET_MS.perFrame - Math.min(ms, MAX_FRAME_MS));
    if (this.reserveMs >= 0) return;
    this.reserveMs = BUDGET_MS.reserve;
    this.restFrames = REST_FRAMES;
    this.overloads += 1;
  }
}
