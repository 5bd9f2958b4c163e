// Drags a button with a mouse or a finger, and tells a drag from a click.
import { createSignal } from "solid-js";

const MIN_DRAG_PX = 6;

/** Spread `handlers` onto the button, and move it by `translate`. `onDrop` gets its final position. */
export function createDrag(onDrop: (box: DOMRect) => void, onClick: () => void) {
  const [translate, setTranslate] = createSignal<string>();
  let start: PointerEvent | null = null;
  let dragged = false;
  const handlers = {
    onPointerDown(event: PointerEvent & { currentTarget: Element }) {
      if (event.button !== 0 || !event.isPrimary) return;
      start = event;
      dragged = false;
      event.currentTarget.setPointerCapture(event.pointerId);
    },
    onPointerMove(event: PointerEvent) {
      if (event.pointerId !== start?.pointerId) return;
      const x = event.clientX - start.clientX;
      const y = event.clientY - start.clientY;
      dragged ||= Math.hypot(x, y) >= MIN_DRAG_PX;
      if (dragged) setTranslate(`${x}px ${y}px`);
    },
    onLostPointerCapture(event: PointerEvent & { currentTarget: Element }) {
      if (dragged) onDrop(event.currentTarget.getBoundingClientRect());
      start = null;
      setTranslate(undefined);
    },
    onClick(event: MouseEvent) {
      const byKeyboard = event.detail === 0;
      if (byKeyboard || !dragged) onClick();
    },
  };
  return { translate, handlers };
}
