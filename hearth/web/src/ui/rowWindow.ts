// Decides which rows of a long, scrolling list are rendered: the visible ones, and a few on each side.
import { type Accessor, batch, createMemo, createSignal, onCleanup, onMount } from "solid-js";

/** Rows rendered above and below the visible part. */
const AHEAD = 10;
/** The assumed height until the list is laid out. */
const INITIAL_HEIGHT_PX = 800;

export interface RowWindow {
  first: Accessor<number>;
  /** The index after the last rendered row. It may exceed the list's length. */
  end: Accessor<number>;
  height: Accessor<number>;
  /** Read the list's position now. A script's scrolling is only reported in the next frame. */
  measure: () => void;
}

/** Follow a list as it scrolls. `rowAt` returns the index of the row at a distance from the top of its content. */
export function createRowWindow(list: () => HTMLElement, rowAt: (offset: number) => number): RowWindow {
  // The same offset can hold another row than before, for example after the list was hidden.
  const [top, setTop] = createSignal(0, { equals: false });
  const [height, setHeight] = createSignal(INITIAL_HEIGHT_PX);
  const first = createMemo(() => Math.max(0, rowAt(top()) - AHEAD));
  const end = createMemo(() => rowAt(top() + height()) + 1 + AHEAD);

  function measure(): void {
    batch(() => {
      setTop(list().scrollTop);
      setHeight(list().clientHeight);
    });
  }

  onMount(() => {
    const element = list();
    const sizes = new ResizeObserver(measure);
    sizes.observe(element);
    element.addEventListener("scroll", measure, { passive: true });
    onCleanup(() => {
      sizes.disconnect();
      element.removeEventListener("scroll", measure);
    });
  });
  return { first, end, height, measure };
}
