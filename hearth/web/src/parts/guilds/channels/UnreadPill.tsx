// A button at the edge of the channel list that leads to the next unread channel out of view.
import { createSignal, type JSX, onCleanup, onMount, Show } from "solid-js";
import { shell } from "../../../i18n/shell.ts";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./UnreadPill.module.css";

interface Next {
  row: HTMLElement;
  /** Whether a channel on this side has mentions. */
  named: boolean;
}

export function UnreadPill(props: { list: () => HTMLElement; side: "above" | "below" }): JSX.Element {
  const [next, setNext] = createSignal<Next | null>(null);
  const up = props.side === "above";
  const look = () => {
    const view = props.list().getBoundingClientRect();
    const rows = [...props.list().querySelectorAll<HTMLElement>("a[data-unread]")].filter((row) => {
      // Measuring the link would lay out a row that the browser has skipped.
      const box = (row.parentElement ?? row).getBoundingClientRect();
      return up ? box.bottom < view.top + 8 : box.top > view.bottom - 8;
    });
    const row = up ? rows.at(-1) : rows[0];
    const named = rows.some((one) => one.dataset.mentions);
    setNext((was) => (was?.row === row && was?.named === named ? was : row ? { row, named } : null));
  };
  onMount(() => {
    const list = props.list();
    const sizes = new ResizeObserver(look);
    sizes.observe(list);
    // Marks come and go, and so do channels: folded categories hide those that were read.
    let frame = 0;
    const changes = new MutationObserver(() => {
      // Measuring at once would force a layout in the middle of a channel switch.
      cancelAnimationFrame(frame);
      frame = requestAnimationFrame(look);
    });
    changes.observe(list, { subtree: true, childList: true, attributes: true, attributeFilter: ["data-unread", "data-mentions"] });
    list.addEventListener("scroll", look, { passive: true });
    onCleanup(() => {
      cancelAnimationFrame(frame);
      sizes.disconnect();
      changes.disconnect();
      list.removeEventListener("scroll", look);
    });
  });
  return (
    <div class={styles.edge} data-side={props.side}>
      <Show when={next()}>
        {(one) => (
          <button type="button" class={styles.pill} data-named={one().named || undefined} onClick={() => one().row.scrollIntoView({ block: "center", behavior: "smooth" })}>
            <Icon name={up ? "up" : "down"} size={14} />
            {up ? shell.channels.unreadAbove : shell.channels.unreadBelow}
          </button>
        )}
      </Show>
    </div>
  );
}
