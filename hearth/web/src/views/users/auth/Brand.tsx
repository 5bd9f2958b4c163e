// The first line of a card on the way in: the name, and the step of the setup if there is one.
import { type JSX, Show } from "solid-js";
import { entry as text } from "../../../i18n/entry.ts";
import styles from "./Entry.module.css";
import { ServerIcon } from "../../../parts/shell/ServerIcon.tsx";
import { serverName } from "../../../store/shell/identity.ts";

/** The steps: the server with its first account, the community, and the invite. */
const STEPS = 3;

export function Brand(props: { step?: number }): JSX.Element {
  return (
    <p class={styles.brand}>
      <ServerIcon size={32} /> {serverName()}
      <Show when={props.step}>{(step) => <span class={styles.step}>{text.step({ step: step(), steps: STEPS })}</span>}</Show>
    </p>
  );
}
