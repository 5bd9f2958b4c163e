// The emoji of a sound, or a speaker if it has none.
import { type JSX, Show } from "solid-js";
import type { Emoji, Sound } from "../../../core/api/types.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { EmojiImage } from "../../messages/reactions/Reactions.tsx";

/** Return the emoji of a sound, unless it was deleted. */
export function emojiOf(sound: Sound): Emoji | null {
  if (sound.emoji_name) return { id: null, name: sound.emoji_name };
  return guilds[sound.guild_id ?? ""]?.emojis.find((one) => one.id === sound.emoji_id) ?? null;
}

export function SoundEmoji(props: { sound: Sound }): JSX.Element {
  return (
    <Show when={emojiOf(props.sound)} fallback={<Icon name="volume" size={18} />}>
      {(emoji) => <EmojiImage emoji={emoji()} />}
    </Show>
  );
}
