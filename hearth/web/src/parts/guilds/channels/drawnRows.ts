// Decides which rows of a long channel list are drawn. The others are empty links, which keep their place and label.
import { batch, createEffect, createMemo, createSelector, createSignal, on, onCleanup, onMount } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import { pane } from "../../../store/shell/place.ts";
import { path } from "../../../ui/router.ts";
import { createRowWindow } from "../../../ui/rowWindow.ts";

const ROW = "li[data-place]";
/** This many rows stay drawn after they have left the view, because people go back and forth. */
const MAX_RECENT_ROWS = 50;

/** Return the index of the last row that starts at or above a height on the screen. */
function findRow(rows: HTMLElement[], y: number): number {
  let low = 0;
  let high = rows.length;
  while (high - low > 1) {
    const middle = (low + high) >> 1;
    if ((rows[middle]?.getBoundingClientRect().top ?? 0) <= y) low = middle;
    else high = middle;
  }
  return low;
}

/** Return a test for whether a channel's row is in or near the view, recently was, or had the focus last. */
export function createDrawnRows(list: () => HTMLElement): (id: Id) => boolean {
  const [rows, setRows] = createSignal<HTMLElement[]>([]);
  const [focusedId, setFocusedId] = createSignal<Id>();
  // Rows are measured, because headings, threads and people in calls stand between them.
  const { first, end, measure } = createRowWindow(list, (offset) =>
    rows().length ? findRow(rows(), list().getBoundingClientRect().top - list().scrollTop + offset) : 0,
  );
  const drawnIds = createMemo((previous: Set<Id | undefined>) => {
    const near = rows().slice(first(), end());
    const needed = new Set([focusedId(), ...near.map((row) => row.dataset.place)]);
    const recent = [...previous].filter((id) => !needed.has(id));
    return new Set([...needed, ...recent.slice(0, MAX_RECENT_ROWS)]);
  }, new Set<Id>());

  let frame = 0;
  let hasChanged = true;

  function refresh(): void {
    frame = 0;
    batch(() => {
      if (hasChanged) setRows([...list().querySelectorAll<HTMLElement>(ROW)]);
      hasChanged = false;
      measure();
    });
  }

  /** Measuring at once would force a layout in the middle of a channel switch. */
  function refreshBeforePaint(): void {
    cancelAnimationFrame(frame);
    frame = requestAnimationFrame(refresh);
  }

  function noteFocus({ target }: Event): void {
    setFocusedId((target as Element).closest<HTMLElement>(ROW)?.dataset.place);
  }

  // Navigation scrolls the list in the next frame. The microtask puts this after that, so no empty row is painted.
  createEffect(on([path, pane], () => queueMicrotask(refreshBeforePaint)));
  onMount(() => {
    const element = list();
    const changes = new MutationObserver(() => {
      hasChanged = true;
      // A change within a frame must not postpone that frame's measurement.
      if (!frame) refreshBeforePaint();
    });
    changes.observe(element, { childList: true, subtree: true });
    element.addEventListener("focusin", noteFocus);
    onCleanup(() => {
      cancelAnimationFrame(frame);
      changes.disconnect();
      element.removeEventListener("focusin", noteFocus);
    });
  });
  return createSelector(drawnIds, (id: Id, ids) => ids.has(id));
}
