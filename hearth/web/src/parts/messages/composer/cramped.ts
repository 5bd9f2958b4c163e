// Decides whether the composer's buttons leave too little room for the text beside them.
import { createSignal, onCleanup } from "solid-js";
import { narrow, slim, touch } from "../../../ui/media.ts";

/** Below these widths, the buttons would take more than a third of the row. */
const MIN_MOUSE_ROW_PX = 600;
const MIN_TOUCH_ROW_PX = 900;

/** Return the answer, and a ref for an element that is as wide as the composer but doesn't grow with it. */
export function createCramped(): [isCramped: () => boolean, measure: (element: HTMLElement) => void] {
  const [width, setWidth] = createSignal(Infinity);
  const observer = new ResizeObserver(([entry]) => setWidth(entry?.contentRect.width ?? Infinity));
  onCleanup(() => observer.disconnect());
  const isCramped = () => {
    // A phone has fewer buttons. In landscape, its keyboard leaves room for only one row.
    if (narrow()) return slim();
    return width() < (touch() ? MIN_TOUCH_ROW_PX : MIN_MOUSE_ROW_PX);
  };
  return [isCramped, (element) => observer.observe(element)];
}
