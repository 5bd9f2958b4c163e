// A button at the edge of a list that leads to the nearest mention out of view, or else to the nearest unread row.
import { createSignal, type JSX, onCleanup, onMount, Show } from "solid-js";
import { shell } from "../../../i18n/shell.ts";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./UnreadPill.module.css";

interface Next {
  row: HTMLElement;
  /** Whether a channel on this side has mentions. */
  named: boolean;
}

/** A `compact` pill fits the rail. It ignores rows without mentions, because some community is always unread. */
export function UnreadPill(props: { list: () => HTMLElement; side: "above" | "below"; compact?: boolean }): JSX.Element {
  const [next, setNext] = createSignal<Next | null>(null);
  const up = props.side === "above";
  const look = () => {
    const view = props.list().getBoundingClientRect();
    const rows = [...props.list().querySelectorAll<HTMLElement>(props.compact ? "[data-mentions]" : "a[data-unread]")].filter((row) => {
      // Measuring the link would lay out a row that the browser has skipped.
      const box = (row.parentElement ?? row).getBoundingClientRect();
      if (up) return box.bottom < view.top + 8;
      // The rail's badges are at the foot of their rows.
      return props.compact ? box.bottom > view.bottom : box.top > view.bottom - 8;
    });
    if (up) rows.reverse();
    const mention = rows.find((one) => one.dataset.mentions);
    const row = mention ?? rows[0];
    const named = Boolean(mention);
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
  const label = () => {
    if (next()?.named) return up ? shell.channels.mentionsAbove : shell.channels.mentionsBelow;
    return up ? shell.channels.unreadAbove : shell.channels.unreadBelow;
  };
  return (
    <div class={styles.edge} data-side={props.side} data-compact={props.compact || undefined}>
      <Show when={next()}>
        {(one) => (
          <button type="button" class={styles.pill} data-named={one().named || undefined} onClick={() => one().row.scrollIntoView({ block: "center", behavior: "smooth" })}>
            <Icon name={up ? "up" : "down"} size={14} />
            {props.compact && <Icon name="at" size={14} />}
            <span classList={{ unseen: props.compact }}>{label()}</span>
          </button>
        )}
      </Show>
    </div>
  );
}
