// A number of unread things, or nothing for 0. Screen readers read `words`; without them they skip the badge.
import { type JSX, Show } from "solid-js";
import styles from "./Badge.module.css";

export function Badge(props: { count: number; words?: string; class?: string }): JSX.Element {
  return (
    <Show when={props.count > 0}>
      <span class={`${styles.badge} ${props.class ?? ""}`} aria-hidden={props.words ? undefined : "true"}>
        <span aria-hidden="true"> {props.count > 999 ? "1k+" : props.count}</span>
        <Show when={props.words}>
          <span class="unseen"> {props.words}</span>
        </Show>
      </span>
    </Show>
  );
}
