// Text that is typed while no field has the focus goes into the composer.
import { onCleanup } from "solid-js";
import { pressed } from "../../../core/shell/keys.ts";
import { FIELDS, printableTalkKeys } from "../../shell/keyboard/focus.ts";

/** Places whose keys have a meaning of their own. */
const OWN_KEYS = "dialog:not([data-catch-up]), [popover], [data-controls]";

/** Return whether a key press writes text: letters, signs, the start of a composed character, or a paste. */
function writes(event: KeyboardEvent): boolean {
  const command = event.ctrlKey || event.metaKey;
  if (command && !event.altKey && !event.shiftKey) return pressed(event) === "ctrl v";
  // AltGr counts as Ctrl and Alt on some systems, and writes signs such as "@".
  if ((command || event.altKey) && !event.getModifierState("AltGraph")) return false;
  return /^(?:.|[^ -~]+)$/u.test(event.key) || event.key === "Dead" || event.key === "Process";
}

/** Move the focus to the composer when a person starts to type elsewhere. */
export function typeAnywhere(area: () => HTMLElement | undefined): void {
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.defaultPrevented || !writes(event) || printableTalkKeys().includes(event.code) || document.querySelector("dialog[open]:not([data-catch-up])")) return;
    const at = document.activeElement;
    const nowhere = !at || at === document.body || at.matches("[data-timeline], [data-thread]");
    // A space presses a button or opens a link's menu, wherever the focus came from.
    const unused = at && !at.matches(FIELDS) && !at.closest(OWN_KEYS) && event.key !== " ";
    if (nowhere || unused) area()?.focus();
  };
  addEventListener("keydown", onKeyDown);
  onCleanup(() => removeEventListener("keydown", onKeyDown));
}
