// The strip that tells members when a channel's content is deleted.
import type { JSX } from "solid-js";
import type { Rule } from "../../../core/moderation/retention/rules.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { describeRules } from "./describe.ts";
import styles from "./Retention.module.css";

export default function RetentionBanner(props: { rules: Rule[] }): JSX.Element {
  return (
    <p class={`soft small ${styles.banner}`} role="note">
      <Icon name="clock" size={16} />
      <span>{describeRules(props.rules)}</span>
    </p>
  );
}
