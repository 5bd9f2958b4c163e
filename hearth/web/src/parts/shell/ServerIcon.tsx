// The operator's icon, or the default flame.
import { type JSX, Show } from "solid-js";
import { serverIcon } from "../../store/shell/identity.ts";
import { Flame } from "../../ui/Icon.tsx";
import styles from "./identity.module.css";

export function ServerIcon(props: { size: number }): JSX.Element {
  return (
    <Show when={serverIcon()} fallback={<Flame size={props.size} />}>
      {(url) => <img class={styles.icon} src={url()} alt="" width={props.size} height={props.size} />}
    </Show>
  );
}
