// Sets a role's icon to an image or a standard emoji. Like other images, it is saved immediately.
import { type JSX, Show } from "solid-js";
import { changeRole } from "../../../actions/guilds/guilds.ts";
import type { EmojiChoice } from "../../../core/threads/threads.ts";
import type { Id, Role } from "../../../core/api/types.ts";
import { roleSettings as text } from "../../../i18n/roleSettings.ts";
import { EmojiButton } from "../../../parts/threads/forum/EmojiButton.tsx";
import { ImagePicker } from "../../../parts/messages/media/ImagePicker.tsx";
import { hasIcon, RoleIcon } from "../../../parts/guilds/roles/RoleIcon.tsx";
import { attempt, say } from "../../../ui/toast.tsx";
import styles from "./roles.module.css";

const MAX_ICON_BYTES = 256 * 1024;

export function RoleIconField(props: { guildId: Id; role: Role }): JSX.Element {
  const save = (change: Partial<Role>) =>
    changeRole(props.guildId, props.role.id, { icon: null, unicode_emoji: null, ...change });
  const chooseEmoji = ({ emoji_id, emoji_name }: EmojiChoice) => {
    if (emoji_id) say(text.standardEmojiOnly, true);
    else void attempt(() => save({ unicode_emoji: emoji_name }));
  };
  return (
    <div class={styles.iconField} role="group" aria-label={text.icon}>
      <div>
        <p>{text.icon}</p>
        <p class="soft small">{text.iconHint}</p>
      </div>
      <ImagePicker
        square
        label={text.chooseImage}
        longestPx={128}
        maxBytes={MAX_ICON_BYTES}
        present={hasIcon(props.role)}
        onChoose={(icon) => save({ icon })}
      >
        <Show when={hasIcon(props.role)}>
          <RoleIcon role={props.role} />
        </Show>
        <EmojiButton label={text.chooseEmoji} guildId={props.guildId} onChange={chooseEmoji} />
      </ImagePicker>
    </div>
  );
}
