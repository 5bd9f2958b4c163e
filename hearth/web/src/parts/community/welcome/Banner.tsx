// A notice above a channel, with at most one button.
import { type JSX, Show } from "solid-js";
import { Button } from "../../../ui/Button.tsx";
import { Icon, type IconName } from "../../../ui/Icon.tsx";
import styles from "./Welcome.module.css";
import { type BannerKind, BannerSlot } from "../../shell/Banners.tsx";

export function Banner(props: { kind: BannerKind; icon: IconName; text: string; action?: string; onClick?: () => void }): JSX.Element {
  return (
    <BannerSlot kind={props.kind}>
      <div class={`${styles.banner} ${props.kind === "alarm" ? styles.alarm : ""}`}>
        <Icon name={props.icon} size={18} />
        <p role="status">{props.text}</p>
        <Show when={props.action}>
          <Button onClick={() => props.onClick?.()}>{props.action}</Button>
        </Show>
      </div>
    </BannerSlot>
  );
}
