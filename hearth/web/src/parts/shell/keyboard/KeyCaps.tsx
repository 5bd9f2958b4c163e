// The keys of a shortcut, drawn as keys.
import { For, type JSX } from "solid-js";
import styles from "./KeyCaps.module.css";
import { keyNames } from "./keyWords.ts";

export function KeyCaps(props: { keys: string }): JSX.Element {
  return (
    <span class={styles.keys}>
      <For each={keyNames(props.keys)}>{(key) => <kbd>{key}</kbd>}</For>
    </span>
  );
}
