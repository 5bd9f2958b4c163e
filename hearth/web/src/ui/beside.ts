// Measures the element or point that a pop-up opens beside.

/** Edges of a rectangle in the window, in CSS pixels. */
export interface Box {
  left: number;
  top: number;
  right: number;
  bottom: number;
}

const anchors = new WeakMap<Box, Element>();

/** Return the element that `boxOf` measured, while it is shown. */
export function anchorOf(box: Box): Element | undefined {
  const anchor = anchors.get(box);
  return anchor?.getClientRects().length ? anchor : undefined;
}

/**
 * Measure an element. Call this inside the event handler of the click: the page may remove or move the
 * element before the pop-up is on screen. An element that is not shown is replaced by its nearest shown parent.
 */
export function boxOf(element: Element): Box {
  let shown: Element = element;
  while (shown.parentElement && !shown.getClientRects().length) shown = shown.parentElement;
  const { left, top, right, bottom } = shown.getBoundingClientRect();
  const box = { left, top, right, bottom };
  anchors.set(box, shown);
  return box;
}

/** Return the box of a pointer: a single point. */
export function pointBox(x: number, y: number): Box {
  return { left: x, top: y, right: x, bottom: y };
}
