// The first line of a card on the way in: the name, and the step of the setup if there is one.
import { type JSX, Show } from "solid-js";
import { common } from "../../../i18n/common.ts";
import { entry as text } from "../../../i18n/entry.ts";
import { Flame } from "../../../ui/Icon.tsx";
import styles from "./Entry.module.css";

/** The steps: the server with its first account, the community, and the invite. */
const STEPS = 3;

export function Brand(props: { step?: number }): JSX.Element {
  return (
    <p class={styles.brand}>
      <Flame size={32} /> {common.brand}
      <Show when={props.step}>{(step) => <span class={styles.step}>{text.step({ step: step(), steps: STEPS })}</span>}</Show>
    </p>
  );
}
