// A picker's scrolling grid. Only the rows near the viewport exist, and arrow keys reach all the others.
import { createEffect, createMemo, createSignal, For, Index, type JSX, on, type Ref } from "solid-js";
import { below, type Spot } from "../../../ui/Menu.tsx";
import { longPress } from "../../../ui/press.ts";
import styles from "./Picker.module.css";
import type { Group, Tile } from "./Picker.tsx";

const HEADING_PX = 30;
/** The grid's height in the largest picker. Measuring it would cost a layout before the first paint. */
const VIEWPORT_PX = 360;
/** The part that the first frame fills. Laying out and painting emoji is most of the cost of opening. */
const FIRST_FRAME_PX = 160;
const OVERSCAN_PX = 180;

interface Row {
  index: number;
  group: number;
  top: number;
  tiles: Tile[];
}

interface Props {
  ref: Ref<HTMLDivElement>;
  groups: Group[];
  columns: number;
  rowPx: number;
  compact?: boolean;
  emptyText: string;
  onChoose: (tile: Tile, event: MouseEvent) => void;
  onMenu: (tile: Tile, at: Spot) => void;
  /** Called for the up arrow in the first row. */
  onLeave: () => void;
}

/** A compact grid shows a heading only if that is all of its group. */
const headingPx = (tiles: Tile[], compact?: boolean) => (compact && tiles.length ? 0 : HEADING_PX);

function layOut({ groups, columns, rowPx, compact }: Props): Row[] {
  const rows: Row[] = [];
  let headingsPx = 0;
  for (const [group, [, tiles]] of groups.entries()) {
    headingsPx += headingPx(tiles, compact);
    for (let start = 0; start < tiles.length; start += columns) {
      const top = headingsPx + rows.length * rowPx;
      rows.push({ index: rows.length, group, top, tiles: tiles.slice(start, start + columns) });
    }
  }
  return rows;
}

export function TileGrid(props: Props): JSX.Element {
  const rows = createMemo(() => layOut(props));
  const [scrollTop, setScrollTop] = createSignal(0);
  /** The one tile that Tab reaches. */
  const [cursor, setCursor] = createSignal({ row: 0, column: 0 });
  createEffect(on(rows, () => setCursor({ row: 0, column: 0 }), { defer: true }));

  const [height, setHeight] = createSignal(FIRST_FRAME_PX);
  requestAnimationFrame(() => setTimeout(() => setHeight(VIEWPORT_PX)));

  const rendered = createMemo(() => {
    const from = scrollTop() - OVERSCAN_PX - props.rowPx;
    const to = scrollTop() + height() + (scrollTop() ? OVERSCAN_PX : 0);
    // The search field leads to the first row, and the focused row must outlast a scroll.
    return rows().filter(({ index, top }) => (top > from && top < to) || index === 0 || index === cursor().row);
  });

  function onScroll({ currentTarget: list }: { currentTarget: HTMLElement }): void {
    const offset = setScrollTop(list.scrollTop);
    if (!list.contains(document.activeElement))
      setCursor({ row: rows().find(({ top }) => top >= offset)?.index ?? 0, column: 0 });
  }

  function onKeyDown(event: KeyboardEvent & { currentTarget: HTMLElement }): void {
    const { row, column } = cursor();
    const lastRow = rows().length - 1;
    const lastColumn = (index: number) => (rows()[index]?.tiles.length ?? 1) - 1;
    const page = Math.floor(VIEWPORT_PX / props.rowPx) - 1;
    const moves: Record<string, [row: number, column: number]> = {
      ArrowRight: column < lastColumn(row) || row === lastRow ? [row, column + 1] : [row + 1, 0],
      ArrowLeft: column > 0 ? [row, column - 1] : [row - 1, Infinity],
      ArrowDown: [row + 1, column],
      ArrowUp: [row - 1, column],
      PageDown: [row + page, column],
      PageUp: [Math.max(0, row - page), column],
      Home: [0, 0],
      End: [lastRow, Infinity],
    };
    const move = moves[event.key];
    if (!move) return;
    event.preventDefault();
    event.stopPropagation();
    if (move[0] < 0) return props.onLeave();
    const next = Math.min(move[0], lastRow);
    setCursor({ row: next, column: Math.min(move[1], lastColumn(next)) });
    const tile = event.currentTarget.querySelector<HTMLElement>("[tabindex='0']");
    tile?.focus({ preventScroll: true });
    tile?.scrollIntoView({ block: "nearest" });
  }

  const renderRow = (row: Row) => (
    <div class={styles.row} style={{ top: `${row.top}px` }}>
      {row.tiles.map((tile, column) => (
        <button
          type="button"
          data-tile
          tabindex={cursor().row === row.index && cursor().column === column ? 0 : -1}
          title={tile.label}
          aria-label={tile.label}
          onFocusIn={() => setCursor({ row: row.index, column })}
          onClick={(event) => props.onChoose(tile, event)}
          onPointerDown={(event) => {
            const button = event.currentTarget;
            if (tile.menu) longPress(() => props.onMenu(tile, below(button)))(event);
          }}
          onContextMenu={(event) => {
            if (!tile.menu) return;
            event.preventDefault();
            props.onMenu(tile, below(event.currentTarget));
          }}
        >
          {tile.picture ? <img src={tile.picture} alt="" decoding="async" /> : tile.glyph}
        </button>
      ))}
    </div>
  );

  return (
    <div
      ref={props.ref}
      class={styles.list}
      data-repeats
      data-compact={props.compact || undefined}
      style={{ "--columns": props.columns, "--row": `${props.rowPx}px` }}
      onScroll={onScroll}
      onKeyDown={onKeyDown}
    >
      <Index each={props.groups} fallback={<p class={styles.none}>{props.emptyText}</p>}>
        {(group, index) => (
          <section
            aria-label={group()[0]}
            style={{
              height: `${headingPx(group()[1], props.compact) + Math.ceil(group()[1].length / props.columns) * props.rowPx}px`,
            }}
          >
            <h2 class={headingPx(group()[1], props.compact) ? "cut" : "unseen"} dir="auto">
              {group()[0]}
            </h2>
            <For each={rendered().filter((row) => row.group === index)}>{renderRow}</For>
          </section>
        )}
      </Index>
    </div>
  );
}
