// A banner about moderation, with its next step.
import { type JSX, Show } from "solid-js";
import { caseNotices as text } from "../../../i18n/caseNotices.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { type BannerKind, BannerSlot } from "../../shell/Banners.tsx";
import styles from "./cases.module.css";

export function Notice(props: {
  kind?: BannerKind;
  text: string;
  action: string;
  onClick: () => void;
  hideLabel?: string;
  onHide?: () => void;
}): JSX.Element {
  return (
    <BannerSlot kind={props.kind ?? "task"}>
      <div class={styles.notice}>
        <Icon name="shield" size={18} />
        <p role="status">{props.text}</p>
        <Button onClick={() => props.onClick()}>{props.action}</Button>
        <Show when={props.onHide}>
          <IconButton icon="close" size={18} label={props.hideLabel ?? text.hide} onClick={() => props.onHide?.()} />
        </Show>
      </div>
    </BannerSlot>
  );
}
