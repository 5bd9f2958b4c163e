// The popover around every picker.
import { type JSX, onCleanup, onMount } from "solid-js";
import { backCloses } from "../../../ui/back.ts";
import { anchorOf, type Box } from "../../../ui/beside.ts";
import { putBeside } from "../../../ui/placement.ts";
import { touch } from "../../../ui/media.ts";
import styles from "./PickerPanel.module.css";

interface Props {
  label: string;
  at: Box;
  large?: boolean;
  onClose: () => void;
  children: JSX.Element;
}

/** Return the element that gets the focus back when the picker closes. */
function focusTarget(opener: HTMLElement | null | undefined): HTMLElement | null | undefined {
  const focused = document.activeElement as HTMLElement | null;
  // A text field would open a phone's keyboard.
  if (focused?.matches("textarea, input")) return touch() ? opener : focused;
  // The button in a message's toolbar disappears when it loses the focus. Its message stays.
  return focused?.closest("article") ?? focused;
}

export function PickerPanel(props: Props): JSX.Element {
  let panel!: HTMLDivElement;
  const opener = anchorOf(props.at)?.closest("button");
  let returnTo = focusTarget(opener);
  const listeners = new AbortController();

  function dismiss(event: Event): void {
    // A dialog below the picker stays open, and the opener does not open the picker again.
    event.preventDefault();
    event.stopPropagation();
    props.onClose();
  }

  function closeIfOutside(event: PointerEvent): void {
    const target = event.target as Node;
    if (!panel.contains(target) && !opener?.contains(target)) props.onClose();
  }

  function closeOnEscape(event: KeyboardEvent): void {
    if (event.key === "Escape") dismiss(event);
  }

  onMount(() => {
    panel.showPopover();
    putBeside(panel, props.at, "above", true);
    // Each change of the focus costs several style passes, so it goes straight to the search field.
    const field = touch() ? null : panel.querySelector<HTMLElement>("input[type=search]");
    (field ?? panel).focus({ preventScroll: true });
    const options = { capture: true, signal: listeners.signal };
    addEventListener("pointerdown", closeIfOutside, options);
    // After several emoji, typing continues in the field that received them.
    addEventListener("input", ({ target }) => target instanceof HTMLTextAreaElement && !touch() && (returnTo = target), options);
    // The focus falls to the body when a focused tile is removed.
    addEventListener("keydown", (event) => event.target === document.body && closeOnEscape(event), options);
    opener?.addEventListener("click", dismiss, options);
  });
  backCloses(touch, () => props.onClose());
  onCleanup(() => {
    listeners.abort();
    const active = document.activeElement;
    if (panel.contains(active) || active === document.body) returnTo?.focus({ preventScroll: true });
  });

  return (
    <div
      ref={panel}
      popover="manual"
      role="dialog"
      tabindex="-1"
      aria-label={props.label}
      class={styles.panel}
      data-large={props.large || undefined}
      onKeyDown={closeOnEscape}
    >
      {props.children}
    </div>
  );
}
