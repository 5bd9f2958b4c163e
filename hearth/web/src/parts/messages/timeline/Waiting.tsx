// Placeholders for messages while they load.
import { For, type JSX } from "solid-js";
import styles from "./Timeline.module.css";

/** Grey rows in the shape of messages, while they load. */
export function Waiting(props: { rows: number }): JSX.Element {
  return (
    <div class={styles.waiting} aria-hidden="true">
      <For each={Array.from({ length: props.rows }, (_, i) => i)}>
        {(i) => (
          <div class={styles.bones} data-long={i % 3}>
            <span />
            <i />
            <b />
          </div>
        )}
      </For>
    </div>
  );
}
