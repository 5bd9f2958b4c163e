// Long presses by touch. Not every browser opens a context menu for them.

const LONG_MS = 450;
/** A finger that moves farther is swiping. */
const STILL_PX = 10;

/** A press opens one menu: that of the first handler that gets it. */
const claimed = new WeakSet<Event>();

/** Return a `pointerdown` handler that calls `open` after a long press. */
export function longPress(open: (x: number, y: number) => void): (event: PointerEvent) => void {
  return (event) => {
    if (event.pointerType !== "touch" || !event.isPrimary || claimed.has(event)) return;
    claimed.add(event);
    const { clientX: x, clientY: y } = event;
    const over = new AbortController();
    const end = () => over.abort();
    const timer = setTimeout(() => {
      end();
      // Lifting the finger must not click the element below it.
      const swallow = (click: Event) => {
        click.preventDefault();
        click.stopPropagation();
      };
      const done = new AbortController();
      addEventListener("click", swallow, { capture: true, once: true, signal: done.signal });
      for (const name of ["pointerdown", "keydown"]) addEventListener(name, () => done.abort(), { capture: true, signal: done.signal });
      open(x, y);
    }, LONG_MS);
    over.signal.addEventListener("abort", () => clearTimeout(timer));
    const options = { capture: true, passive: true, signal: over.signal };
    const moved = (now: PointerEvent) => Math.hypot(now.clientX - x, now.clientY - y) > STILL_PX && end();
    addEventListener("pointermove", moved, options);
    for (const name of ["pointerup", "pointercancel", "scroll"]) addEventListener(name, end, options);
  };
}
