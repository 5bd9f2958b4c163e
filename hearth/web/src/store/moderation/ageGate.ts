// Age-restricted channels stay hidden until the user confirms their age, once per community and device.
import { type Id, type Message, MessageFlag } from "../../core/api/types.ts";
import { channels, isAgeRestricted } from "../guilds/channels.ts";
import { isUnknown } from "../guilds/unknown.ts";
import { isAgeConfirmed } from "./ageConfirmation.ts";

const AUTOMOD_ALERT = 24;

/** Return whether a channel's content must stay hidden. One that isn't loaded may be a thread of any gated channel. */
export function isAgeGated(channelId: Id, guildId?: Id): boolean {
  const channel = channels[channelId];
  const candidates = channel ? [channel] : Object.values(channels).filter((other) => !guildId || other.guild_id === guildId);
  return candidates.some((candidate) => isAgeRestricted(candidate) && !isAgeConfirmed(candidate.guild_id ?? ""));
}

/** Return the community whose age gate covers what a forward, a published copy or an AutoMod alert repeats. */
export function sourceGate(message: Message): Id | undefined {
  if (message.type === AUTOMOD_ALERT) {
    const guildId = channels[message.channel_id]?.guild_id;
    const isRestricted = message.embeds[0]?.fields?.some(
      ({ name, value }) => name === "age_restricted" || (name === "channel_id" && isAgeRestricted(channels[value])),
    );
    return isRestricted && guildId && !isAgeConfirmed(guildId) ? guildId : undefined;
  }
  if (!isCopy(message) || isAgeRestricted(channels[message.channel_id])) return undefined;
  const { channel_id: sourceId, guild_id: guildId } = message.message_reference ?? {};
  if (!sourceId || !guildId || (!channels[sourceId] && isUnknown(sourceId))) return undefined;
  return isAgeGated(sourceId, guildId) ? guildId : undefined;
}

export const isCopy = (message: Message): boolean => Boolean(message.message_snapshots ?? message.flags & MessageFlag.FOLLOWED);

/** Return whether a message's content must stay hidden, wherever it is displayed. */
export const isMessageGated = (message: Message): boolean => isAgeGated(message.channel_id) || sourceGate(message) !== undefined;
