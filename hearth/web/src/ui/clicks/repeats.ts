// Makes a double click, a double tap and a held Enter act once, whatever the first one has put in their way.
import { isControl, repeaterOf, repeatsKeys, swallow } from "./controls.ts";

/** The time and distance from the first press of a double click or tap to the second. */
const DOUBLE_CLICK = { ms: 500, px: 6 };
const DOUBLE_TAP = { ms: 350, px: 24 };
/** Browsers count on for as long as somebody keeps clicking. After this time, the person has seen the result. */
const MAX_BURST_MS = 1000;

interface Press {
  event: PointerEvent;
  isOnControl: boolean;
  repeater: Element | null;
}

/** The last press that was allowed to act, and the one in progress. */
let first: Press | undefined;
let current: Press | undefined;
let isDropped = false;
/** Where the Enter key went down. */
let entered: EventTarget | null = null;

/** Return whether a `pointerdown` looks like the second of a double click. Popups use this to survive the one that opens them. */
export function isSecondPress(event: PointerEvent): boolean {
  const earlier = first?.event;
  if (!earlier || event !== current?.event) return false;
  const limit = event.pointerType === "mouse" ? DOUBLE_CLICK : DOUBLE_TAP;
  const distance = Math.hypot(event.clientX - earlier.clientX, event.clientY - earlier.clientY);
  return event.timeStamp - earlier.timeStamp < limit.ms && distance <= limit.px;
}

function notePress(event: PointerEvent): void {
  if (!isDropped) first = current;
  isDropped = false;
  const canClick = event.isPrimary && event.button === 0;
  current = canClick ? { event, isOnControl: isControl(event.target), repeater: repeaterOf(event.target) } : undefined;
}

function forgetPresses(): void {
  first = current = undefined;
  isDropped = false;
}

function isRepeat(event: MouseEvent): boolean {
  // Clicks by keyboard and by script have no count.
  if (!first || !current || event.detail === 0) return false;
  if (!first.isOnControl && !isControl(event.target)) return false;
  if (first.repeater && first.repeater === current.repeater) return false;
  // A screen reader may click without a press, long after the last one.
  if (event.timeStamp - first.event.timeStamp >= MAX_BURST_MS) return false;
  // The count follows the system's double-click speed, but Safari doesn't count taps.
  return current.event.pointerType === "mouse" ? event.detail > 1 : isSecondPress(current.event);
}

function dropRepeat(event: MouseEvent): void {
  if (!isRepeat(event)) return;
  isDropped = true;
  swallow(event);
}

function dropHeldEnter(event: KeyboardEvent): void {
  if (event.key !== "Enter") return;
  if (!event.repeat) {
    entered = event.target;
    return;
  }
  if (!repeatsKeys(event.target) || event.target !== entered) swallow(event);
}

/** Install the guard. Call this before the first render, so that it runs ahead of all handlers. */
export function guardRepeats(): void {
  addEventListener("pointerdown", notePress, true);
  // A touch that scrolls is no tap.
  addEventListener("pointercancel", forgetPresses, true);
  // `mousedown` would move the focus, or open a select.
  addEventListener("mousedown", dropRepeat, true);
  addEventListener("click", dropRepeat, true);
  addEventListener("keydown", dropHeldEnter, true);
}
