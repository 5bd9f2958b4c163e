// The draft or newest message of a conversation in the home list, and the time of that message.
import { type JSX, Show } from "solid-js";
import { nameEmoji } from "../../actions/messages/emojiNames.ts";
import { followPreview } from "../../actions/messages/previews.ts";
import { createdMs } from "../../core/api/snowflake.ts";
import { type Channel, ChannelType, type Message } from "../../core/api/types.ts";
import { isForum } from "../../core/threads/threads.ts";
import { clockTime, dayOf, formatter, numericDate } from "../../core/time/time.ts";
import { ageGate } from "../../i18n/ageGate.ts";
import { messages as words } from "../../i18n/messages.ts";
import { tabs } from "../../i18n/tabs.ts";
import { channels } from "../../store/guilds/channels.ts";
import { draftOf } from "../../store/messages/outbox.ts";
import { uploadsIn } from "../../store/messages/uploads.ts";
import { voiceDrafts } from "../../store/messages/voiceDrafts.ts";
import { isAgeGated } from "../../store/moderation/ageGate.ts";
import { today } from "../../store/time/clock.ts";
import { isBlocked } from "../../store/users/relationships.ts";
import { myId } from "../../store/users/session.ts";
import { Markdown, MessagePreview } from "../messages/markup/Markdown.tsx";
import { isWrittenByPerson } from "../messages/messageMenu.ts";
import { systemText } from "../messages/system.ts";
import styles from "./Home.module.css";
import { byline } from "../../store/messages/speakers.ts";

const text = tabs.preview;
const DAY_MS = 86_400_000;

export function shortTime(ms: number): string {
  const days = Math.round((dayOf(today()) - dayOf(ms)) / DAY_MS);
  if (days < 1) return clockTime(ms);
  return days < 7 ? formatter({ weekday: "short" }).format(ms) : numericDate(ms);
}

function describeDraft({ id, guild_id: guildId }: Channel): JSX.Element {
  if (voiceDrafts[id]) return words.brief.voice;
  const draft = draftOf(id).trim();
  return draft ? <Markdown form="preview" text={nameEmoji(draft, guildId)} guildId={guildId} /> : uploadsIn(id)[0]?.filename;
}

function describeMessage(message: Message, channel: Channel): JSX.Element {
  if (isBlocked(message.author.id)) return text.blocked;
  const name = byline(channel.guild_id, message);
  if (!isWrittenByPerson(message)) return systemText(message, name, channel);
  const line = <MessagePreview message={message} guildId={channel.guild_id} />;
  if (message.author.id === myId() && !message.character) return text.own({ text: line });
  return channel.type === ChannelType.DM ? line : text.named({ name: <bdi>{name}</bdi>, text: line });
}

export function LastLine(props: { channel: Channel }): JSX.Element {
  const { channel } = props;
  const newest = isForum(channel) ? () => undefined : followPreview(channel);
  const line = () => {
    const draft = describeDraft(channel);
    if (draft) return text.named({ name: <b>{text.draft}</b>, text: <bdi>{draft}</bdi> });
    if (isAgeGated(channel.id)) return ageGate.hidden;
    const message = newest();
    if (message) return describeMessage(message, channel);
    if (message === null || !channel.last_message_id) return text.empty;
    // A forum's newest message is its newest post.
    return isForum(channel) && channels[channel.last_message_id]?.name;
  };
  return (
    <>
      <span class={`cut ${styles.preview}`}>{line()}</span>
      <Show when={newest() !== null && (newest()?.id ?? channel.last_message_id)}>
        {(id) => <span class={styles.time}>{shortTime(createdMs(id()))}</span>}
      </Show>
    </>
  );
}
