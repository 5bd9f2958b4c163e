// Holds a profile: in a popover beside the clicked name, or in a bottom sheet on touch screens.
import { type JSX, onCleanup, onMount } from "solid-js";
import { backCloses } from "../../ui/back.ts";
import type { Box } from "../../ui/beside.ts";
import { isSecondPress } from "../../ui/clicks/repeats.ts";
import { putBeside } from "../../ui/placement.ts";
import { touch } from "../../ui/media.ts";
import { BottomSheet } from "../../ui/menus/BottomSheet.tsx";
import { hideProfile } from "./profile.ts";
import styles from "./Profile.module.css";

interface Props {
  label: string;
  beside: Box;
  focusNote?: boolean;
  children: JSX.Element;
}

export function ProfilePopover(props: Props): JSX.Element {
  if (!touch()) return <Panel {...props} floating />;
  return (
    <BottomSheet onClose={hideProfile}>
      <Panel {...props} />
    </BottomSheet>
  );
}

function Panel(props: Props & { floating?: boolean }): JSX.Element {
  let panel!: HTMLDivElement;
  const opener = document.activeElement as HTMLElement | null;
  onMount(() => {
    if (props.floating) float(panel, props.beside);
    ((props.focusNote && panel.querySelector("textarea")) || panel).focus();
  });
  const onKeyDown = (event: KeyboardEvent) => {
    // The focus is on the body after its button has disappeared, as "Add friend" does.
    const hasFocus = event.target === document.body || panel.contains(event.target as Node);
    if (event.key !== "Escape" || !hasFocus) return;
    // A dialog below the profile stays open.
    event.preventDefault();
    event.stopPropagation();
    hideProfile();
  };
  document.addEventListener("keydown", onKeyDown, true);
  onCleanup(() => {
    document.removeEventListener("keydown", onKeyDown, true);
    if (panel.contains(document.activeElement) || document.activeElement === document.body) opener?.focus();
  });
  return (
    <div
      ref={panel}
      popover={props.floating ? "manual" : undefined}
      role="dialog"
      aria-label={props.label}
      tabindex="-1"
      class={styles.panel}
    >
      {props.children}
    </div>
  );
}

/** Show a panel beside a box until a press elsewhere. */
function float(panel: HTMLElement, beside: Box): void {
  const position = () => putBeside(panel, beside, "right");
  const onPointerDown = (event: PointerEvent) => {
    if (isSecondPress(event)) return;
    // While a menu is open, a press outside closes only the menu.
    if (!panel.contains(event.target as Node) && !document.querySelector("[role=menu]")) hideProfile();
  };
  panel.showPopover();
  position();
  // The profile grows when the server's reply arrives.
  const resizes = new ResizeObserver(position);
  resizes.observe(panel);
  backCloses(() => true, hideProfile);
  addEventListener("pointerdown", onPointerDown, true);
  onCleanup(() => {
    resizes.disconnect();
    removeEventListener("pointerdown", onPointerDown, true);
  });
}
