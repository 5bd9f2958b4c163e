// Whether the person has stopped using this page. Their other devices are notified then.
import { createSignal } from "solid-js";
import { deviceNow } from "../../core/time/serverClock.ts";
import { carried } from "../shell/carried.ts";

/** Time without any input after which the person counts as away. */
export const IDLE_MS = 3 * 60_000;

const TICK_MS = 1000;
/** A visible page whose timers stood still for this long was frozen, or its device was asleep. */
const FROZEN_MS = 5000;

const INPUTS = ["pointermove", "pointerdown", "keydown", "input", "wheel", "touchstart"];

const [isIdle, setIdle] = createSignal(false);
export { isIdle };

const [isPutAway, setPutAway] = createSignal(false);
const [isFrozen, setFrozen] = createSignal(false);

/** Return whether the page's scripts may stop without notice. A phone can freeze a hidden page at any moment. */
export const mayBeFrozen = (): boolean => isPutAway() || isFrozen();

/** Return whether pushes must take over. */
export const isAway = (): boolean => isIdle() || isPutAway();

/** When the visible page last ran. Null while it's hidden, because browsers then slow down its timers. */
let ranAt: number | null = null;

/** Count the person as away if the page was frozen. A page that thaws can seem visible on a locked phone. */
export function detectFreeze(): void {
  if (ranAt === null) return;
  const pauseMs = deviceNow() - ranAt;
  ranAt += pauseMs;
  if (pauseMs > FROZEN_MS) setIdle(true);
}

/** Watch the mouse, the keyboard and touches for as long as the page is open. */
export function watchInput(): void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  let last = Number.NEGATIVE_INFINITY;
  let ticker: ReturnType<typeof setInterval> | undefined;
  const used = () => {
    if (ranAt !== null) ranAt = deviceNow();
    // Moving the mouse sends many events.
    if (!isIdle() && performance.now() - last < 1000) return;
    last = performance.now();
    setIdle(false);
    clearTimeout(timer);
    timer = setTimeout(() => setIdle(true), IDLE_MS);
  };
  for (const input of INPUTS) addEventListener(input, used, { capture: true, passive: true });
  const followVisibility = () => {
    const isVisible = document.visibilityState === "visible";
    clearInterval(ticker);
    ranAt = isVisible ? deviceNow() : null;
    if (isVisible) {
      ticker = setInterval(detectFreeze, TICK_MS);
      used();
    }
    setPutAway(!isVisible && matchMedia("(pointer: coarse)").matches);
  };
  // Capturing also catches the events of the document.
  addEventListener("visibilitychange", followVisibility, true);
  addEventListener("freeze", () => setIdle(true), true);
  addEventListener("freeze", () => setFrozen(true), true);
  addEventListener("resume", () => setFrozen(false), true);
  used();
  followVisibility();
  // A page that loads a newer client by itself is no sign of a person.
  if (carried("idle", isIdle)) setIdle(true);
}
