// The channels of the inbox, and where they are.
import { isForum, isThread } from "../../../core/threads/threads.ts";
import type { Channel, Id } from "../../../core/api/types.ts";
import { later } from "../../../i18n/later.ts";
import { channelName, channels, isPrivate, signedName } from "../../../store/guilds/channels.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { channelsWithNews } from "../../../store/notifications/unreadList.ts";

/** Return the unread conversations that Catch up can show. A forum has no timeline. */
export const unreadTimelines = (): Channel[] => channelsWithNews().filter((one) => !isForum(one));

/** Return "general", or "general › Plans" for a thread. */
function wayTo(channel: Channel): string {
  const parent = isThread(channel) ? channels[channel.parent_id ?? ""] : undefined;
  return parent ? `${channelName(parent)} › ${channelName(channel)}` : channelName(channel);
}

/** Return the name of a channel, a private conversation, or a thread with its channel. */
export const placeName = (channel: Channel): string => (isThread(channel) ? `#${wayTo(channel)}` : signedName(channel));

/** Return "#general · Den", or the name of a private conversation. */
export function whereIs(channelId: Id): string {
  const channel = channels[channelId];
  if (!channel) return "";
  if (isPrivate(channel)) return channelName(channel);
  return later.inbox.where({ channel: wayTo(channel), community: guilds[channel.guild_id ?? ""]?.name ?? "" });
}
