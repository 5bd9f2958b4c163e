// A grid of pictures to choose from, with a search field. Arrow keys move in the grid.
import { createMemo, createSignal, For, type JSX, Show } from "solid-js";
import { fold } from "../../../core/text/words.ts";
import { pickers } from "../../../i18n/pickers.ts";
import styles from "./Picker.module.css";
import { PickerSearch } from "./PickerSearch.tsx";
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
  /** Placeholder of the search field. */
  find: string;
  nothing: string;
  columns: number;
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
  let input!: HTMLInputElement;
  let shelf!: HTMLDivElement;

  const shown = createMemo<Group[]>(() => {
    const words = query().toLowerCase().split(/\s+/).filter(Boolean);
    if (!words.length) return [...(props.first ?? []), ...props.groups].filter(([, list]) => list.length > 0);
    if (props.search) return [[pickers.found, props.search(words.join(" "))] as Group].filter(([, list]) => list.length > 0);
    return props.groups
      .map(([name, list]): Group => [name, list.filter((one) => words.every((word) => fold(one.words).includes(fold(word))))])
      .filter(([, list]) => list.length > 0);
  });

  const keys = (event: KeyboardEvent) => {
    const buttons = [...shelf.querySelectorAll<HTMLButtonElement>("[data-tile]")];
    const at = buttons.indexOf(document.activeElement as HTMLButtonElement);
    const step: Record<string, number> = { ArrowRight: 1, ArrowLeft: -1, ArrowDown: props.columns, ArrowUp: -props.columns };
    const by = step[event.key];
    if (by === undefined || (at < 0 && event.key !== "ArrowDown")) return;
    event.preventDefault();
    if (at + by < 0) return input.focus();
    buttons[at < 0 ? 0 : Math.min(at + by, buttons.length - 1)]?.focus();
  };

  return (
    <>
      <PickerSearch ref={input} label={props.find} list={() => shelf} enterChooses onInput={setQuery}>
        {props.beside}
      </PickerSearch>
      <Show when={props.tabs && !query().trim()}>
        <PickerTabs groups={shown()} list={() => shelf} />
      </Show>
      <div ref={shelf} class={styles.list} style={{ "--columns": props.columns }} onKeyDown={keys}>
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
    </>
  );
}
