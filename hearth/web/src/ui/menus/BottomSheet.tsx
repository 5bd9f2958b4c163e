// A panel that slides up from the bottom edge. A tap beside it, a swipe down and Back close it.
import { type JSX, onCleanup, onMount } from "solid-js";
import { common } from "../../i18n/common.ts";
import { coverPage } from "../cover.ts";
import { closeOnBack } from "../router.ts";
import { onSwipe, slideOut } from "../swipe.ts";
import styles from "./BottomSheet.module.css";

/** The sheet is open as long as it is rendered. `onClose` must remove it. */
export function BottomSheet(props: { children: JSX.Element; onClose: () => void }): JSX.Element {
  let overlay!: HTMLDivElement;
  const close = () => props.onClose();
  coverPage();
  onMount(() => {
    overlay.showPopover();
    onCleanup(closeOnBack(close));
  });
  return (
    <div ref={overlay} popover="manual" class={styles.overlay}>
      <button type="button" class={styles.backdrop} aria-label={common.close} onClick={close} />
      <div
        ref={(sheet) => onSwipe(sheet, (direction) => (direction === "down" ? slideOut(sheet, direction, close) : undefined))}
        class={styles.sheet}
        data-sheet
      >
        {props.children}
      </div>
    </div>
  );
}
