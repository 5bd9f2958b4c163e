// Lets a finger pull a bottom sheet down.

const MIN_DRAG_PX = 96;
/** A shorter drag dismisses the sheet if it is fast. */
const MIN_FLICK_PX = 32;
const MIN_FLICK_PX_PER_MS = 0.5;
/** A finger that moves less is tapping. */
const TAP_SLOP_PX = 6;

/** Return whether a downward drag dismisses a sheet. */
export function dismisses(distancePx: number, durationMs: number): boolean {
  return distancePx >= MIN_DRAG_PX || (distancePx >= MIN_FLICK_PX && distancePx / durationMs >= MIN_FLICK_PX_PER_MS);
}

/** Return whether the content needs a drag itself: for a slider or a nested sheet, or to scroll back up. */
function contentHandlesDrag(target: Element, sheet: Element): boolean {
  for (let element: Element | null = target; element && element !== sheet; element = element.parentElement) {
    if (element.scrollTop > 0 || element.matches("input, [popover]")) return true;
  }
  return false;
}

/** Move a sheet with the finger, and call `onDismiss` if the finger pulls it far enough. */
export function dragToDismiss(sheet: HTMLElement, onDismiss: () => void): void {
  let start: { y: number; time: number } | undefined;
  let distance = 0;

  const reset = () => {
    start = undefined;
    distance = 0;
    sheet.style.translate = "";
    sheet.style.transition = "";
  };
  const onStart = (event: TouchEvent) => {
    reset();
    const finger = event.touches[0];
    if (!finger || event.touches.length > 1 || contentHandlesDrag(event.target as Element, sheet)) return;
    start = { y: finger.clientY, time: event.timeStamp };
  };
  const onMove = (event: TouchEvent) => {
    const finger = event.touches[0];
    if (!start || !finger) return;
    const moved = finger.clientY - start.y;
    if (!distance && moved < TAP_SLOP_PX) {
      // A drag that starts upward scrolls the content.
      if (moved < -TAP_SLOP_PX) reset();
      return;
    }
    if (event.cancelable) event.preventDefault();
    distance = Math.max(0, moved);
    sheet.style.transition = "none";
    sheet.style.translate = `0 ${distance}px`;
  };
  const onEnd = (event: TouchEvent) => {
    if (start && dismisses(distance, event.timeStamp - start.time)) onDismiss();
    reset();
  };

  sheet.addEventListener("touchstart", onStart, { passive: true });
  sheet.addEventListener("touchmove", onMove, { passive: false });
  sheet.addEventListener("touchend", onEnd);
  sheet.addEventListener("touchcancel", reset);
}
