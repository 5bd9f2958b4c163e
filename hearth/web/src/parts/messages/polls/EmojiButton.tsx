// A button in a dialog that chooses an emoji, and removes it again.
import { createSignal, type JSX, Show, Suspense } from "solid-js";
import type { Emoji, Id } from "../../../core/api/types.ts";
import { polls } from "../../../i18n/polls.ts";
import { type Box, boxOf } from "../../../ui/beside.ts";
import button from "../../../ui/Button.module.css";
import { Icon } from "../../../ui/Icon.tsx";
import { EmojiImage } from "../reactions/Reactions.tsx";
import styles from "./polls.module.css";
import EmojiPicker from "../pickers/EmojiPicker.tsx";

/** `name` is the thing that gets the emoji. */
export function EmojiButton(props: { name: string; guildId?: Id; emoji: Emoji | null; onChange: (emoji: Emoji | null) => void }): JSX.Element {
  const [picking, setPicking] = createSignal<Box | null>(null);
  const label = () => (props.emoji ? polls.emoji.remove : polls.emoji.choose)({ name: props.name });
  return (
    <div class={styles.emoji}>
      <button type="button" class={button.icon} aria-label={label()} title={label()} onClick={(event) => (props.emoji ? props.onChange(null) : setPicking(boxOf(event.currentTarget)))}>
        <Show when={props.emoji} fallback={<Icon name="smile" />}>
          {(one) => <EmojiImage emoji={one()} />}
        </Show>
      </button>
      <Show when={picking()} keyed>
        {(at) => (
          <Suspense>
            <EmojiPicker asked={{ at, guildId: props.guildId, choose: props.onChange }} onClose={() => setPicking(null)} />
          </Suspense>
        )}
      </Show>
    </div>
  );
}
