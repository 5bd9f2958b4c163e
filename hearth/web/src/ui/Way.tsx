// A large button that leads to another page, with a sentence about it.
import type { JSX } from "solid-js";
import { Icon, type IconName } from "./Icon.tsx";
import styles from "./Way.module.css";

export function Way(props: { icon: IconName; title: string; about: string; autofocus?: boolean; onClick: () => void }): JSX.Element {
  return (
    <button type="button" class={styles.way} autofocus={props.autofocus} onClick={() => props.onClick()}>
      <span class={styles.sign}>
        <Icon name={props.icon} />
      </span>
      <span class={styles.words}>
        <b>{props.title}</b> <span class="soft small">{props.about}</span>
      </span>
      <Icon name="chevron" size={18} />
    </button>
  );
}
