// Back closes what lies over the page on phones and tablets.
import { type Accessor, createEffect, createMemo, onCleanup } from "solid-js";
import { tight, touch } from "./media.ts";
import { closeOnBack } from "./router.ts";

/** While `open` is true and the window is small, Back calls `close` and stays on the page. */
export function backCloses(open: Accessor<boolean>, close: () => void): void {
  createEffect(() => {
    if (open() && tight()) onCleanup(closeOnBack(close));
  });
}

/** On a touch screen, Back closes a field's suggestions first, as Escape does. Typing adds no further history entries. */
export function backClosesSuggestions(open: Accessor<unknown>, close: () => void): void {
  backCloses(createMemo(() => touch() && Boolean(open())), close);
}
