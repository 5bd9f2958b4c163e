// The event that an invite leads to.
import type { JSX } from "solid-js";
import type { Planned } from "../../../core/community/planned.ts";
import { events as text } from "../../../i18n/events.ts";
import styles from "./Events.module.css";
import { whenOf } from "./words.ts";

export function Invited(props: { event: Planned }): JSX.Element {
  return (
    <div class={styles.card}>
      <p class={styles.when}>{whenOf(props.event)}</p>
      <b dir="auto">{props.event.name}</b>
      <p class="soft small">{[props.event.entity_metadata?.location, text.attendees({ count: props.event.user_count ?? 0 })].filter(Boolean).join(" · ")}</p>
    </div>
  );
}
