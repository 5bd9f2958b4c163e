// Whether the person has stopped using this page. Their other devices are notified then.
import { createSignal } from "solid-js";

/** Time without any input after which the person counts as away. */
export const IDLE_MS = 3 * 60_000;

const INPUTS = ["pointermove", "pointerdown", "keydown", "wheel", "touchstart"];

const [isIdle, setIdle] = createSignal(false);
export { isIdle };

/** Watch the mouse, the keyboard and touches for as long as the page is open. */
export function watchInput(): void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  let last = Number.NEGATIVE_INFINITY;
  const used = () => {
    // Moving the mouse sends many events.
    if (!isIdle() && performance.now() - last < 1000) return;
    last = performance.now();
    setIdle(false);
    clearTimeout(timer);
    timer = setTimeout(() => setIdle(true), IDLE_MS);
  };
  for (const input of INPUTS) addEventListener(input, used, { capture: true, passive: true });
  used();
}
