// Puts a picker where a phone's keyboard is, so that the page above it stays in view.
// The heights are CSS. A script would correct them after a layout, in which the timeline has already lost its end.
import { onCleanup } from "solid-js";
import { keyboardPx, lastKeyboardPx, standInForKeyboard } from "../../../ui/keyboard.ts";

/** The height until a keyboard has been measured. */
const DEFAULT_PX = 320;
/** A keyboard slides in or out within this time. */
const SWAP_MS = 400;

let docked: HTMLElement | undefined;
let swapTimer: ReturnType<typeof setTimeout> | undefined;

/** Give the picker the keyboard's height, or less if the page needs the room. */
function settle(): void {
  const room = "100dvh - var(--covered) - var(--min-page)";
  const height = `calc(var(--covered) + clamp(var(--min-dock), ${room}, ${lastKeyboardPx() || DEFAULT_PX}px))`;
  standInForKeyboard(docked && height);
}

/** While the picker and the keyboard swap, the page keeps its height, so that the message box doesn't jump. */
function change(panel: HTMLElement | undefined, swaps: boolean): void {
  docked = panel;
  clearTimeout(swapTimer);
  if (!swaps || !lastKeyboardPx()) return settle();
  const pagePx = document.getElementById("root")?.offsetHeight ?? 0;
  standInForKeyboard(`max(var(--covered), 100dvh - ${pagePx}px)`);
  swapTimer = setTimeout(settle, SWAP_MS);
}

/** Dock a panel for as long as the calling component lives. */
export function dock(panel: HTMLElement): void {
  change(panel, keyboardPx() > 0);
  onCleanup(() => docked === panel && change(undefined, document.activeElement instanceof HTMLTextAreaElement));
}
