// The line above a reply that shows the original message.
import { type JSX, Show } from "solid-js";
import { isWebhook, type Message } from "../../core/api/types.ts";
import { messages as words } from "../../i18n/messages.ts";
import { authorName } from "../../store/guilds/guilds.ts";
import { messages } from "../../store/messages/messages.ts";
import { AppMark, AuthorFace } from "../users/Face.tsx";
import { MessagePreview } from "./markup/Markdown.tsx";
import styles from "./Message.module.css";

export function ReplyBar(props: { message: Message; guildId?: string; onJump: (id: string) => void }): JSX.Element {
  const id = () => props.message.message_reference?.message_id ?? "";
  const original = () => messages[id()] ?? props.message.referenced_message;
  return (
    <div class={styles.reply}>
      <Show when={original()} fallback={<span class={styles.gone}>{original() === null ? words.replyGone : words.replyHidden}</span>}>
        {(found) => {
          const name = () => authorName(props.guildId, found().author);
          return (
            <button type="button" onClick={() => props.onJump(id())}>
              <span class="unseen">{words.replyTo}</span>
              <AuthorFace author={found().author} guildId={props.guildId} size={18} />
              <bdi class={styles.by} data-user={isWebhook(found().author) ? undefined : found().author.id}>{name()}</bdi>
              <AppMark message={found()} />
              <span class="cut" dir="auto">
                <MessagePreview message={found()} guildId={props.guildId} />
              </span>
            </button>
          );
        }}
      </Show>
    </div>
  );
}
