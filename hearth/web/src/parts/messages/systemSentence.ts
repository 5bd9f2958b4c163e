// The sentence of each type of system message, for the timeline and for every preview and label.
import { isolate } from "../../core/messages/markup/bidi.ts";
import { isThread } from "../../core/threads/threads.ts";
import type { Channel, Message } from "../../core/api/types.ts";
import { messages } from "../../i18n/messages.ts";
import { threadLinks } from "../../i18n/threadLinks.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import { e2ee } from "../../i18n/e2ee.ts";

/** Return undefined for a type without a sentence, such as a message that somebody wrote. */
export function systemSentence(message: Message, authorName: string, channel: Channel | undefined): string | undefined {
  const guildId = channel?.guild_id;
  const words = isThread(channel) ? { ...messages.system, ...threadLinks.system } : messages.system;
  const name = isolate(authorName);
  const text = isolate(message.content);
  const other = message.mentions[0] ? isolate(nameIn(guildId, message.mentions[0].id)) : words.someone;
  if (message.moved) return words.moved({ name, count: message.moved.count });
  if (message.encryption) return (message.encryption === "started" ? e2ee.started : e2ee.requested)({ name });
  switch (message.type) {
    case 1:
      return words.added({ name, other });
    case 2:
      return message.mentions[0]?.id === message.author.id ? words.left({ name }) : words.removed({ name, other });
    case 3:
      return callText(message, name);
    case 4:
      return words.renamed({ name, text });
    case 5:
      return words.icon({ name });
    case 6:
      return words.pinned({ name });
    case 7:
      return words.joined({ name });
    case 8:
      return words.boosted({ name });
    case 18:
    case 21:
      return threadLinks.started({ name });
    case 12:
      return words.follows({ name, text });
    case 46:
      return words.pollEnded({
        name,
        text: message.embeds[0]?.fields?.find((one) => one.name === "poll_question_text")?.value ?? "",
      });
    case 27:
      return words.stageStart({ name, text });
    case 28:
      return words.stageEnd({ text });
    case 29:
      return words.speaks({ name });
    case 31:
      return words.stageTopic({ name, text });
    case 36:
      return words.paused({ name });
    case 37:
      return words.resumed({ name });
    case 38:
      return words.raid({ name });
    case 39:
      return words.falseAlarm({ name });
    default:
      return undefined;
  }
}

function callText(message: Message, name: string): string {
  const words = messages.system;
  const ended = message.call?.ended_timestamp;
  if (!ended) return words.call({ name });
  if (!message.call?.participants.includes(myId())) return words.missed({ name });
  if (message.call.participants.length === 1) return words.unansweredCall({ name });
  const minutes = Math.round((Date.parse(ended) - Date.parse(message.timestamp)) / 60_000);
  return minutes < 1 ? words.shortCall({ name }) : words.callLasted({ name, count: minutes });
}
