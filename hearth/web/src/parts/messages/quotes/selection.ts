// Follows the text that is selected in a message.
import { type Accessor, createSignal, onCleanup, onMount } from "solid-js";

/** Return the selection, for as long as it covers some of the element that `root` returns. */
export function createSelectionIn(root: () => Element | null | undefined): Accessor<Range | undefined> {
  const [range, setRange] = createSignal<Range>();
  const update = () => {
    const selection = getSelection();
    const selected = selection?.toString().trim() ? selection.getRangeAt(0) : undefined;
    const element = root();
    setRange(element && selected?.intersectsNode(element) ? selected.cloneRange() : undefined);
  };
  onMount(update);
  document.addEventListener("selectionchange", update);
  onCleanup(() => document.removeEventListener("selectionchange", update));
  return range;
}

/** A `mousedown` handler for a button that acts on the selection. */
export const keepSelection = (event: MouseEvent): void => event.preventDefault();
