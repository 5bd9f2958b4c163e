// Age-restricted channels stay hidden until the user confirms their age, once per community and device.
import { isThread } from "../../core/threads/threads.ts";
import type { Id } from "../../core/api/types.ts";
import { channels } from "../guilds/channels.ts";
import { remembered } from "../shell/kept.ts";

const [confirmedGuilds, setConfirmedGuilds] = remembered<Id[]>("ageConfirmed", []);

export const isAgeConfirmed = (guildId: Id): boolean => confirmedGuilds().includes(guildId);

export const confirmAge = (guildId: Id): void => setConfirmedGuilds([...confirmedGuilds(), guildId]);

/** Return whether a channel's messages must stay hidden. Threads inherit their parent's restriction. */
export function isAgeGated(channelId: Id): boolean {
  const channel = channels[channelId];
  if (!channel?.guild_id) return false;
  const restricted = isThread(channel) ? channels[channel.parent_id ?? ""]?.nsfw : channel.nsfw;
  return Boolean(restricted) && !isAgeConfirmed(channel.guild_id);
}
