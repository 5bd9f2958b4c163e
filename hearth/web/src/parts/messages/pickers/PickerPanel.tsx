// The popover around every picker.
import { type JSX, onCleanup, onMount } from "solid-js";
import { backCloses } from "../../../ui/back.ts";
import { anchorOf, type Box } from "../../../ui/beside.ts";
import { isSecondPress } from "../../../ui/clicks/repeats.ts";
import { putBeside } from "../../../ui/placement.ts";
import { touch } from "../../../ui/media.ts";
import { dock } from "./dock.ts";
import { docksPicker, setDockOpener } from "./EmojiPickerHost.tsx";
import styles from "./PickerPanel.module.css";

interface Props {
  label: string;
  at: Box;
  large?: boolean;
  /** Whether it writes into a text. On a phone, it then takes the keyboard's place. */
  isForText?: boolean;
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
  const isDocked = Boolean(props.isForText) && docksPicker();

  function dismiss(event: Event): void {
    // A dialog below the picker stays open, and the opener does not open the picker again.
    event.preventDefault();
    event.stopPropagation();
    props.onClose();
  }

  function handleOpenerClick(event: Event): void {
    // The button stands beside its text, and brings the keyboard back.
    if (isDocked) opener?.parentElement?.querySelector("textarea")?.focus();
    dismiss(event);
  }

  function closeIfOutside(event: Event): void {
    const target = event.target as Element;
    if (event instanceof PointerEvent && isSecondPress(event)) return;
    if (isDocked && target.closest("[data-keeps-picker]")) return;
    if (!panel.contains(target) && !opener?.contains(target)) props.onClose();
  }

  function closeOnEscape(event: KeyboardEvent): void {
    if (event.key === "Escape") dismiss(event);
  }

  onMount(() => {
    panel.showPopover();
    if (isDocked) {
      dock(panel);
      setDockOpener(opener ?? undefined);
      onCleanup(() => setDockOpener(undefined));
      // The timeline keeps its end in view as it shrinks, which would push an edited message out.
      requestAnimationFrame(() => requestAnimationFrame(() => opener?.scrollIntoView({ block: "nearest" })));
    } else putBeside(panel, props.at, "above", true);
    // Each change of the focus costs several style passes, so it goes straight to the search field.
    const field = touch() ? null : panel.querySelector<HTMLElement>("input[type=search]");
    (field ?? panel).focus({ preventScroll: true });
    const options = { capture: true, signal: listeners.signal };
    // A docked picker stays while the user scrolls. Closing it moves the page, which must not happen under a finger.
    addEventListener(isDocked ? "click" : "pointerdown", closeIfOutside, options);
    // After several emoji, typing continues in the field that received them.
    addEventListener("input", ({ target }) => target instanceof HTMLTextAreaElement && !touch() && (returnTo = target), options);
    // The focus falls to the body when a focused tile is removed.
    addEventListener("keydown", (event) => event.target === document.body && closeOnEscape(event), options);
    opener?.addEventListener("click", handleOpenerClick, options);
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
      data-docked={isDocked || undefined}
      onKeyDown={closeOnEscape}
    >
      {props.children}
    </div>
  );
}
