// A menu: a pop-up at a button or at the pointer, and a bottom sheet on touch screens.
import { type JSX, onCleanup } from "solid-js";
import { type Box, boxOf, pointBox } from "./beside.ts";
import { isSecondPress } from "./clicks/repeats.ts";
import type { IconName } from "./Icon.tsx";
import styles from "./Menu.module.css";
import type { MenuProps } from "./menus/MenuList.tsx";
import { MenuBody } from "./menus/MenuBody.tsx";

export interface MenuItem {
  text: string;
  icon?: IconName;
  /** A sign before the text. */
  sign?: JSX.Element;
  /** Faint text after the text. */
  note?: string;
  /** Faint text below the text. It wraps, unlike a note. */
  description?: string;
  bad?: boolean;
  checked?: boolean;
  /** Draw a line above this item. */
  apart?: boolean;
  /** Show a checkbox, and keep the menu open after a click. */
  toggle?: boolean;
  /** Show a slider from 0 to `max` below the text. */
  slider?: { value: number; max: number; step: number; onInput: (value: number) => void };
  /** Show only the sign, as a round button. A menu can start with a row of six tiles. */
  tile?: boolean;
  /** Move this item under "More" if the menu is long. */
  fold?: "always" | "phone";
  hidden?: boolean;
  /** A submenu. */
  items?: MenuItem[];
  run?: (event: MouseEvent) => void;
}

/** The place that a menu opens beside. */
export interface Spot extends Box {
  /** Whether the menu lines up with the right edge of the box. */
  end?: boolean;
}

/** Return the place of a menu for a button. Call this inside the handler of the click. */
export function below(element: Element, end = false): Spot {
  return { ...boxOf(element), end };
}

/** Return the place of a menu at the pointer. */
export const atPointer = (x: number, y: number): Spot => pointBox(x, y);

/** Focus the first full row of the menu inside an element. */
export function focusFirstRow(menu: Element | null): void {
  menu?.querySelector<HTMLElement>(`.${styles.item}`)?.focus({ preventScroll: true });
}

export function Menu(props: MenuProps & { at: Spot }): JSX.Element {
  let menu!: HTMLDivElement;
  const before = document.activeElement as HTMLElement | null;
  const outside = (event: PointerEvent) => {
    if (!menu.contains(event.target as Node) && !isSecondPress(event)) props.onClose();
  };
  const keys = (event: KeyboardEvent) => {
    if (event.key === "Escape" || event.key === "Tab") props.onClose();
    // A finger that is lifted after a long press takes the focus to the element below it.
    else if (/^Arrow/.test(event.key) && !(event.target as Element).closest("[role=menu]")) focusFirstRow(menu);
    else return;
    event.preventDefault();
    event.stopPropagation();
  };
  addEventListener("pointerdown", outside, true);
  addEventListener("keydown", keys, true);
  onCleanup(() => {
    removeEventListener("keydown", keys, true);
    removeEventListener("pointerdown", outside, true);
    if (menu.contains(document.activeElement) || document.activeElement === document.body) before?.focus({ preventScroll: true });
  });
  // A press in the menu is not a press on the message or channel that contains it.
  return (
    <div
      ref={menu}
      class={styles.menu}
      data-menu
      onPointerDown={(event) => event.stopPropagation()}
      onContextMenu={(event) => {
        event.preventDefault();
        event.stopPropagation();
      }}
    >
      <MenuBody {...props} />
    </div>
  );
}
