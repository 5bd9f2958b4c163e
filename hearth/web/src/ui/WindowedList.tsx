// A long list with rows of one height, `--row-height`. Only the rows in and near the view have elements.
import { createMemo, createSignal, For, type JSX, onCleanup, onMount } from "solid-js";
import { guardTouches } from "./clicks/shifts.ts";
import { createRowWindow } from "./rowWindow.ts";
import styles from "./WindowedList.module.css";

/** A list that changes its height moves the lists below it. */
const [resized, noteResize] = createSignal(undefined, { equals: false });

interface WindowedListProps<T> {
  each: readonly T[];
  /** The element that scrolls. It may have other content too. */
  scroller: () => HTMLElement;
  /** An item that is rendered wherever it is, such as the selected one. */
  keep?: T;
  label?: string;
  children: (item: T) => JSX.Element;
}

export function WindowedList<T>(props: WindowedListProps<T>): JSX.Element {
  const [list, setList] = createSignal<HTMLElement>();
  const [focused, setFocused] = createSignal<T>();
  const count = createMemo(() => props.each.length);
  const indexes = createMemo(() => new Map(props.each.map((item, index) => [item, index])));

  function rowAt(offset: number): number {
    resized();
    const box = list()?.getBoundingClientRect();
    const rowHeight = list()?.firstElementChild?.getBoundingClientRect().height;
    if (!box || !rowHeight) return 0;
    const scroller = props.scroller();
    const top = box.top - scroller.getBoundingClientRect().top + scroller.scrollTop;
    return Math.floor((offset - top) / rowHeight);
  }

  const { first, end } = createRowWindow(() => props.scroller(), rowAt);
  const shown = createMemo(() => {
    const isNear = (index: number) => index >= first() && index < end();
    // The keyboard enters the list at either end.
    const isEdge = (index: number) => index === 0 || index === count() - 1;
    const kept = [props.keep, focused()];
    return props.each.filter((item, index) => isNear(index) || isEdge(index) || kept.includes(item));
  });

  guardTouches(() => props.each, list);

  let element!: HTMLUListElement;
  const sizes = new ResizeObserver(() => noteResize());
  onMount(() => {
    setList(element);
    sizes.observe(element);
  });
  onCleanup(() => sizes.disconnect());
  return (
    <ul ref={element} class={styles.list} style={{ "--count": count() }} aria-label={props.label}>
      <For each={shown()}>
        {(item) => {
          const index = () => indexes().get(item) ?? 0;
          return (
            <li
              style={{ "--index": index() }}
              aria-posinset={index() + 1}
              aria-setsize={count()}
              onFocusIn={() => setFocused(() => item)}
            >
              {props.children(item)}
            </li>
          );
        }}
      </For>
    </ul>
  );
}
