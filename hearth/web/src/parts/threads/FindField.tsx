// The field that searches the names of threads and the titles of posts.
import type { JSX } from "solid-js";
import { Icon } from "../../ui/Icon.tsx";
import styles from "./threads.module.css";

export function FindField(props: { label: string; value: string; onInput: (text: string) => void }): JSX.Element {
  return (
    <label class={styles.find}>
      <Icon name="search" size={18} />
      <input type="search" dir="auto" maxlength="100" autocomplete="off" aria-label={props.label} placeholder={props.label} value={props.value} onInput={(event) => props.onInput(event.currentTarget.value)} />
    </label>
  );
}
