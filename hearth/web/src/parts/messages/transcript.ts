// Saves a thread as a text file.
import { readHistory } from "../../actions/messages/history.ts";
import type { Channel, Id, Message } from "../../core/api/types.ts";
import { textOf } from "../../core/bots/components.ts";
import { copies } from "../../i18n/copies.ts";
import { threads } from "../../i18n/threads.ts";
import { channelName } from "../../store/guilds/channels.ts";
import { authorName } from "../../store/guilds/guilds.ts";
import { isMessageGated } from "../../store/moderation/ageGate.ts";
import { say } from "../../ui/toast.tsx";
import { saveFile } from "../shell/saveFile.ts";
import { plainText, previewSource } from "./markup/plainText.ts";
import { byline } from "../../store/messages/speakers.ts";

const text = threads.transcript;

const THREAD_STARTER = 21;
const CODE_OR_TAG = /```[^]*?```|`[^`]+`|<(?:[@#][!&]?|t:|a?:\w+:)\d+(?::\w)?>/g;

/** Return a text with names instead of IDs. Its Markdown stays, so that code and links lose nothing. */
function withNames(source: string, message: Message, guildId: Id | undefined): string {
  return source.replace(CODE_OR_TAG, (found) => {
    if (found.startsWith("`")) return found;
    const user = message.mentions.find(({ id }) => found.endsWith(`${id}>`));
    return user ? `@${authorName(guildId, user)}` : plainText(found, guildId);
  });
}

function contentOf(message: Message, guildId: Id | undefined): string[] {
  const summary = plainText(previewSource(message), guildId);
  if (isMessageGated(message)) return [summary];
  const shown = { ...message, ...message.message_snapshots?.[0]?.message };
  const cards = shown.embeds.filter((embed) => embed.type === "rich");
  const texts = [
    textOf(shown),
    ...cards.flatMap((card) => [card.title, card.description, ...(card.fields ?? []).map((f) => `${f.name}: ${f.value}`)]),
    shown.poll?.question.text,
    ...(shown.poll?.answers ?? []).map((answer) => `- ${answer.poll_media.text ?? ""}`),
  ];
  const lines = [
    // Otherwise a forwarded insult would read as the words of the member who reported it.
    ...(message.message_snapshots?.length ? [`[${copies.forward.mark}]`] : []),
    ...texts.flatMap((source) => (source ? withNames(source, shown, guildId) : [])),
    ...shown.attachments.map((file) => text.file({ name: file.title ?? file.filename })),
  ];
  const isSystem = message.moved || ![0, 19, 20, 23].includes(message.type);
  return isSystem || !lines.length ? [summary] : lines;
}

/** Return a message under its time and author. The indent keeps its text from passing for another message. */
export function transcribe(original: Message, guildId: Id | undefined): string {
  const message = (original.type === THREAD_STARTER && original.referenced_message) || original;
  const time = new Date(message.timestamp).toISOString().slice(0, 19).replace("T", " ");
  const lines = contentOf(message, guildId).flatMap((part) => part.split(/\r\n|[\n\v\f\r\u0085\u2028\u2029]/));
  const author = `${byline(guildId, message)} (${message.author.username})`;
  return `[${time} UTC] ${author}\n${lines.map((line) => `    ${line}\n`).join("")}\n`;
}

export async function saveTranscript(thread: Channel): Promise<void> {
  const [name, guildId] = [channelName(thread), thread.guild_id];
  const parts = [`${name}\n\n`];
  for await (const page of readHistory(thread.id)) {
    if (parts.length === 2 && page.length) say(text.saving);
    parts.push(page.map((message) => transcribe(message, guildId)).join(""));
  }
  saveFile(new Blob(parts, { type: "text/plain;charset=utf-8" }), `${name}.txt`);
}
