// Messages as plain text with the names of people, roles and channels: for previews, labels and announcements.
import { withEmoji } from "../../../actions/messages/emojiNames.ts";
import { brief } from "../../../core/messages/brief.ts";
import { type Node, parse, plain } from "../../../core/messages/markup/markdown.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { styled } from "../../../core/time/time.ts";
import type { Id, Message } from "../../../core/api/types.ts";
import { ageGate } from "../../../i18n/ageGate.ts";
import { markup } from "../../../i18n/markup.ts";
import { messages as words } from "../../../i18n/messages.ts";
import { channelName, channels, mayIn } from "../../../store/guilds/channels.ts";
import { authorName, nameIn, roles } from "../../../store/guilds/guilds.ts";
import { isMessageGated } from "../../../store/moderation/ageGate.ts";
import { systemSentence } from "../systemSentence.ts";
import { e2ee } from "../../../i18n/e2ee.ts";
import { previewFlag } from "../../../store/e2ee/conversations.ts";

/** Return a text without its marks. Every place that shows plain text uses this function. */
export function plainText(text: string, guildId: Id | undefined): string {
  return plain(parse(withEmoji(text)), (node) => nameOf(node, guildId));
}

/** Return the text that previews of a message show. */
export function previewSource(message: Message): string {
  return isMessageGated(message) ? ageGate.hidden : summaryOf(message);
}

/** Return a preview's text, after a warning if the server could have made it up. A long line is cut at its end. */
export function flaggedSource(message: Message): string {
  const flag = previewFlag(message);
  const isNotice = flag && systemSentence(message, "", undefined) !== undefined;
  return flag && !isNotice ? `(${e2ee.flags[flag]}) ${previewSource(message)}` : previewSource(message);
}

/** Return a message's text in Markdown, the sentence of a system message, or words for what it has instead. */
export function summaryOf(message: Message): string {
  const channel = channels[message.channel_id];
  const sentence = message.type || message.moved || message.encryption ? systemSentence(message, authorName(channel?.guild_id, message.author), channel) : undefined;
  // Names and topics aren't Markdown.
  return sentence?.replace(/[\\*_~`|[]/g, "\\$&") ?? brief(message);
}

/** Return a message in one line: its first line that has text, or words for what it has instead. */
export function firstLine(message: Message, guildId: Id | undefined): string {
  const lines = plainText(flaggedSource(message), guildId).split("\n");
  return lines.find((line) => line.trim())?.trim() ?? "";
}

/** Return how a message shows a mention or a time. */
export function nameOf(node: Node, guildId: Id | undefined): string {
  if (node.type === "user") return `@${nameIn(guildId, node.id)}`;
  if (node.type === "role") return `@${roleName(node.id, guildId)}`;
  if (node.type === "channel") return `#${channels[node.id] ? channelName(channels[node.id]!) : words.markdown[mayIn(guildId, "ADMINISTRATOR") ? "channel" : "noAccess"]}`;
  if (node.type === "command") return `/${node.name}`;
  if (node.type === "everyone") return node.text;
  if (node.type === "page") return markup.pages[node.page];
  return node.type === "time" ? styled(node.seconds, node.style, serverNow()) : "";
}

/** Return a role's name, or words for one that has been deleted. */
export function roleName(id: Id, guildId: Id | undefined): string {
  // The role of everyone is called "@everyone".
  return (guildId && roles[guildId]?.[id]?.name.replace(/^@/, "")) || words.markdown.role;
}
