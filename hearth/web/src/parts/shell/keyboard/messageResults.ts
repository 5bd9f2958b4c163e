// The rows of the search box that show messages.
import type { BestMessages } from "../../../actions/shell/switcher.ts";
import { marker } from "../../../core/messages/search.ts";
import { fold } from "../../../core/text/words.ts";
import { channelName, channels } from "../../../store/guilds/channels.ts";
import { plainText, previewSource } from "../../messages/markup/plainText.ts";
import { isReadable, openMessage } from "../../messages/search/places.ts";
import { whereIs } from "../../notifications/inbox/unreadChannels.ts";
import type { Command } from "./commands.ts";
import { byline } from "../../../store/messages/speakers.ts";

/** The characters before the first match, so that it's within a phone's line. */
const LEAD_LENGTH = 16;
const MAX_EXCERPT_LENGTH = 200;

/** Return one line of a message that starts shortly before its first match, in pieces. */
function excerptOf(text: string, query: string): [piece: string, isMatch: boolean][] {
  const mark = marker(query);
  const [first, second] = mark(text);
  const before = first && second && !first[1] ? Array.from(first[0]) : [];
  if (before.length <= LEAD_LENGTH) return mark(text.slice(0, MAX_EXCERPT_LENGTH));
  const lead = before.slice(-LEAD_LENGTH).join("").replace(/^\S* /, "");
  return mark(`…${lead}${text.slice(first?.[0].length)}`.slice(0, MAX_EXCERPT_LENGTH));
}

/** Messages that aren't `isCurrent` were found for an earlier query. They stay for as long as they match. */
export function listMessages({ messages, dms }: BestMessages, query: string, isCurrent: boolean): Command[] {
  return messages.flatMap((message) => {
    const { id, channel_id: channelId, guild_id: guildId } = message;
    const closed = channels[channelId] ? undefined : dms.find((dm) => dm.id === channelId);
    if (!closed && !(channels[channelId] && isReadable(channelId))) return [];
    const text = plainText(previewSource(message), guildId).replace(/\s+/g, " ");
    if (!isCurrent && !(query.trim() && fold(text).includes(fold(query.trim())))) return [];
    return {
      id: `message ${id}`,
      name: byline(guildId, message),
      aliases: [],
      note: closed ? channelName(closed) : whereIs(channelId),
      icon: "chat",
      excerpt: excerptOf(text, query),
      isVague: true,
      run: () => openMessage(message, closed),
    };
  });
}
