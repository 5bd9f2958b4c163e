// Text that is typed while no field has the focus goes into the composer.
import { onCleanup } from "solid-js";
import { reachedByKey } from "../../../ui/reached.ts";

const FIELDS = "input, textarea, select, [contenteditable]";
/** Places whose keys have a meaning of their own. */
const OWN_KEYS = "dialog, [popover], [data-controls]";

/** Return whether a key press writes text: letters, signs, the start of a composed character, or a paste. */
function writes(event: KeyboardEvent): boolean {
  const command = event.ctrlKey || event.metaKey;
  if (command && !event.altKey && !event.shiftKey) return event.key.toLowerCase() === "v";
  // AltGr counts as Ctrl and Alt on some systems, and writes signs such as "@".
  if ((command || event.altKey) && !event.getModifierState("AltGraph")) return false;
  return [...event.key].length === 1 || event.key === "Dead" || event.key === "Process";
}

/** Move the focus to the composer when a person starts to type elsewhere. */
export function typeAnywhere(area: () => HTMLElement | undefined): void {
  const pressed = (event: KeyboardEvent) => {
    if (event.defaultPrevented || !writes(event) || document.querySelector("dialog[open]")) return;
    const at = document.activeElement;
    const nowhere = !at || at === document.body || at.matches("[data-timeline], [data-thread]");
    // A space presses a button or opens a link's menu, wherever the focus came from.
    const clicked = at && !reachedByKey() && !at.matches(FIELDS) && !at.closest(OWN_KEYS) && event.key !== " ";
    if (nowhere || clicked) area()?.focus();
  };
  addEventListener("keydown", pressed);
  onCleanup(() => removeEventListener("keydown", pressed));
}
