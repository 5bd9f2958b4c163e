// The line above a shared page, which says that it is one and who edited it last.
import { createEffect, type JSX, Show } from "solid-js";
import { loadUsers } from "../../../actions/messages/markup/quotedUsers.ts";
import { meetMembers } from "../../../actions/messages/messages.ts";
import type { Channel, Id, Message } from "../../../core/api/types.ts";
import { pages as text } from "../../../i18n/pages.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { openDialog } from "../../shell/dialogs.ts";
import { actionsOf } from "../messageMenu.ts";
import styles from "./pages.module.css";

/** Load the names of editors, who may have left the community. */
export function meetEditors(guildId: Id | undefined, userIds: () => Id[]): void {
  createEffect(() => {
    meetMembers(guildId, userIds());
    void loadUsers(userIds());
  });
}

export default function PageBar(props: { message: Message; channel: Channel }): JSX.Element {
  const guildId = props.channel.guild_id;
  const editorId = () => props.message.page?.editor_id ?? props.message.author.id;
  meetEditors(guildId, () => [editorId()]);
  return (
    <div class={styles.bar} data-page>
      <b>
        <Icon name="document" size={14} />
        {text.label}
      </b>
      <span>{text.editedBy({ name: nameIn(guildId, editorId()) })}</span>
      <span class={styles.links}>
        <button type="button" onClick={() => openDialog({ kind: "pageHistory", message: props.message })}>
          {text.history}
        </button>
        <Show when={actionsOf(props.message, props.channel).edit}>
          {(edit) => (
            <button type="button" onClick={() => edit()()}>
              {text.edit}
            </button>
          )}
        </Show>
      </span>
    </div>
  );
}
