// How far a turn of the wheel or a pinch on a trackpad zooms.

/** Browsers report a pinch as a wheel with Ctrl, whose distance is this many pixels times the scale's logarithm. */
const PINCH_PX = 100;
const WHEEL_PX = 600;
const LINE_PX = 33;
/** A notch of a mouse wheel is at least this long, and a whole number unless it's much longer. */
const MIN_NOTCH_PX = 50;

/** Return the factor by which an event scales an image. A pinch scales it as much as it would scale the page. */
export function wheelZoom(event: Pick<WheelEvent, "ctrlKey" | "deltaMode" | "deltaY">): number {
  const inPixels = event.deltaMode === 0;
  const distancePx = inPixels ? event.deltaY : event.deltaY * LINE_PX;
  const isNotch = !inPixels || Math.abs(distancePx) >= (Number.isInteger(distancePx) ? MIN_NOTCH_PX : PINCH_PX);
  return Math.exp(-distancePx / (event.ctrlKey && !isNotch ? PINCH_PX : WHEEL_PX));
}
