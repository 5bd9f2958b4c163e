// Opens a picker by keyboard, wherever the focus is.
import { onCleanup } from "solid-js";
import { commandOf, pressed } from "../../../core/shell/keys.ts";
import { chosenKeys } from "../../../store/shell/keys.ts";

/** Listen while the calling component lives. `handle` returns whether it used the keys. */
export function onShortcut(keys: string, handle: () => boolean): void {
  const listener = (event: KeyboardEvent) => {
    if (
      pressed(event) !== keys ||
      event.defaultPrevented ||
      document.querySelector("dialog:modal:not([data-catch-up]), dialog[open][aria-modal]")
    )
      return;
    // The user's own keybinds come first.
    if (!commandOf(event, "everywhere", chosenKeys()) && handle()) event.preventDefault();
  };
  addEventListener("keydown", listener);
  onCleanup(() => removeEventListener("keydown", listener));
}
