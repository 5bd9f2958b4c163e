// A button that shows the emoji of a tag or of the default reaction, and changes or removes it.
import { createSignal, type JSX, Show, Suspense } from "solid-js";
import type { EmojiChoice } from "../../../core/threads/threads.ts";
import type { Emoji, Id } from "../../../core/api/types.ts";
import { forums } from "../../../i18n/forums.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { below, Menu, type MenuItem, type Spot } from "../../../ui/Menu.tsx";
import { say } from "../../../ui/toast.tsx";
import { EmojiImage } from "../../messages/reactions/Reactions.tsx";
import { emojiOf } from "./Tags.tsx";
import styles from "./ThreadSettings.module.css";
import EmojiPicker from "../../messages/pickers/EmojiPicker.tsx";

const text = forums.settings;

export function EmojiButton(props: { label: string; guildId?: Id; value?: EmojiChoice | null; onChange: (choice: EmojiChoice) => void }): JSX.Element {
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const [picker, setPicker] = createSignal<Spot | null>(null);
  const emoji = () => emojiOf(props.value, props.guildId);
  const choose = ({ id, name }: Emoji) => {
    if (id && !guilds[props.guildId ?? ""]?.emojis.some((one) => one.id === id)) return say(text.foreignEmoji, true);
    props.onChange({ emoji_id: id, emoji_name: id ? null : name });
  };
  const items = (at: Spot): MenuItem[] => [
    { text: text.otherEmoji, icon: "smile", run: () => setPicker(at) },
    { text: text.noEmoji, icon: "close", run: () => choose({ id: null, name: null }) },
  ];
  return (
    <>
      <button type="button" class={styles.emoji} aria-label={props.label} onClick={(event) => (emoji() ? setMenu : setPicker)(below(event.currentTarget))}>
        <Show when={emoji()} fallback={<Icon name="react" />}>
          {(one) => <EmojiImage emoji={one()} />}
        </Show>
      </button>
      <Show when={menu()} keyed>
        {(at) => <Menu label={props.label} at={at} items={items(at)} onClose={() => setMenu(null)} />}
      </Show>
      {/* The picker stands inside the dialog, because everything outside of it is inert. */}
      <Show when={picker()} keyed>
        {(at) => (
          <Suspense>
            <EmojiPicker asked={{ at, guildId: props.guildId, choose }} onClose={() => setPicker(null)} />
          </Suspense>
        )}
      </Show>
    </>
  );
}
