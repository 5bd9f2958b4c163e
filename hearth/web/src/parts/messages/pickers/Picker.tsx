// A grid of pictures to choose from, with a search field. Arrow keys move in the grid.
import { createMemo, createSignal, type JSX, Show } from "solid-js";
import { fold } from "../../../core/text/words.ts";
import { pickers } from "../../../i18n/pickers.ts";
import type { IconName } from "../../../ui/Icon.tsx";
import { Menu, type MenuItem, type Spot } from "../../../ui/Menu.tsx";
import { withoutKeyboard } from "../../../ui/text/withoutKeyboard.ts";
import { PickerSearch } from "./PickerSearch.tsx";
import { PickerTabs } from "./PickerTabs.tsx";
import { TileGrid } from "./TileGrid.tsx";

export interface Tile {
  key?: string;
  label: string;
  /** Address of its picture; without one, `glyph` is shown. */
  picture?: string;
  glyph?: string;
  /** Words that find it, in lowercase. */
  words: string;
  choose: () => void;
  menu?: () => MenuItem[];
}

export type Group = [name: string, tiles: Tile[], icon?: IconName];

export function Picker(props: {
  /** Placeholder of the search field. */
  find: string;
  nothing: string;
  columns: number;
  rowPx: number;
  /** Whether it looks like a phone keyboard's panel: the controls share rows, and lines replace the headings. */
  compact?: boolean;
  /** Return whether the picker stays open after a click on a tile. */
  staysOpen?: (event: MouseEvent) => boolean;
  /** Whether buttons lead to the groups. */
  tabs?: boolean;
  /** Stands beside the search field. */
  beside?: JSX.Element;
  groups: Group[];
  /** Groups that are shown only without a search. An empty one is just its heading. */
  first?: Group[];
  /** Return what a search finds, the best first; without it, all tiles whose words match. */
  search?: (query: string) => Tile[];
  onClose: () => void;
}): JSX.Element {
  const [query, setQuery] = createSignal("");
  const [menu, setMenu] = createSignal<{ tile: Tile; at: Spot }>();
  let input!: HTMLInputElement;
  let shelf!: HTMLDivElement;

  const shown = createMemo<Group[]>(() => {
    const words = query().toLowerCase().split(/\s+/).filter(Boolean);
    if (!words.length) return [...(props.first ?? []), ...props.groups.filter(([, list]) => list.length > 0)];
    if (props.search) return [[pickers.found, props.search(words.join(" "))] as Group].filter(([, list]) => list.length > 0);
    return props.groups
      .map(([name, list]): Group => [name, list.filter((one) => words.every((word) => fold(one.words).includes(fold(word))))])
      .filter(([, list]) => list.length > 0);
  });

  const choose = (tile: Tile, event: MouseEvent) => {
    if (props.staysOpen?.(event)) return withoutKeyboard(() => tile.choose(), document.activeElement === input ? input : (event.currentTarget as HTMLElement));
    props.onClose();
    tile.choose();
  };
  const closeMenu = () => {
    setMenu(undefined);
    // The menu's action may replace the tile that had the focus.
    queueMicrotask(() => document.activeElement === document.body && shelf.querySelector<HTMLElement>("[tabindex='0']")?.focus({ preventScroll: true }));
  };
  const search = (text: string) => {
    shelf.scrollTop = 0;
    setQuery(text);
  };

  return (
    <>
      <PickerSearch ref={input} label={props.find} list={() => shelf} enterChooses onInput={search}>
        {props.beside}
      </PickerSearch>
      <Show when={props.tabs && !query().trim()}>
        <PickerTabs groups={shown()} list={() => shelf} />
      </Show>
      <TileGrid ref={shelf} groups={shown()} columns={props.columns} rowPx={props.rowPx} compact={props.compact} emptyText={props.nothing} onChoose={choose} onMenu={(tile, at) => menu() || setMenu({ tile, at })} onLeave={() => input.focus()} />
      <Show when={menu()} keyed>
        {({ tile, at }) => <Menu label={tile.label} at={at} items={tile.menu?.() ?? []} onClose={closeMenu} />}
      </Show>
    </>
  );
}
