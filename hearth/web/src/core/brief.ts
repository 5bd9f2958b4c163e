// The text of a message, or a few words if it has none.
import { messages } from "../i18n/messages.ts";
import { textOf } from "./components.ts";
import { type Message, MessageFlag } from "./types.ts";

/** Return a message's text in Markdown, or words for what it has instead. */
export function brief(message: Message): string {
  const text = textOf(message);
  if (text) return text;
  const sticker = message.sticker_items?.[0];
  if (sticker) return messages.brief.sticker({ name: sticker.name });
  if (message.flags & MessageFlag.LOADING) return messages.brief.thinking;
  if (message.flags & MessageFlag.VOICE) return messages.brief.voice;
  if (message.attachments.length) return messages.brief.files;
  return message.embeds.length ? message.embeds[0]?.title || messages.brief.embed : messages.brief.none;
}
