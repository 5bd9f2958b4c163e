// A grid of pictures to choose from, with a search field. Arrow keys move in the grid.
import { createMemo, createSignal, For, type JSX, onCleanup, onMount, Show } from "solid-js";
import { fold } from "../core/words.ts";
import { pickers } from "../i18n/pickers.ts";
import { backCloses } from "../ui/back.ts";
import { type Box, putBeside } from "../ui/beside.ts";
import { Icon } from "../ui/Icon.tsx";
import { touch } from "../ui/media.ts";
import styles from "./Picker.module.css";
import { PickerTabs } from "./PickerTabs.tsx";

export interface Tile {
  label: string;
  /** Address of its picture; without one, `glyph` is shown. */
  picture?: string;
  glyph?: string;
  /** Words that find it, in lowercase. */
  words: string;
  choose: () => void;
}

export type Group = [name: string, tiles: Tile[]];

export function Picker(props: {
  label: string;
  /** Placeholder of the search field. */
  find: string;
  nothing: string;
  /** Box of the clicked element. */
  at: Box;
  columns: number;
  /** Whether the picker shrinks to a small list. */
  snug?: boolean;
  /** Whether buttons lead to the groups. */
  tabs?: boolean;
  /** Stands beside the search field. */
  beside?: JSX.Element;
  groups: Group[];
  /** Groups that are shown only without a search. */
  first?: Group[];
  /** Return what a search finds, the best first; without it, all tiles whose words match. */
  search?: (query: string) => Tile[];
  onClose: () => void;
}): JSX.Element {
  const [query, setQuery] = createSignal("");
  let panel!: HTMLDivElement;
  let input!: HTMLInputElement;
  let shelf!: HTMLDivElement;
  const before = document.activeElement as HTMLElement | null;
  // The button in a message's toolbar disappears when it loses the focus. Its message stays.
  const back = before?.closest<HTMLElement>("article") ?? before;

  const shown = createMemo<Group[]>(() => {
    const words = query().toLowerCase().split(/\s+/).filter(Boolean);
    if (!words.length) return [...(props.first ?? []), ...props.groups].filter(([, list]) => list.length > 0);
    if (props.search) return [[pickers.found, props.search(words.join(" "))] as Group].filter(([, list]) => list.length > 0);
    return props.groups
      .map(([name, list]): Group => [name, list.filter((one) => words.every((word) => fold(one.words).includes(fold(word))))])
      .filter(([, list]) => list.length > 0);
  });

  onMount(() => {
    panel.showPopover();
    // The height stays while a search makes the list shorter.
    panel.style.height = `${panel.getBoundingClientRect().height}px`;
    putBeside(panel, props.at, "above", true);
    input.focus();
  });
  backCloses(touch, () => props.onClose());
  const outside = (event: PointerEvent) => {
    if (!panel.contains(event.target as Node)) props.onClose();
  };
  addEventListener("pointerdown", outside, true);
  onCleanup(() => {
    removeEventListener("pointerdown", outside, true);
    if (panel.contains(document.activeElement) || document.activeElement === document.body) back?.focus({ preventScroll: true });
  });

  const keys = (event: KeyboardEvent) => {
    if (event.key === "Escape") {
      // A dialog below the picker stays open.
      event.preventDefault();
      event.stopPropagation();
      return props.onClose();
    }
    const buttons = [...panel.querySelectorAll<HTMLButtonElement>("[data-tile]")];
    const at = buttons.indexOf(document.activeElement as HTMLButtonElement);
    if (event.key === "Enter" && document.activeElement === input) {
      event.preventDefault();
      return buttons[0]?.click();
    }
    const step: Record<string, number> = { ArrowRight: 1, ArrowLeft: -1, ArrowDown: props.columns, ArrowUp: -props.columns };
    const by = step[event.key];
    if (by === undefined || (at < 0 && event.key !== "ArrowDown")) return;
    event.preventDefault();
    if (at + by < 0) return input.focus();
    buttons[at < 0 ? 0 : Math.min(at + by, buttons.length - 1)]?.focus();
  };

  return (
    <div ref={panel} popover="manual" role="dialog" aria-label={props.label} class={styles.picker} data-snug={props.snug || undefined} style={{ "--columns": props.columns }} onKeyDown={keys}>
      <div class={styles.top}>
        <label class={styles.search}>
          <Icon name="search" size={18} />
          <input ref={input} type="search" dir="auto" placeholder={props.find} aria-label={props.find} value={query()} onInput={(event) => setQuery(event.currentTarget.value)} />
        </label>
        {props.beside}
      </div>
      <Show when={props.tabs && !query().trim()}>
        <PickerTabs groups={shown()} list={() => shelf} />
      </Show>
      <div ref={shelf} class={styles.list}>
        <For each={shown()} fallback={<p class={styles.none}>{props.nothing}</p>}>
          {([name, list]) => (
            <section aria-label={name}>
              <h3 dir="auto">{name}</h3>
              <div class={styles.grid}>
                <For each={list}>
                  {(one) => (
                    <button
                      type="button"
                      data-tile
                      tabindex="-1"
                      title={one.label}
                      aria-label={one.label}
                      onClick={() => {
                        props.onClose();
                        one.choose();
                      }}
                    >
                      <Show when={one.picture} fallback={one.glyph}>
                        <img src={one.picture} alt="" loading="lazy" />
                      </Show>
                    </button>
                  )}
                </For>
              </div>
            </section>
          )}
        </For>
      </div>
    </div>
  );
}
