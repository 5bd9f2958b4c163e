// The emoji and text that a person shows with their name, or else their activity.
import { type JSX, Show } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { activities } from "../../i18n/activities.ts";
import { activitiesOf, customStatusOf } from "../../store/users/users.ts";
import styles from "./CustomStatus.module.css";
import { EmojiText } from "../messages/markup/Markdown.tsx";
import { EmojiImage } from "../messages/reactions/Reactions.tsx";

export function CustomStatus(props: { id: Id; otherwise?: string; whole?: boolean }): JSX.Element {
  const fallback = () => {
    // The whole profile lists the activities separately.
    const activity = !props.whole && activitiesOf(props.id)[0];
    return activity ? activities[activity.kind]({ name: activity.name }) : props.otherwise;
  };
  return (
    <Show when={customStatusOf(props.id)} fallback={fallback() && <span class="cut soft small">{fallback()}</span>}>
      {(status) => (
        <span class={`soft small ${styles.status}`} classList={{ cut: !props.whole }}>
          <Show when={status().emoji}>{(emoji) => <EmojiImage emoji={{ ...emoji(), id: emoji().id ?? null }} />}</Show>
          <EmojiText text={status().state} />
        </span>
      )}
    </Show>
  );
}
