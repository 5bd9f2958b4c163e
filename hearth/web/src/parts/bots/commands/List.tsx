// A list above the composer that is controlled from a text field: commands, or the values for an option.
import { type Accessor, createComputed, createEffect, createSignal, For, type JSX, on, Show } from "solid-js";
import offered from "../../../ui/Choices.module.css";
import styles from "./Commands.module.css";

/** The ID of the list, which the composer names too. */
export const LIST_ID = "choices";
/** Rows that are added at a time. A community can have thousands of commands. */
const PAGE = 14;

export interface Navigation<T> {
  /** The rows that exist so far. */
  shown: Accessor<T[]>;
  showMore(): void;
  chosen: Accessor<number>;
  current: Accessor<T | undefined>;
  /** The ID of the highlighted row. */
  highlighted: Accessor<string | undefined>;
  /** Handle a key that moves the highlight; return whether it is one. */
  move(event: KeyboardEvent): boolean;
}

/** `first` gives the row that is highlighted in a new list, or -1 for none. */
export function navigation<T>(all: Accessor<T[]>, first: () => number): Navigation<T> {
  const [chosen, setChosen] = createSignal(0);
  const [most, setMost] = createSignal(PAGE);
  createComputed(
    on(all, () => {
      setChosen(first());
      setMost(PAGE);
    }),
  );
  const current = () => all()[chosen()];
  const move = (event: KeyboardEvent) => {
    const step = ({ ArrowDown: 1, ArrowUp: -1, PageDown: 8, PageUp: -8 } as Record<string, number>)[event.key];
    if (!step || event.altKey || event.ctrlKey || event.metaKey || !all().length) return false;
    const to = chosen() + step;
    // Upwards, the highlight goes on with the last row that exists.
    const next = step === -1 && to < 0 ? Math.min(most(), all().length) - 1 : step === 1 ? to % all().length : Math.max(0, Math.min(to, all().length - 1));
    if (next >= most()) setMost(most() + PAGE);
    setChosen(next);
    return true;
  };
  return {
    shown: () => all().slice(0, most()),
    showMore: () => void (most() < all().length && setMost(most() + PAGE)),
    chosen,
    current,
    highlighted: () => (current() === undefined ? undefined : `${LIST_ID}-${chosen()}`),
    move,
  };
}

export function List<T>(props: {
  label: string;
  of: Navigation<T>;
  /** Says why the list is empty or incomplete. */
  status?: string;
  /** A list that scrolls must be reachable by Tab, unless its field is a combobox. */
  tabindex?: number;
  /** Whether the list stands at a field of a command, and not above the composer. */
  atField?: boolean;
  heading?: (row: T, before: T | undefined) => string | false;
  onChoose: (row: T) => void;
  children: (row: T) => JSX.Element;
}): JSX.Element {
  let list!: HTMLDivElement;
  createEffect(on(props.of.highlighted, (id) => id && document.getElementById(id)?.scrollIntoView({ block: "nearest" }), { defer: true }));
  return (
    // The field keeps the focus, so that the list stays until the click.
    <div class={`${offered.choices} ${styles.list}`} data-at-field={props.atField || undefined} onMouseDown={(event) => event.preventDefault()}>
      <p role="status" class={props.status ? styles.status : "unseen"}>
        {props.status}
      </p>
      <div
        ref={list}
        role="listbox"
        id={LIST_ID}
        aria-label={props.label}
        hidden={!props.of.shown().length}
        tabindex={props.tabindex ?? -1}
        onScroll={() => list.scrollHeight - list.scrollTop < 2 * list.clientHeight && props.of.showMore()}
      >
        <For each={props.of.shown()}>
          {(row, index) => (
            <>
              <Show when={props.heading?.(row, props.of.shown()[index() - 1])}>
                {(text) => (
                  <bdi class={styles.heading} aria-hidden="true">
                    {text()}
                  </bdi>
                )}
              </Show>
              <div role="option" id={`${LIST_ID}-${index()}`} aria-selected={index() === props.of.chosen()} class={offered.choice} onClick={() => props.onChoose(row)}>
                {props.children(row)}
              </div>
            </>
          )}
        </For>
      </div>
    </div>
  );
}
