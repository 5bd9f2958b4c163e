// The places and people that the search box offers, and their ranking.
import { untrack } from "solid-js";
import { unwrap } from "solid-js/store";
import { compare } from "../../../core/api/snowflake.ts";
import { type Channel, ChannelType, type Guild, type Id, RelationshipType } from "../../../core/api/types.ts";
import { fit } from "../../../core/text/fit.ts";
import { isArchived, isAside, isForum, isThread } from "../../../core/threads/threads.ts";
import { switcher as text } from "../../../i18n/switcher.ts";
import { channelName, channels, isSuggestible, isVoice, isWritten } from "../../../store/guilds/channels.ts";
import { guildList, guilds, members, nameIn } from "../../../store/guilds/guilds.ts";
import { isUnread, mentionsIn } from "../../../store/notifications/reads.ts";
import { sharedMemo } from "../../../store/shell/memos.ts";
import { recentChannels } from "../../../store/shell/prefs.ts";
import { isFavorite } from "../../../store/users/favorites.ts";
import { isBlocked, relationships } from "../../../store/users/relationships.ts";
import { myId } from "../../../store/users/session.ts";
import { isDeleted, userName, users } from "../../../store/users/users.ts";

export interface Destination {
  /** The ID of the user, community or channel. */
  id: Id;
  /** The prefix that limits a search to destinations like this one. */
  prefix: "@" | "#" | "!" | "*";
  name: string;
  /** Other names that find it. */
  aliases: string[];
  /** Tells it apart from others of the same name. */
  note: string;
  /** Communities have none, nor do users without an open DM. */
  channel?: Channel;
}

const MAX_RESULTS = 20;
const MAX_RECENT_RESULTS = 8;
const MAX_FAVORITE_RESULTS = 8;
/** The `fit` of a query that starts a word of the name. */
export const WORD_MATCH = 3;

/** Listing a store's entries is slow, so the list outlasts the box. */
const channelList = sharedMemo(() => Object.values(channels));

const collator = new Intl.Collator();
const joinNote = (...parts: (string | false | null | undefined)[]) => [...new Set(parts)].filter(Boolean).join(" · ");
const accountOf = (id: Id) => unwrap(users)[id];
const accountNames = (id: Id) => [accountOf(id)?.username ?? "", userName(accountOf(id))];

type Nicknames = Map<Id, string[]>;

/** Return each user's nicknames in all communities. Subscribing to every member would take longer than the search. */
function listNicknames(): Nicknames {
  const nicknames: Nicknames = new Map();
  for (const list of Object.values(unwrap(members))) {
    for (const [id, { nick }] of Object.entries(list)) if (nick) nicknames.set(id, [...(nicknames.get(id) ?? []), nick]);
  }
  return nicknames;
}

function ofUser(id: Id, known: Nicknames, channel?: Channel): Destination {
  const name = nameIn(undefined, id);
  const nicknames = new Set(known.get(id));
  nicknames.delete(name);
  const note = joinNote(`@${accountOf(id)?.username ?? name}`, ...nicknames);
  return { id, prefix: "@", name, aliases: [...accountNames(id), ...nicknames].filter((alias) => alias !== name), note, channel };
}

function ofChannel(channel: Channel, nicknames: Nicknames): Destination {
  const { id, type, recipient_ids: recipients = [] } = unwrap(channel);
  if (type === ChannelType.DM && recipients[0]) return ofUser(recipients[0], nicknames, channel);
  const name = channelName(channel);
  if (!channel.guild_id) {
    const note = joinNote(text.group, channel.name && recipients.map((userId) => nameIn(undefined, userId)).join(", "));
    return { id, prefix: "@", name, aliases: recipients.flatMap(accountNames), note, channel };
  }
  const parent = channels[channel.parent_id ?? ""]?.name;
  const note = joinNote(
    guilds[channel.guild_id]?.name,
    isThread(channel) ? `#${parent}` : parent,
    isVoice(channel) && text.voice,
  );
  return { id, prefix: isVoice(channel) ? "!" : "#", name, aliases: [], note, channel };
}

/** Return all conversations and communities. The caller updates when one comes or goes, without subscribing to each name. */
export function listPlaces(): Destination[] {
  const [allChannels, allGuilds] = [channelList(), guildList()];
  return untrack(() => describePlaces(allChannels, allGuilds));
}

/** Places that would look the same are numbered by age. */
function describePlaces(allChannels: Channel[], allGuilds: Guild[]): Destination[] {
  const isListed = (channel: Channel) => (isWritten(channel) || isForum(channel)) && isSuggestible(channel);
  const conversations = allChannels.filter((channel) => isListed(unwrap(channel)));
  const communities = allGuilds.map(({ id, name }): Destination => ({
    id,
    prefix: "*",
    name,
    aliases: [],
    note: text.community,
  }));
  const nicknames = listNicknames();
  const places = conversations.map((channel) => ofChannel(channel, nicknames));
  const all = [...places, ...communities].toSorted((a, b) => compare(a.id, b.id));
  const counts = new Map<string, number>();
  for (const destination of all) {
    const label = `${destination.name}\n${destination.note}`;
    const count = (counts.get(label) ?? 0) + 1;
    counts.set(label, count);
    if (count > 1) destination.note += ` (${count})`;
  }
  return all;
}

/** Return the friends and members with whom no DM is open. */
export function listPeople(): Destination[] {
  const conversations = channelList();
  const ids = new Set([
    ...Object.keys(relationships),
    ...Object.values(members).flatMap((list) => Object.keys(list)),
    ...conversations.flatMap((channel) => channel.recipient_ids ?? []),
  ]);
  for (const channel of conversations) if (channel.type === ChannelType.DM) ids.delete(channel.recipient_ids?.[0] ?? "");
  const nicknames = listNicknames();
  const isListed = (id: Id) => id !== myId() && users[id] && !isDeleted(users[id]) && !isBlocked(id);
  return untrack(() => [...ids].filter(isListed).map((id) => ofUser(id, nicknames)));
}

/** Split a query into its prefix, which may be empty, and the name. Input methods type full-width prefixes. */
export function parseQuery(query: string): { prefix: string; name: string } {
  const typed = query.trim();
  const prefix = typed.charAt(0).normalize("NFKC");
  return /^[@#!*]$/.test(prefix) ? { prefix, name: typed.slice(1).trim() } : { prefix: "", name: typed };
}

function score(destination: Destination, query: string): number {
  const { prefix, name } = parseQuery(query);
  const best = (wanted: string) => Math.max(...[destination.name, ...destination.aliases].map((alias) => fit(alias, wanted)));
  // A name can itself start with a prefix, as in "#1 fans".
  if (prefix && prefix !== destination.prefix) return name && best(query) > WORD_MATCH ? WORD_MATCH : 0;
  const direct = best(name);
  const words = name.split(/\s+/);
  if (direct >= WORD_MATCH || words.length < 2) return direct;
  // "general den" finds #general in the community Den.
  const rest = words.filter((word) => best(word) < WORD_MATCH);
  return rest.length < words.length && rest.every((word) => fit(destination.note, word) >= WORD_MATCH) ? WORD_MATCH : direct;
}

/** Return whether a destination matches so well that Enter needn't wait for the server's results. */
export const isClearMatch = (destination: Destination | undefined, query: string): boolean =>
  destination !== undefined && score(destination, query) >= WORD_MATCH;

/** Order equal matches: recent conversations, favorites, mentions, unread ones, the open community's, and the rest. */
function priority({ id, channel }: Destination, current: Channel | undefined): number {
  if (!channel) return guilds[id] || relationships[id]?.type === RelationshipType.FRIEND ? 0 : -1;
  if (channel.id === current?.id) return 0;
  const recency = recentChannels().indexOf(channel.id);
  if (recency >= 0) return 5 + 1 / (recency + 1);
  if (isFavorite(channel.id)) return 4.5;
  if (mentionsIn(channel)) return 4;
  if (isUnread(channel)) return 3;
  if (isAside(channel)) return isArchived(channel) ? -3 : -2;
  return channel.guild_id === current?.guild_id ? 2 : 1;
}

export const isFavoritePlace = ({ channel }: Destination): boolean => channel !== undefined && isFavorite(channel.id);

/** Return the best destinations for a query, or without one, favorites and recent ones. `current` is the conversation on screen. */
export function rankDestinations(all: Destination[], query: string, current: Channel | undefined): Destination[] {
  // A text channel comes before a voice channel of the same name, and a person before their groups.
  const penalty = ({ prefix, channel }: Destination) =>
    query.trim() && (prefix === "!" || channel?.type === ChannelType.GROUP_DM) ? 0.5 : 0;
  const ranked = all
    .flatMap((destination) => {
      const match = query ? score(destination, query) : 1;
      return match ? { destination, match: match - penalty(destination), priority: priority(destination, current) } : [];
    })
    .toSorted((a, b) => b.match - a.match || b.priority - a.priority || collator.compare(a.destination.name, b.destination.name))
    .map(({ destination }) => destination);
  if (query.trim()) return ranked.slice(0, MAX_RESULTS);
  const others = ranked.filter((destination) => !isFavoritePlace(destination));
  return [...ranked.filter(isFavoritePlace).slice(0, MAX_FAVORITE_RESULTS), ...others.slice(0, MAX_RECENT_RESULTS)];
}
