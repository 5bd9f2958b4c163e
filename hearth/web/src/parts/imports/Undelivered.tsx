// Tells a message's author why it isn't on Discord.
import { type JSX, Show } from "solid-js";
import type { Message } from "../../core/api/types.ts";
import { bridge } from "../../i18n/bridge.ts";
import styles from "./claims.module.css";

const failures: Partial<Record<string, string>> = bridge.failures;

export default function Undelivered(props: { message: Message }): JSX.Element {
  return (
    <Show when={failures[props.message.bridge ?? ""]}>{(failure) => <p class={`small ${styles.warn}`}>{failure()}</p>}</Show>
  );
}
