// The bar above the composer that shows the message that gets a reply.
import { type JSX, Show } from "solid-js";
import { type Id, isWebhook } from "../../../core/api/types.ts";
import { composer } from "../../../i18n/composer.ts";
import { replyingTo, replyPings, setReplyingTo } from "../../../store/messages/targets.ts";
import { myId } from "../../../store/users/session.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./Composer.module.css";
import { ReplyQuote } from "./ReplyQuote.tsx";
import { byline } from "../../../store/messages/speakers.ts";

export function Replying(props: { guildId?: Id; channelId: Id }): JSX.Element {
  const ping = () => replyPings(props.channelId);
  return (
    <Show when={replyingTo(props.channelId)}>
      {(message) => {
        const name = () => byline(props.guildId, message());
        return (
          <div class={styles.replying}>
            <div class={styles.original}>
              <div class="cut">{composer.reply.to({ name: <bdi>{name()}</bdi> })}</div>
              <Show when={message().id} keyed>
                {(id) => <ReplyQuote guildId={props.guildId} channelId={props.channelId} messageId={id} />}
              </Show>
            </div>
            <Show when={message().author.id !== myId() && !isWebhook(message().author)}>
              <button type="button" class={styles.ping} aria-pressed={ping()} onClick={() => setReplyingTo(props.channelId, message(), !ping())}>
                <span class="unseen">{composer.reply.mentions({ name: name() })}</span>
                <Icon name="at" size={16} /> {ping() ? composer.reply.on : composer.reply.off}
              </button>
            </Show>
            <IconButton icon="close" size={16} label={composer.reply.cancel} onClick={() => setReplyingTo(props.channelId, null)} />
          </div>
        );
      }}
    </Show>
  );
}
