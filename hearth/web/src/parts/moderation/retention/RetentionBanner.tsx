// The strip that tells members when a channel's content is deleted.
import { type JSX, Show } from "solid-js";
import type { Rule } from "../../../core/moderation/retention/rules.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { describePending, describeRules } from "./describe.ts";
import styles from "./Retention.module.css";
import type { Pending } from "../../../store/moderation/retention/rules.ts";
import { BannerSlot } from "../../shell/Banners.tsx";

export default function RetentionBanner(props: { rules: Rule[]; pending?: Pending }): JSX.Element {
  return (
    <>
      <Show when={props.pending}>
        {(pending) => (
          <BannerSlot kind="deadline">
            <p class={`small ${styles.banner} ${styles.warning}`} role="status">
              <Icon name="trash" size={16} />
              <span>{describePending(pending())}</span>
            </p>
          </BannerSlot>
        )}
      </Show>
      <Show when={props.rules.length}>
        <BannerSlot kind="note">
          <p class={`soft small ${styles.banner}`} role="note">
            <Icon name="clock" size={16} />
            <span>{describeRules(props.rules)}</span>
          </p>
        </BannerSlot>
      </Show>
    </>
  );
}
