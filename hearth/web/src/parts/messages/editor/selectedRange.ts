// Follows the text that is selected in an editor.
import { type Accessor, createSignal, onCleanup, onMount } from "solid-js";
import type { Range } from "../../../core/messages/editor/syntax.ts";
import type { EditorModel } from "./model.ts";

/** Return the selection, unless it's blank or the focus is outside `root`. */
export function createSelectedRange(model: EditorModel, root: () => HTMLElement): Accessor<Range | undefined> {
  const [range, setRange] = createSignal<Range | undefined>(undefined, {
    equals: (a, b) => a?.from === b?.from && a?.to === b?.to,
  });
  const update = (focused: EventTarget | null) => {
    const { from, to } = model.selection();
    const isInUse = focused === model.textarea() || (focused instanceof Element && focused.matches("[data-format-bar] *"));
    const isSelected = isInUse && root().contains(focused as Node) && model.textarea().value.slice(from, to).trim() !== "";
    setRange(isSelected ? { from, to } : undefined);
  };
  const listeners = new AbortController();
  const options = { signal: listeners.signal };
  onMount(() => {
    document.addEventListener("selectionchange", () => update(document.activeElement), options);
    root().addEventListener("focusin", ({ target }) => update(target));
    root().addEventListener("focusout", ({ relatedTarget }) => update(relatedTarget));
  });
  onCleanup(() => listeners.abort());
  // Sending empties the text, which not every browser reports as a change of the selection.
  return () => (range() && model.doc().text ? range() : undefined);
}
