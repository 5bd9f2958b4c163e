// Texts and icons of system messages.
import { isolate } from "../../core/messages/markup/bidi.ts";
import type { Channel, Message } from "../../core/api/types.ts";
import { messages } from "../../i18n/messages.ts";
import type { IconName } from "../../ui/Icon.tsx";
import { plainText } from "./markup/plainText.ts";
import { systemSentence } from "./systemSentence.ts";

const SIGNS: Record<number, IconName> = {
  1: "plus",
  2: "logout",
  3: "phone",
  4: "pencil",
  5: "pencil",
  6: "pin",
  7: "people",
  12: "megaphone",
  18: "thread",
  21: "thread",
  24: "shield",
  27: "stage",
  28: "stage",
  29: "mic",
  31: "pencil",
  46: "poll",
  36: "shield",
  37: "shield",
  38: "shield",
  39: "shield",
};

/** Return the icon of a system message. */
export const systemSign = (message: Message): IconName => {
  if (message.encryption) return message.encryption === "started" ? "lock" : "lockOpen";
  return message.moved ? "move" : (SIGNS[message.type] ?? "dots");
};

/** Return the text of a system message. */
export function systemText(message: Message, authorName: string, channel: Channel | undefined): string {
  const sentence = systemSentence(message, authorName, channel);
  if (sentence !== undefined) return sentence;
  const name = isolate(authorName);
  return message.content ? `${name}: ${plainText(isolate(message.content), channel?.guild_id)}` : messages.system.unknown({ name });
}
