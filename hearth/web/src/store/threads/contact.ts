// Members' requests to the moderators. Each is a private thread, which is open until it is archived.
import { type Channel, ChannelType, type Guild, type Id } from "../../core/api/types.ts";
import { isArchived } from "../../core/threads/threads.ts";
import { channels, channelsOf, may } from "../guilds/channels.ts";
import { roles } from "../guilds/guilds.ts";
import { users } from "../users/users.ts";

/** Return the channel in which the user can contact a community's moderators, if there is one. */
export function contactChannel(guild: Guild): Channel | undefined {
  const channel = channels[guild.contact_channel_id ?? ""];
  const isSetUp = channel?.type === ChannelType.TEXT && roles[guild.id]?.[guild.contact_role_id ?? ""];
  return isSetUp && may(channel, "READ_MESSAGE_HISTORY") ? channel : undefined;
}

/** Return the open requests that the user moderates, the oldest first. */
export function openRequests(guildId: Id): Channel[] {
  return channelsOf(guildId)
    .filter((thread) => thread.contact && !isArchived(thread) && may(thread, "MANAGE_THREADS"))
    .sort((a, b) => Number(BigInt(a.id) - BigInt(b.id)));
}

/** Return whether a request lacks a last word from another person, like the server's `awaits_moderators`. */
export function awaitsModerators(thread: Channel): boolean {
  const authorId = thread.last_reply?.author_id;
  return !authorId || authorId === thread.owner_id || Boolean(users[authorId]?.bot);
}
