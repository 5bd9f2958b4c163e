// The things that a select offers: the bot's options, or the people, roles and channels of a place.
import type { JSX } from "solid-js";
import type { Select } from "../../../core/bots/components.ts";
import { fit } from "../../../core/text/fit.ts";
import { type Channel, ChannelType, type Id } from "../../../core/api/types.ts";
import { channelName, channels, channelTree, isSuggestible, isVoice } from "../../../store/guilds/channels.ts";
import { members, nameIn, roles, rolesOf } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import { users } from "../../../store/users/users.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { Face } from "../../users/Face.tsx";
import { Emoji } from "./Signs.tsx";
import { isThread } from "../../../core/threads/threads.ts";

export interface Offer {
  name: string;
  note?: string;
  sign: () => JSX.Element;
}

export const offersPeople = (select: Select): boolean => select.type === 5 || select.type === 7;

/** Return how a value is shown. */
export function offerOf(select: Select, place: Channel | undefined, value: string): Offer {
  const guildId = place?.guild_id;
  if (select.type === 3) {
    const option = select.options?.find((one) => one.value === value);
    return { name: option?.label ?? value, note: option?.description, sign: () => <Emoji of={option?.emoji} /> };
  }
  if (select.type === 8) {
    const channel = channels[value];
    const icon = channel?.type === ChannelType.CATEGORY ? "folder" : channel && isVoice(channel) ? "volume" : "hash";
    return { name: channel ? channelName(channel) : value, note: channels[channel?.parent_id ?? ""]?.name ?? undefined, sign: () => <Icon name={icon} /> };
  }
  const role = roles[guildId ?? ""]?.[value];
  if (role || select.type === 6) return { name: role?.name ?? value, sign: () => <Icon name="role" /> };
  const name = nameIn(guildId, value);
  const note = users[value]?.username;
  return { name, note: note === name ? undefined : note, sign: () => <Face id={value} guildId={guildId} size={20} /> };
}

/** Return the values that match a search, the best first. People are sorted by name, all else keeps its order. */
export function offered(select: Select, place: Channel | undefined, query: string): string[] {
  const ranked = (values: string[], byName = false) =>
    values
      .map((value) => {
        const { name, note } = offerOf(select, place, value);
        return { value, name, rank: Math.max(fit(name, query), fit(note ?? "", query) - 1) };
      })
      .filter((one) => one.rank > 0)
      .sort((a, b) => b.rank - a.rank || (byName ? a.name.localeCompare(b.name) : 0))
      .map((one) => one.value);
  if (select.type === 3) return ranked(select.options?.map((one) => one.value) ?? []);
  if (!place) return [];
  if (select.type === 8) return ranked(channelsOf(place, select.channel_types));
  const guildId = place.guild_id;
  const people = !offersPeople(select) ? [] : guildId ? Object.keys(members[guildId] ?? {}) : [...new Set([myId(), ...(place.recipient_ids ?? [])])];
  const ranks = select.type === 5 || !guildId ? [] : rolesOf(guildId).map((one) => one.id);
  // Roles come first: a long list of people would push them out of sight.
  return [...ranked(ranks), ...ranked(people, true)];
}

function channelsOf(place: Channel, types: number[] | undefined): Id[] {
  const all = place.guild_id ? channelTree(place.guild_id).flatMap((one) => [...(one.category ? [one.category] : []), ...one.channels]) : [place];
  const threads = Object.values(channels).filter((one) => one.guild_id === place.guild_id && isThread(one) && isSuggestible(one));
  return [...all, ...threads].filter((one) => !types || types.includes(one.type)).map((one) => one.id);
}
