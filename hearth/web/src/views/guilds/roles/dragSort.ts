// Dragging the rows of a scrolling list. It uses pointer events, because native drag and drop is unreliable by touch.
import { createSignal, onCleanup } from "solid-js";
import { narrow } from "../../../ui/media.ts";

/** The list scrolls while the pointer is this close to its top or bottom. */
const SCROLL_ZONE_PX = 32;
const SCROLL_STEP_PX = 6;

/** Sortable rows have their ID in `data-sort`. `onDrop` gets the dragged row and the one whose place it takes. */
export function createDragSort(list: () => HTMLElement, onDrop: (id: string, targetId: string) => void) {
  const [dragged, setDragged] = createSignal<string>();
  const [target, setTarget] = createSignal<string>();
  let listeners: AbortController | undefined;
  let frame = 0;
  let pointerY = 0;

  function rowAtPointer(): string | undefined {
    const rows = [...list().querySelectorAll<HTMLElement>("[data-sort]")];
    return (rows.find((row) => pointerY < row.getBoundingClientRect().bottom) ?? rows.at(-1))?.dataset.sort;
  }

  function track(): void {
    // On a phone, the list scrolls with its page.
    const scroller = (narrow() && list().closest("main")) || list();
    const { top, bottom } = scroller.getBoundingClientRect();
    if (pointerY < top + SCROLL_ZONE_PX) scroller.scrollTop -= SCROLL_STEP_PX;
    if (pointerY > bottom - SCROLL_ZONE_PX) scroller.scrollTop += SCROLL_STEP_PX;
    setTarget(rowAtPointer());
    frame = requestAnimationFrame(track);
  }

  function move(event: PointerEvent): void {
    pointerY = event.clientY;
    if (!frame) track();
  }

  function stop(): void {
    listeners?.abort();
    cancelAnimationFrame(frame);
    frame = 0;
    setDragged(undefined);
    setTarget(undefined);
  }

  function drop(): void {
    const [id, targetId] = [dragged(), rowAtPointer()];
    stop();
    if (id && targetId && id !== targetId) onDrop(id, targetId);
  }

  function cancelOnEscape(event: KeyboardEvent): void {
    if (event.key !== "Escape") return;
    event.stopPropagation();
    stop();
  }

  function start(event: PointerEvent, id: string): void {
    if (event.button !== 0 || dragged()) return;
    pointerY = event.clientY;
    setDragged(id);
    listeners = new AbortController();
    const options = { capture: true, signal: listeners.signal };
    addEventListener("pointermove", move, options);
    addEventListener("pointerup", drop, options);
    addEventListener("pointercancel", stop, options);
    addEventListener("contextmenu", stop, options);
    addEventListener("keydown", cancelOnEscape, options);
  }

  onCleanup(stop);
  return { dragged, target, start };
}
