// The names that can be mentioned in a channel or community, including members that are not loaded yet.
import { batch } from "solid-js";
import { request } from "../../../api/client.ts";
import { type Doc, plainDoc, toWire } from "../../../core/messages/editor/document.ts";
import {
  createDirectory,
  type Directory,
  type DirectoryEntry,
  memberQueries,
  resolveTyped,
} from "../../../core/messages/editor/mentions.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import { type Channel, ChannelType, type Id, type Member, type Role } from "../../../core/api/types.ts";
import { channelName, channels, channelsOf, may } from "../../../store/guilds/channels.ts";
import { guilds, members, nameIn, noteMember, rolesOf } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import { userName, users } from "../../../store/users/users.ts";
import { nameAllEmoji } from "../emojiNames.ts";

/** Where a text will appear. A topic has no channel, because it notifies nobody. A bio has neither field. */
export interface Scope {
  guildId?: Id;
  channel?: Channel;
}

/** Maximum member searches for one text. The server allows ten in ten seconds. */
const MAX_SEARCHES = 10;
const SEARCH_CACHE_MS = 30_000;

const searches = new Map<string, Promise<Member[]>>();

export function mentionableUsers({ guildId, channel }: Scope): Id[] {
  if (guildId) return Object.keys(members[guildId] ?? {});
  return channel ? [...new Set([...(channel.recipient_ids ?? []), myId()])] : [];
}

export function mentionableRoles({ guildId, channel }: Scope): Role[] {
  if (!guildId) return [];
  const mayMentionAll = !channel || may(channel, "MENTION_EVERYONE");
  return rolesOf(guildId).filter((role) => role.id !== guildId && (role.mentionable || mayMentionAll));
}

export function mentionableChannels({ guildId }: Scope): Channel[] {
  if (!guildId) return [];
  return channelsOf(guildId).filter(({ type }) => type !== ChannelType.CATEGORY);
}

export function directoryOf(scope: Scope): Directory {
  const usernames: DirectoryEntry[] = [];
  const names = mentionableRoles(scope).map((role): DirectoryEntry => [`@${role.name}`, `<@&${role.id}>`]);
  for (const id of mentionableUsers(scope)) {
    const user = users[id];
    if (!user) continue;
    usernames.push([`@${user.username}`, `<@${id}>`]);
    names.push([`@${nameIn(scope.guildId, id)}`, `<@${id}>`], [`@${userName(user)}`, `<@${id}>`]);
  }
  const linkable = mentionableChannels(scope);
  const textNames = new Set(linkable.filter(({ type }) => type === ChannelType.TEXT).map(channelName));
  for (const channel of linkable) {
    // "#general" means the text channel, even next to a voice channel called "General".
    const isShadowed = channel.type !== ChannelType.TEXT && textNames.has(channelName(channel).toLowerCase());
    if (!isShadowed) names.push([`#${channelName(channel)}`, `<#${channel.id}>`]);
  }
  return createDirectory(usernames, names);
}

export async function searchMembers(guildId: Id, query: string): Promise<Member[]> {
  const key = `${myId()} ${guildId} ${query}`;
  let search = searches.get(key);
  if (!search) {
    search = request<Member[]>("GET", `/guilds/${guildId}/members/search`, { query: { query, limit: 100 } });
    searches.set(key, search);
    setTimeout(() => searches.delete(key), SEARCH_CACHE_MS);
  }
  try {
    return await search;
  } catch (error) {
    searches.delete(key);
    if (error instanceof Refusal && !error.passing) return [];
    throw error;
  }
}

/** Load the members whose names a document may contain. Throws if the server can't be reached. */
export async function loadTypedMembers(doc: Doc, guildId: Id | undefined): Promise<void> {
  if (!guildId || !guilds[guildId]?.large) return;
  const queries = memberQueries(doc).slice(0, MAX_SEARCHES);
  const results = await Promise.all(queries.map((query) => searchMembers(guildId, query)));
  batch(() => {
    for (const member of results.flat()) if (!members[guildId]?.[member.user.id]) noteMember(guildId, member);
  });
}

/** Resolve the names in a new message that the editor could not resolve before the user sent it. */
export async function resolveNames(content: string, channelId: Id): Promise<string> {
  const channel = channels[channelId];
  const guildId = channel?.guild_id;
  const doc = plainDoc(await nameAllEmoji(content, guildId));
  if (!/[@#]/.test(doc.text)) return doc.text;
  await loadTypedMembers(doc, guildId);
  return toWire(resolveTyped(doc, directoryOf({ guildId, channel })));
}
