// The text of a message, or a few words if it has none.
import { messages } from "../../i18n/messages.ts";
import { textOf } from "../bots/components.ts";
import { type Message, MessageFlag } from "../api/types.ts";

/** Return a message's text in Markdown, or words for what it has instead. */
export function brief(message: Message): string {
  const forwarded = message.message_snapshots?.[0]?.message;
  if (forwarded) return brief({ ...message, ...forwarded, message_snapshots: undefined });
  const text = textOf(message);
  if (text) return text;
  if (message.poll) return messages.brief.poll({ question: message.poll.question.text });
  const sticker = message.sticker_items?.[0];
  if (sticker) return messages.brief.sticker({ name: sticker.name });
  if (message.flags & MessageFlag.LOADING) return messages.brief.thinking;
  if (message.flags & MessageFlag.VOICE) return messages.brief.voice;
  if (message.attachments.length) return messages.brief.files;
  return message.embeds.length ? message.embeds[0]?.title || message.embeds[0]?.description || messages.brief.embed : messages.brief.none;
}
