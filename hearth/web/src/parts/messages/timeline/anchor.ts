// The anchor keeps the text that a person reads at its place, whatever changes above and below it.

/** The rows of a list, from the top. Offsets are positions in the content, not on screen. */
export interface Layout {
  count(): number;
  key(index: number): string;
  top(index: number): number;
  /** Return the offset of a row, or undefined if it is gone. */
  topOf(key: string): number | undefined;
}

export interface Scroller {
  scrollTop: number;
  readonly scrollHeight: number;
  readonly clientHeight: number;
}

/** Where a reader was: a row, and its distance from the upper edge in pixels. */
export interface Spot {
  key: string;
  under: number;
}

/** Distance from the end that still counts as the end, because browsers round. */
const NEAR_PX = 2;

export class Anchor {
  /** Whether the view follows the end of the list. */
  stuck = true;
  /** The row that was jumped to. It stays the anchor until the reader scrolls, clicks or types. */
  private held: string | null = null;
  private key: string | null = null;
  private offset = 0;
  private last = 0;
  private readonly layout: Layout;
  private readonly scroller: Scroller;
  private readonly final: () => boolean;

  /** `final` returns whether the list ends with the newest message; the view follows no other end. */
  constructor(layout: Layout, scroller: Scroller, final: () => boolean = () => true) {
    this.layout = layout;
    this.scroller = scroller;
    this.final = final;
  }

  /** Restore the position after rows or the window changed their size. */
  settle(): void {
    const { scroller } = this;
    if (this.stuck) this.write(this.end());
    else if (this.key !== null) {
      const now = this.layout.topOf(this.key);
      if (now !== undefined && now !== this.offset) {
        this.write(scroller.scrollTop + now - this.offset);
        this.offset = now;
      }
    }
  }

  /** Change the list by `mutate`, and keep the anchor at its place on screen. */
  change(mutate: () => void): void {
    // An empty list has no position to keep, and measuring it would cost a layout.
    if (this.stuck && !this.layout.count()) {
      mutate();
      return this.settle();
    }
    this.settle();
    this.pick();
    // Read before the change: if the list gets shorter, the browser scrolls by itself.
    const saved = this.scroller.scrollTop;
    mutate();
    if (this.stuck) {
      this.write(this.end());
      return;
    }
    const now = this.key === null ? undefined : this.layout.topOf(this.key);
    if (now === undefined) {
      this.pick();
      return;
    }
    this.write(saved + now - this.offset);
    this.offset = now;
  }

  /** Note that the reader or the browser scrolled. */
  scrolled(): void {
    const { scroller } = this;
    if (!this.stuck) this.settle();
    const top = scroller.scrollTop;
    if (this.end() - top <= NEAR_PX && this.held === null && this.final()) this.stuck = true;
    else if (top < this.last) this.stuck = false;
    this.last = top;
    this.pick();
  }

  /** Show a row at a part of the window's height, and hold it there; return whether it exists. */
  hold(key: string, part = 0.35): boolean {
    return this.putBack({ key, under: this.scroller.clientHeight * part });
  }

  /** Return where the reader is, or null at the end of the list. */
  place(): Spot | null {
    return this.stuck || this.key === null ? null : { key: this.key, under: this.offset - this.last };
  }

  /** Show a row as far below the upper edge as it was, and hold it there; return whether it exists. */
  putBack(spot: Spot): boolean {
    const top = this.layout.topOf(spot.key);
    if (top === undefined) return false;
    this.stuck = false;
    this.held = spot.key;
    this.write(Math.max(0, top - spot.under));
    this.pick();
    return true;
  }

  /** Return whether the end of the list is in view. */
  atEnd(): boolean {
    return this.end() - this.scroller.scrollTop <= NEAR_PX;
  }

  /** Let the anchor move again, because the reader did something. */
  release(): void {
    this.held = null;
  }

  /** Go to the end and follow it. */
  toEnd(): void {
    this.held = null;
    this.stuck = true;
    this.write(this.end());
  }

  private end(): number {
    return this.scroller.scrollHeight - this.scroller.clientHeight;
  }

  private write(top: number): void {
    if (Math.abs(this.scroller.scrollTop - top) >= 0.5) this.scroller.scrollTop = top;
    this.last = this.scroller.scrollTop;
  }

  /** Choose the anchor: the first row that starts in view. */
  private pick(): void {
    const { layout } = this;
    if (this.held !== null) {
      const top = layout.topOf(this.held);
      if (top !== undefined) {
        this.key = this.held;
        this.offset = top;
        return;
      }
      this.held = null;
    }
    const above = this.scroller.scrollTop;
    let [low, high] = [0, layout.count()];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (layout.top(middle) >= above) high = middle;
      else low = middle + 1;
    }
    const index = Math.min(low, layout.count() - 1);
    this.key = index < 0 ? null : layout.key(index);
    this.offset = index < 0 ? 0 : layout.top(index);
  }
}
