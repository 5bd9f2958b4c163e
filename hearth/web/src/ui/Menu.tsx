// A menu at a button or at the pointer. Arrow keys move in it; Escape and a click elsewhere close it.
import { createSignal, createUniqueId, Index, type JSX, onCleanup, onMount, Show } from "solid-js";
import { backCloses } from "./back.ts";
import { type Box, boxOf, pointBox, putBeside } from "./beside.ts";
import { Icon, type IconName } from "./Icon.tsx";
import { touch } from "./media.ts";
import styles from "./Menu.module.css";

export interface MenuItem {
  text: string;
  icon?: IconName;
  /** A sign before the text. */
  sign?: JSX.Element;
  /** Faint text after the text. */
  note?: string;
  bad?: boolean;
  checked?: boolean;
  /** Draw a line above this item. */
  apart?: boolean;
  /** A submenu, which takes the place of the menu. */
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

export function Menu(props: { label: string; at: Spot; items: MenuItem[]; onClose: () => void }): JSX.Element {
  const id = createUniqueId();
  let list!: HTMLDivElement;
  const before = document.activeElement as HTMLElement | null;
  const buttons = () => [...list.querySelectorAll<HTMLButtonElement>("button")];
  /** The item whose submenu is shown. */
  const [inner, setInner] = createSignal<MenuItem>();
  const items = () => inner()?.items ?? props.items;
  const show = (next: MenuItem | undefined) => {
    const left = inner();
    setInner(next);
    putBeside(list, props.at, "below", props.at.end);
    buttons()[Math.max(0, items().findIndex((one) => one.text === left?.text))]?.focus();
  };
  onMount(() => {
    list.showPopover();
    show(undefined);
  });
  backCloses(touch, () => props.onClose());
  const outside = (event: PointerEvent) => {
    if (!list.contains(event.target as Node)) props.onClose();
  };
  addEventListener("pointerdown", outside, true);
  // A finger that is lifted after a long press takes the focus to the element below it.
  const keysOutside = (event: KeyboardEvent) => {
    if (!list.contains(event.target as Node)) move(event);
  };
  addEventListener("keydown", keysOutside, true);
  onCleanup(() => {
    removeEventListener("keydown", keysOutside, true);
    removeEventListener("pointerdown", outside, true);
    if (list.contains(document.activeElement) || document.activeElement === document.body) before?.focus();
  });
  const move = (event: KeyboardEvent) => {
    const all = buttons();
    const at = all.indexOf(document.activeElement as HTMLButtonElement);
    const to: Record<string, number> = {
      ArrowDown: (at + 1) % all.length,
      ArrowUp: (Math.max(at, 0) - 1 + all.length) % all.length,
      Home: 0,
      End: all.length - 1,
    };
    if (event.key === "Escape" || event.key === "Tab") props.onClose();
    else if (event.key === "ArrowRight") items()[at]?.items && show(items()[at]);
    else if (event.key === "ArrowLeft") inner() && show(undefined);
    else if (to[event.key] === undefined) return;
    else all[to[event.key] as number]?.focus();
    event.preventDefault();
    event.stopPropagation();
  };
  return (
    <div ref={list} id={id} popover="manual" role="menu" aria-label={inner()?.text ?? props.label} class={styles.menu} onKeyDown={move}>
      {/* The items change with their subject. The buttons stay, with the focus and a click that has begun. */}
      <Index each={items()}>
        {(item) => (
          <button
            type="button"
            role={item().checked === undefined ? "menuitem" : "menuitemradio"}
            aria-checked={item().checked}
            aria-haspopup={item().items && "menu"}
            tabindex="-1"
            class={styles.item}
            classList={{ [styles.bad as string]: item().bad ?? false, [styles.apart as string]: item().apart ?? false }}
            onClick={(event) => {
              if (item().items) return show(item());
              const { run } = item();
              props.onClose();
              run?.(event);
            }}
          >
            {item().sign}
            <span class="grow">{item().text}</span>
            {item().note && <bdi class="soft small cut">{item().note}</bdi>}
            <Show when={item().checked ? "check" : item().icon}>{(name) => <Icon name={name()} size={18} />}</Show>
            {item().items && <Icon name="chevron" size={18} class={styles.onward} />}
          </button>
        )}
      </Index>
    </div>
  );
}
