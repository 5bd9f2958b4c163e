// The link to a thread below its message in the channel, and that message at the beginning of the thread.
import { type JSX, Show } from "solid-js";
import { meetThread } from "../../actions/threads/meeting.ts";
import { isArchived } from "../../core/threads/threads.ts";
import { type Channel, isWebhook, type Message, MessageType } from "../../core/api/types.ts";
import { threads as text } from "../../i18n/threads.ts";
import { channelName, channels, signedName } from "../../store/guilds/channels.ts";
import { place } from "../../store/shell/place.ts";
import { isUnread, mentionsIn } from "../../store/notifications/reads.ts";
import { isBlocked } from "../../store/users/relationships.ts";
import { messages as words } from "../../i18n/messages.ts";
import { Badge } from "../../ui/Badge.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { follow } from "../../ui/router.ts";
import { MessageContext } from "../messages/playback/slot.ts";
import { Attachments } from "../messages/media/Attachments.tsx";
import { AppMark, AuthorFace } from "../users/Face.tsx";
import { Markdown } from "../messages/markup/Markdown.tsx";
import { lastActive } from "./lastActive.ts";
import { followThread } from "./navigation.ts";
import { isLocked, parentOf, pathOf } from "./rights.ts";
import styles from "./threads.module.css";
import { previewSource } from "../messages/markup/plainText.ts";
import { isCopy, isMessageGated } from "../../store/moderation/ageGate.ts";
import { speakerName } from "../../store/messages/speakers.ts";

interface Props {
  message: Message;
  channel: Channel;
}

export default function UnderMessage(props: Props): JSX.Element {
  return props.message.type === MessageType.THREAD_STARTER ? <Starter {...props} /> : <Link {...props} />;
}

function Link(props: Props): JSX.Element {
  const id = () => (props.message.type === MessageType.THREAD_CREATED && props.message.message_reference?.channel_id) || props.message.id;
  meetThread(id);
  return (
    <Show when={channels[id()]}>
      {(thread) => (
        <a class={styles.link} href={pathOf(thread())} data-unread={isUnread(thread()) || undefined} onClick={(event) => followThread(event, thread())}>
          <Icon name={isLocked(thread()) ? "lock" : isArchived(thread()) ? "archive" : "thread"} size={18} />
          <b class="cut">{channelName(thread())}</b>
          <span class={styles.count}>{text.messages({ count: thread().message_count ?? 0 })}</span>
          <span class={`soft cut ${styles.when}`}>{lastActive(thread())}</span>
          <Badge count={mentionsIn(thread())} />
        </a>
      )}
    </Show>
  );
}

function Starter(props: Props): JSX.Element {
  const guildId = () => props.channel.guild_id;
  return (
    <Show when={props.message.referenced_message} fallback={<p class="soft">{text.starterGone}</p>}>
      {(first) => (
        <div class={styles.starter}>
          <p class={styles.by}>
            <AuthorFace message={first()} guildId={guildId()} size={24} />
            <b class="cut" data-user={isWebhook(first().author) ? undefined : first().author.id}>
              {speakerName(guildId(), first())}
            </b>
            <AppMark message={first()} />
            <Show when={parentOf(props.channel)}>
              {(parent) => (
                <a class="small cut" href={`${pathOf(parent())}/${first().id}${place().thread ? `/threads/${place().thread}` : ""}`} onClick={follow}>
                  {text.toStarter({ channel: signedName(parent()) })}
                </a>
              )}
            </Show>
          </p>
          <Show when={!isBlocked(first().author.id)} fallback={<p class="soft small">{words.blocked}</p>}>
            <Show when={first().content || !first().attachments.length}>
              <Markdown text={previewSource(first())} guildId={guildId()} linksIssues={!isCopy(first())} />
            </Show>
            <MessageContext.Provider value={first}>
              <Attachments list={isMessageGated(first()) ? [] : first().attachments} />
            </MessageContext.Provider>
          </Show>
        </div>
      )}
    </Show>
  );
}
