// Asks the gateway for members of a guild.
import type { Id } from "../../core/api/types.ts";
import { subscribedGuilds } from "../../store/guilds/lists.ts";
import { command } from "../users/session.ts";

/** Request parts of the member list of a large guild, by index. */
export function subscribe(guildId: Id, channelId: Id, ranges: [number, number][]): void {
  subscribedGuilds.add(guildId);
  command(14, { guild_id: guildId, typing: true, activities: true, threads: false, channels: { [channelId]: ranges } });
}

/** Stop the updates of a guild's member list. */
export function unsubscribe(guildId: Id): void {
  subscribedGuilds.delete(guildId);
  command(14, { guild_id: guildId, channels: {} });
}

/** Request members by the beginning of their name. They arrive as an event. */
export function findMembers(guildId: Id, query: string, limit = 10): void {
  command(8, { guild_id: guildId, query, limit, presences: true });
}
