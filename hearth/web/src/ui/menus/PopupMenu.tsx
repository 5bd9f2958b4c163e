// A menu for the mouse. Submenus open beside their item.
import { createSignal, type JSX, onCleanup, onMount, Show } from "solid-js";
import { boxOf } from "../beside.ts";
import { putBeside } from "../placement.ts";
import styles from "../Menu.module.css";
import type { MenuItem, Spot } from "../Menu.tsx";
import { MenuList, type MenuProps } from "./MenuList.tsx";
import { focusFirstRow } from "../Menu.tsx";

/** The pointer may cross another item for this long on its way to a submenu. */
const HOVER_DELAY_MS = 200;

/** Only submenus have `onCollapse`. */
export function PopupMenu(props: MenuProps & { at: Spot; onCollapse?: () => void }): JSX.Element {
  let popup!: HTMLDivElement;
  let list!: HTMLDivElement;
  let hoverTimer: ReturnType<typeof setTimeout> | undefined;
  const [submenu, setSubmenu] = createSignal<{ text: string; row: HTMLElement }>();
  const cancelHover = () => clearTimeout(hoverTimer);
  const expand = (item: MenuItem, row: HTMLElement) => {
    cancelHover();
    if (submenu()?.row === row) return;
    if (submenu()) row.focus();
    setSubmenu(item.items && { text: item.text, row });
  };
  const openAndFocus = (item: MenuItem, row: HTMLElement) => {
    expand(item, row);
    focusFirstRow(list.nextElementSibling);
  };
  const hover = (item: MenuItem, row: HTMLElement) => {
    cancelHover();
    hoverTimer = setTimeout(() => row.matches(":hover") && expand(item, row), HOVER_DELAY_MS);
  };
  const collapse = () => {
    submenu()?.row.focus();
    setSubmenu(undefined);
  };
  onMount(() => {
    popup.showPopover();
    putBeside(popup, props.at, props.onCollapse ? "right" : "below", props.at.end);
    if (!props.onCollapse) focusFirstRow(list);
  });
  onCleanup(cancelHover);
  return (
    <div ref={popup} popover="manual" class={styles.popup}>
      <Show when={props.titled}>
        <p class={styles.caption} aria-hidden="true">
          {props.label}
        </p>
      </Show>
      <MenuList {...props} ref={list} expanded={submenu()?.text} onExpand={openAndFocus} onHover={hover} />
      <Show when={submenu()} keyed>
        {({ text, row }) => (
          <PopupMenu
            label={text}
            at={boxOf(row)}
            items={props.items.find((item) => item.text === text)?.items ?? []}
            onCollapse={collapse}
            onClose={props.onClose}
          />
        )}
      </Show>
    </div>
  );
}
