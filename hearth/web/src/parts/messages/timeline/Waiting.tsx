// Placeholders for messages while they load.
import { For, type JSX } from "solid-js";
import { messages } from "../../../i18n/messages.ts";
import styles from "./Timeline.module.css";

/** Grey rows in the shape of messages, while they load. Otherwise they only hold their place, so nothing scrolls. */
export function Waiting(props: { rows: number; offline: boolean; failed?: boolean }): JSX.Element {
  return (
    <div class={styles.waiting} data-idle={props.offline || props.failed || undefined}>
      {props.offline && <p class={styles.note}>{messages.timeline.offline}</p>}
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
