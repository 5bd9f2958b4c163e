// Positions a pop-up beside its anchor and keeps it in view.
import { type Box, anchorOf, boxOf } from "./beside.ts";

export interface Size {
  width: number;
  height: number;
}

/** `below` and `above` line up with the start or end of the box, `right` with its top. */
export type Side = "below" | "above" | "right";

/** Space between a pop-up and its box. */
const GAP_PX = 6;

/** Space between a pop-up and the edge of the window. */
const MARGIN_PX = 8;

const MAX_UNZOOMED_SCALE = 1.05;

/**
 * Return the top left corner of a pop-up. It goes to the wanted side of the box, or to the opposite side if
 * the wanted one has no room. If neither has room beside the box, it goes below or above, always inside the window.
 */
export function besideBox(box: Box, popup: Size, page: Size, side: Side, end = false): { left: number; top: number } {
  const within = (at: number, length: number, room: number) => Math.max(MARGIN_PX, Math.min(at, room - length - MARGIN_PX));
  const below = box.bottom + GAP_PX;
  const above = box.top - popup.height - GAP_PX;
  const fitsBelow = below + popup.height <= page.height - MARGIN_PX;
  const fitsAbove = above >= MARGIN_PX;
  if (side === "right") {
    const top = within(box.top, popup.height, page.height);
    const right = box.right + GAP_PX;
    if (right + popup.width <= page.width - MARGIN_PX) return { left: right, top };
    const left = box.left - popup.width - GAP_PX;
    if (left >= MARGIN_PX) return { left, top };
  }
  const up = side === "above" ? fitsAbove || !fitsBelow : !fitsBelow && fitsAbove;
  return {
    left: within(end ? box.right - popup.width : box.left, popup.width, page.width),
    top: within(up ? above : below, popup.height, page.height),
  };
}

/** Return the part of the window that a keyboard leaves free. After pinch zoom, the user pans to a pop-up instead. */
function visibleArea(): Size & { top: number } {
  const view = window.visualViewport;
  if (!view || view.scale > MAX_UNZOOMED_SCALE) return { top: 0, width: innerWidth, height: innerHeight };
  return { top: view.offsetTop, width: innerWidth, height: view.height };
}

const placements = new WeakMap<Element, () => void>();

/** Move an open pop-up beside a box. It stays in view when a keyboard opens or the window changes. */
export function putBeside(popup: HTMLElement, box: Box, side: Side, end = false): void {
  const place = (target: Box) => {
    const area = visibleArea();
    limitHeight(popup, area.height - 2 * MARGIN_PX);
    const inArea = { ...target, top: target.top - area.top, bottom: target.bottom - area.top };
    const { left, top } = besideBox(inArea, popup.getBoundingClientRect(), area, side, end);
    popup.style.left = `${left}px`;
    popup.style.top = `${top + area.top}px`;
  };
  place(box);
  placements.set(popup, () => {
    const anchor = anchorOf(box);
    place(anchor ? boxOf(anchor) : box);
  });
}

/** Shrink a pop-up that is too high. A smaller limit in its style sheet still applies. */
function limitHeight(popup: HTMLElement, maxHeight: number): void {
  const { scrollTop } = popup;
  popup.style.maxHeight = "";
  if (popup.offsetHeight > maxHeight) popup.style.maxHeight = `${maxHeight}px`;
  popup.scrollTop = scrollTop;
}

function followViewport(): void {
  // The page's own layout reacts to the same event, and moves the anchors.
  requestAnimationFrame(() => {
    for (const popup of document.querySelectorAll(":popover-open")) placements.get(popup)?.();
  });
}

globalThis.visualViewport?.addEventListener("resize", followViewport);
globalThis.visualViewport?.addEventListener("scroll", followViewport);
