// Small pictures in buttons and selects.
import { type JSX, Show } from "solid-js";
import { emojiUrl } from "../../../core/api/cdn.ts";
import type { ComponentEmoji } from "../../../core/bots/components.ts";
import { components as words } from "../../../i18n/components.ts";
import { createImageFailure } from "../../../ui/loading/images.ts";
import styles from "./Controls.module.css";

/** An emoji. If this server lacks a custom one, its name stands in for it where it is `alone`. */
export function Emoji(props: { of?: ComponentEmoji; alone?: boolean }): JSX.Element {
  const [missing, setMissing] = createImageFailure<string>();
  return (
    <Show when={props.of}>
      {(emoji) => (
        <Show when={emoji().id} fallback={<span class={styles.emoji}>{emoji().name}</span>}>
          {(id) => (
            <Show when={missing() !== id()} fallback={props.alone && emoji().name}>
              <img
                class={styles.emoji}
                src={emojiUrl({ id: id(), animated: emoji().animated })}
                alt={props.alone ? emoji().name : ""}
                width="20"
                height="20"
                onError={() => setMissing(id())}
              />
            </Show>
          )}
        </Show>
      )}
    </Show>
  );
}

export function Spinner(): JSX.Element {
  return <span class={styles.spinner} title={words.waiting} aria-hidden="true" />;
}
