// A notice above a channel, with at most one button.
import { type JSX, Show } from "solid-js";
import { Button } from "../../../ui/Button.tsx";
import { Icon, type IconName } from "../../../ui/Icon.tsx";
import styles from "./Welcome.module.css";

export function Banner(props: { icon: IconName; alarm?: boolean; text: string; action?: string; onClick?: () => void }): JSX.Element {
  return (
    <div class={`${styles.banner} ${props.alarm ? styles.alarm : ""}`}>
      <Icon name={props.icon} size={18} />
      <p role="status">{props.text}</p>
      <Show when={props.action}>
        <Button onClick={() => props.onClick?.()}>{props.action}</Button>
      </Show>
    </div>
  );
}
