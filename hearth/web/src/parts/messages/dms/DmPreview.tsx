// The draft or newest message of a conversation in a phone's list, and the time of that message.
import { createSignal, type JSX, onCleanup, Show } from "solid-js";
import { loadPreview } from "../../../actions/messages/previews.ts";
import { createdMs } from "../../../core/api/snowflake.ts";
import { type Channel, ChannelType, type Message } from "../../../core/api/types.ts";
import { clockTime, dayOf, formatter, numericDate } from "../../../core/time/time.ts";
import { messages as words } from "../../../i18n/messages.ts";
import { tabs } from "../../../i18n/tabs.ts";
import { authorName } from "../../../store/guilds/guilds.ts";
import { messages } from "../../../store/messages/messages.ts";
import { draftOf } from "../../../store/messages/outbox.ts";
import { previews } from "../../../store/messages/previews.ts";
import { uploadsIn } from "../../../store/messages/uploads.ts";
import { voiceDrafts } from "../../../store/messages/voiceDrafts.ts";
import { whenWanted } from "../../../store/shell/settled.ts";
import { today } from "../../../store/time/clock.ts";
import { isBlocked } from "../../../store/users/relationships.ts";
import { myId } from "../../../store/users/session.ts";
import { firstLine, plainText } from "../markup/plainText.ts";
import { isWrittenByPerson } from "../messageMenu.ts";
import { systemText } from "../system.ts";
import styles from "./PrivateList.module.css";

const text = tabs.preview;
const DAY_MS = 86_400_000;

export function shortTime(ms: number): string {
  const days = Math.round((dayOf(today()) - dayOf(ms)) / DAY_MS);
  if (days < 1) return clockTime(ms);
  return days < 7 ? formatter({ weekday: "short" }).format(ms) : numericDate(ms);
}

function describeDraft({ id }: Channel): string | undefined {
  if (voiceDrafts[id]) return words.brief.voice;
  return plainText(draftOf(id), undefined).trim() || uploadsIn(id)[0]?.filename;
}

function describeMessage(message: Message, channel: Channel): JSX.Element {
  if (isBlocked(message.author.id)) return text.blocked;
  const name = authorName(undefined, message.author);
  if (!isWrittenByPerson(message)) return systemText(message, name, channel);
  const line = <bdi>{firstLine(message, undefined)}</bdi>;
  if (message.author.id === myId()) return text.own({ text: line });
  return channel.type === ChannelType.GROUP_DM ? text.named({ name: <bdi>{name}</bdi>, text: line }) : line;
}

export function DmPreview(props: { channel: Channel }): JSX.Element {
  const { channel } = props;
  const newest = () => messages[channel.last_message_id ?? ""] ?? previews[channel.id];
  const [isInView, setInView] = createSignal(false);
  const observer = new IntersectionObserver((entries) => setInView(Boolean(entries.at(-1)?.isIntersecting)));
  onCleanup(() => {
    observer.disconnect();
    setInView(false);
  });
  const isWanted = () => isInView() && Boolean(channel.last_message_id) && newest() === undefined;
  whenWanted(isWanted, () => loadPreview(channel.id, isWanted));
  const line = () => {
    const [draft, message] = [describeDraft(channel), newest()];
    if (draft) return text.named({ name: <b>{text.draft}</b>, text: <bdi>{draft}</bdi> });
    if (message) return describeMessage(message, channel);
    return message === null || !channel.last_message_id ? text.empty : "";
  };
  return (
    <>
      <span ref={(element) => observer.observe(element)} class={`cut ${styles.preview}`}>
        {line()}
      </span>
      <Show when={newest() !== null && (newest()?.id ?? channel.last_message_id)}>
        {(id) => <span class={styles.time}>{shortTime(createdMs(id()))}</span>}
      </Show>
    </>
  );
}
