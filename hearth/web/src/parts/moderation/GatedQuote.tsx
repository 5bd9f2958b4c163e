// The age gate for content that is quoted outside its channel.
import { type JSX, Show } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { ageGate as text } from "../../i18n/ageGate.ts";
import { confirmAge, isAgeConfirmed } from "../../store/moderation/ageConfirmation.ts";
import { Button } from "../../ui/Button.tsx";
import styles from "./AgeGate.module.css";

/** `guildId` is the community that restricts the content, if any. */
export function GatedQuote(props: { guildId: Id | undefined; children: JSX.Element }): JSX.Element {
  return (
    <Show when={props.guildId && !isAgeConfirmed(props.guildId) && props.guildId} fallback={props.children} keyed>
      {(guildId) => (
        <div class={styles.quote}>
          <span class="soft">{text.hidden}</span>
          <Button onClick={() => confirmAge(guildId)}>{text.reveal}</Button>
        </div>
      )}
    </Show>
  );
}
