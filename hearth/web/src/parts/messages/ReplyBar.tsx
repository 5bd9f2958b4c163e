// The line above a reply that shows the original message.
import { createMemo, type JSX, Show } from "solid-js";
import { isWebhook, type Message } from "../../core/api/types.ts";
import { messages as words } from "../../i18n/messages.ts";
import { messages } from "../../store/messages/messages.ts";
import { AppMark, AuthorFace } from "../users/Face.tsx";
import { MessagePreview } from "./markup/Markdown.tsx";
import styles from "./Message.module.css";
import { jumpTo } from "./jump.ts";
import { watchMoved } from "./moves/follow.ts";
import { speakerName } from "../../store/messages/speakers.ts";

export function ReplyBar(props: { message: Message; guildId?: string; onJump: (id: string) => void }): JSX.Element {
  const id = () => props.message.message_reference?.message_id ?? "";
  const local = () => messages[id()] ?? props.message.referenced_message;
  // The server can't tell everyone where the original went, so it reports it as deleted.
  const moved = watchMoved(props.guildId, createMemo(() => (local() === null ? id() : undefined)));
  const original = () => local() ?? moved()?.message;
  const absence = () => (local() === undefined ? words.replyHidden : moved() ? words.replyGone : "\u00a0");
  const jump = (to: Message) => (to.channel_id === props.message.channel_id ? props.onJump(to.id) : jumpTo(to));
  return (
    <div class={styles.reply}>
      <Show when={original()} fallback={<span class={styles.gone}>{absence()}</span>}>
        {(found) => {
          const name = () => speakerName(props.guildId, found());
          return (
            <button type="button" onClick={() => jump(found())}>
              <span class="unseen">{words.replyTo}</span>
              <AuthorFace message={found()} guildId={props.guildId} size={18} />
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
