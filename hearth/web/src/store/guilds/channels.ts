// Channels of guilds, DMs and groups by ID, and the person's permissions in them.
// Threads are here if the person has joined them, or once something has referred to them (actions/threads/meeting.ts).
import { batch } from "solid-js";
import { createStore, produce, reconcile, unwrap } from "solid-js/store";
import { CHANNEL_SETTINGS, type UnreadStateObject } from "../../core/api/schema.ts";
import { pickSettings } from "../../core/api/settings.ts";
import { GROUP, GROUP_OWNER, GUEST, keptUnderSanction, LOCKED_DM, P, type Permission, PRIVATE, resolve, type World } from "../../core/guilds/permissions.ts";
import { compare, createdMs, newer } from "../../core/api/snowflake.ts";
import { isArchived, isForum, isThread, type ThreadMember } from "../../core/threads/threads.ts";
import { type Channel, ChannelType, type Guild, type Id, type Message, MessageType, type User } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { serverText } from "../../i18n/index.ts";
import { shell } from "../../i18n/shell.ts";
import type { Reducers } from "../events.ts";
import { confirmedFocus } from "../messages/focus.ts";
import { markStale } from "../notifications/stale.ts";
import { guildList, guilds, memberOf, nameIn, roles } from "./guilds.ts";
import { sharedMemo } from "../shell/memos.ts";
import { place } from "../shell/place.ts";
import { myId } from "../users/session.ts";
import { isFuture } from "../time/clock.ts";
import { dmLockOf } from "../users/dmLocks.ts";
import { unmet } from "../moderation/verification.ts";
import { keptWhileViewing } from "../moderation/viewAs.ts";
import { ageGate } from "../../i18n/ageGate.ts";
import { isAgeConfirmed } from "../moderation/ageConfirmation.ts";
import { serverConfig } from "../shell/serverConfig.ts";

type Told = Channel & { recipients?: User[] };

const [channels, setChannels] = createStore<Record<Id, Channel>>({});
export { channels };

/** The server's order of recipients varies, and an unnamed group's title must not. */
const sortRecipients = (ids: Id[]): Id[] => [...new Set(ids)].sort(compare);

function shown(d: Told, guildId?: Id): Channel {
  const { recipients, ...rest } = d;
  const channel: Channel = guildId ? { ...rest, guild_id: guildId } : rest;
  if (recipients) channel.recipient_ids = sortRecipients(recipients.map((user) => user.id));
  // A community would make the composer look up the names in an encrypted draft.
  if (isPrivate(channel)) delete channel.guild_id;
  return channel;
}

const WRITTEN = new Set<number>([
  ChannelType.TEXT, ChannelType.DM, ChannelType.GROUP_DM, ChannelType.ANNOUNCEMENT,
  ChannelType.ANNOUNCEMENT_THREAD, ChannelType.PUBLIC_THREAD, ChannelType.PRIVATE_THREAD, ChannelType.VOICE, ChannelType.STAGE,
]);

/** Return whether a channel has messages. */
export function isWritten(channel: Channel | undefined): boolean {
  return channel !== undefined && WRITTEN.has(channel.type);
}

/** Return whether a channel is a post in a forum. */
export const isPost = (channel: Channel): boolean => isForum(channels[channel.parent_id ?? ""]);

export function isPrivate(channel: Channel): boolean {
  return channel.type === ChannelType.DM || channel.type === ChannelType.GROUP_DM;
}

const byGuild = sharedMemo(() => Map.groupBy(Object.values(channels), (channel) => channel.guild_id ?? undefined));

/** Return a community's channels and loaded threads, or without an ID, the DMs and groups. It reads no other channels. */
export function channelsOf(guildId: Id | undefined): readonly Channel[] {
  return byGuild().get(guildId) ?? [];
}

export interface Branch {
  category: Channel | null;
  channels: Channel[];
}

/**
 * Return a community's channels in the order of the list: first those without a category, voice below text.
 * Channels of a category that the person can't see form a branch without a heading, so they stay together.
 */
export function channelTree(guildId: Id): Branch[] {
  const all = channelsOf(guildId).filter((one) => !isThread(one) && keptWhileViewing(guildId, one) !== 0n);
  const order = (a: Channel, b: Channel) =>
    Number(isVoice(a)) - Number(isVoice(b)) || (a.position ?? 0) - (b.position ?? 0) || compare(a.id, b.id);
  const categories = all.filter((one) => one.type === ChannelType.CATEGORY).sort(order);
  const known = new Set(categories.map((one) => one.id));
  const children = Map.groupBy(all.filter((one) => one.type !== ChannelType.CATEGORY), (one) => one.parent_id ?? null);
  const within = (id: Id | null) => children.get(id)?.sort(order) ?? [];
  const hidden = [...new Set(all.flatMap((one) => (one.parent_id && !known.has(one.parent_id) ? one.parent_id : [])))].sort(compare);
  return [
    { category: null, channels: within(null) },
    ...hidden.map((id) => ({ category: null, channels: within(id) })),
    ...categories.map((category) => ({ category, channels: within(category.id) })),
  ];
}

export function isVoice(channel: Channel): boolean {
  return channel.type === ChannelType.VOICE || channel.type === ChannelType.STAGE;
}

/** Return DMs and groups, the one with the newest message first. */
export function privateList(): Channel[] {
  return channelsOf(undefined)
    .filter(isPrivate)
    .sort((a, b) => compare(newer(b.last_message_id, b.id) as Id, newer(a.last_message_id, a.id) as Id));
}

/** Return the name of a channel. DMs and unnamed groups are named after their members. */
export function channelName(channel: Channel): string {
  if (isThread(channel) && isAgeRestricted(channel) && !isAgeConfirmed(channel.guild_id ?? "")) return ageGate.thread;
  if (channel.name) return channel.name === "[Deleted]" ? serverText(channel.name) : channel.name;
  if (!isPrivate(channel)) return "";
  const others = (channel.recipient_ids ?? []).map((id) => nameIn(undefined, id));
  return others.join(", ") || shell.direct.onlyYou;
}

/** Return whether a channel is age-restricted. Threads inherit this from their parent. */
export const isAgeRestricted = (channel: Channel | undefined): boolean => Boolean((isThread(channel) ? channels[channel?.parent_id ?? ""] : channel)?.nsfw);

/** Return the name of a channel as it stands in a sentence: "#general", but no sign for threads, voice channels and conversations. */
export const signedName = (channel: Channel): string => `${isPrivate(channel) || isThread(channel) || isVoice(channel) ? "" : "#"}${channelName(channel)}`;

/** Return the guild in the form that the permission algorithm reads. */
export function worldOf(guildId: Id): World | null {
  const guild = guilds[guildId];
  if (!guild) return null;
  return { id: guildId, owner_id: guild.owner_id, roles: roles[guildId] ?? {}, channel: (id) => channels[id] };
}

/** Return a person's permissions in a channel, or in the whole guild if `channel` is undefined. Unknown people have none. */
export function permissionsIn(guildId: Id | undefined, channel: Channel | undefined, userId: Id, wallMs = serverNow()): bigint {
  if (channel && isPrivate(channel)) {
    if (channel.type === ChannelType.DM) return dmLockOf(channel) ? LOCKED_DM : PRIVATE;
    return channel.owner_id === userId ? GROUP_OWNER : GROUP;
  }
  const world = guildId ? worldOf(guildId) : null;
  if (!world) return 0n;
  if (world.owner_id === userId) return resolve(world, { user: { id: userId }, roles: [], communication_disabled_until: null }, null, 0);
  const member = memberOf(guildId, userId);
  if (!member) return 0n;
  // Subscribes the caller to the end of a timeout.
  isFuture(member.communication_disabled_until);
  const bits = resolve(world, member, channel ?? null, wallMs);
  if (member.user.guest) return channel ? bits & GUEST : 0n;
  // Like a timeout, the verification level leaves the access to messages. A hold has rules of its own.
  const unverified = userId === myId() && unmet[world.id] && !member.holds && wallMs !== Infinity;
  return unverified ? bits & keptUnderSanction(channel, userId) : bits;
}

/** Return whether a timeout, a hold or the verification level lets the person only read in a guild. */
export function isReadOnly(guildId: Id | undefined): boolean {
  const me = memberOf(guildId, myId());
  const sanctioned = me?.holds || unmet[guildId ?? ""] || isFuture(me?.communication_disabled_until);
  return Boolean(sanctioned) && !mayIn(guildId, "ADMINISTRATOR");
}

/** Return whether members without further roles can't see a channel. */
export function isRestricted(channel: Channel): boolean {
  const everyone = channel.guild_id ? roles[channel.guild_id]?.[channel.guild_id] : undefined;
  if (!everyone) return false;
  const rule = channel.permission_overwrites?.find((one) => one.id === channel.guild_id);
  const granted = (BigInt(everyone.permissions) & ~BigInt(rule?.deny ?? 0)) | BigInt(rule?.allow ?? 0);
  return ((granted | BigInt(everyone.permissions) & P.ADMINISTRATOR) & (P.VIEW_CHANNEL | P.ADMINISTRATOR)) === 0n;
}

/** Return a channel, or a thread's parent, if anyone can read it on the web. This mirrors the server's `public_channel`. */
export function publicChannel(channel: Channel | undefined): Channel | undefined {
  const root = isThread(channel) ? channels[channel?.parent_id ?? ""] : channel;
  const world = root?.archive && root.type !== ChannelType.TEXT && !root.nsfw && serverConfig().public_archive && worldOf(root.guild_id as Id);
  return world && resolve(world, { user: { id: "" }, roles: [], communication_disabled_until: null }, channel as Channel, 0) & P.READ_MESSAGE_HISTORY ? root : undefined;
}

/** Return the channel whose bridge sends a channel's or public thread's messages to Discord. */
export function bridgedChannel(channel: Channel | undefined): Channel | undefined {
  const root = isThread(channel) ? channels[channel?.parent_id ?? ""] : channel;
  return root?.bridged && channel?.type !== ChannelType.PRIVATE_THREAD ? root : undefined;
}

/** Return whether the person has a permission in a channel. */
export function may(channel: Channel | undefined, permission: Permission): boolean {
  if (permission === "SEND_MESSAGES" && channel?.thread_metadata?.locked && !may(channel, "MANAGE_THREADS")) return false;
  return channel !== undefined && (permissionsIn(channel.guild_id, channel, myId()) & keptWhileViewing(channel.guild_id, channel) & P[permission]) !== 0n;
}

/**
 * Return whether the person has access to the messages of a channel. In voice and stage channels this needs CONNECT.
 * A timeout takes CONNECT away, but not the access to messages.
 */
export function hasMessageAccess(channel: Channel | undefined): boolean {
  if (channel === undefined || !isVoice(channel)) return channel !== undefined;
  return (permissionsIn(channel.guild_id, channel, myId(), Infinity) & P.CONNECT) !== 0n;
}

/** Return whether a member can read a channel. Threads count as their parent, because a mention adds the member. */
export function canRead(channel: Channel, userId: Id): boolean {
  const source = (isThread(channel) && channels[channel.parent_id ?? ""]) || channel;
  return (permissionsIn(channel.guild_id, source, userId, Infinity) & (isVoice(source) ? P.CONNECT : P.VIEW_CHANNEL)) !== 0n;
}

/** Return whether lists may suggest a channel: "View as" doesn't hide it, and the age gate doesn't hide its name. */
export function isSuggestible(channel: Channel): boolean {
  return keptWhileViewing(channel.guild_id, channel) !== 0n && (!isThread(channel) || channelName(channel) === channel.name);
}

/** Return whether the person has a permission in the whole guild. */
export function mayIn(guildId: Id | undefined, permission: Permission): boolean {
  return (permissionsIn(guildId, undefined, myId()) & keptWhileViewing(guildId) & P[permission]) !== 0n;
}

/** Return the guild itself, then all others if the person can use `theirs` here. DMs have no guild of their own. */
function lenders(guildId: Id | undefined, theirs: boolean): Guild[] {
  const own = guildId ? guilds[guildId] : undefined;
  const others = !guildId || theirs ? guildList().filter((one) => one.id !== guildId) : [];
  return own ? [own, ...others] : others;
}

/** Return the guilds whose emoji the person can use in a guild or, without one, in DMs. */
export const emojiGuilds = (guildId: Id | undefined): Guild[] => lenders(guildId, mayIn(guildId, "USE_EXTERNAL_EMOJIS"));

/** Return a guild's emoji without those that are limited to other roles. */
export function allowedEmojis(guild: Guild): Guild["emojis"] {
  const held = [guild.id, ...(memberOf(guild.id, myId())?.roles ?? [])];
  return guild.emojis.filter((emoji) => !emoji.roles?.length || emoji.roles.some((id) => held.includes(id)));
}

/** Return the guilds with stickers that the person can send in a channel. */
export const stickerGuilds = (channel: Channel): Guild[] =>
  lenders(channel.guild_id, may(channel, "USE_EXTERNAL_STICKERS")).filter((one) => one.stickers.some((each) => each.available));

/** The messages before each channel's newest, without gaps. Most deletions then need no request. */
const previousIds = new Map<Id, (Id | null)[]>();
const MAX_PREVIOUS_IDS = 20;

/** Note the newest message of a channel. */
export function noteLast(channelId: Id, messageId: Id): void {
  const last = channels[channelId]?.last_message_id ?? null;
  if (!channels[channelId] || last === messageId) return;
  if (newer(last, messageId) === last) return void previousIds.delete(channelId);
  previousIds.set(channelId, [...(previousIds.get(channelId) ?? []), last].slice(-MAX_PREVIOUS_IDS));
  setChannels(channelId, "last_message_id", messageId);
}

/** Return the newer of a channel's stored newest message and the one that the server just named. */
function mergeLast({ id, last_message_id }: Channel): Id | null {
  const last = newer(last_message_id, channels[id]?.last_message_id);
  if (last !== channels[id]?.last_message_id) previousIds.delete(id);
  return last;
}

/** Replace a channel's newest message and message count with the server's. */
export function setChannelActivity({ id, last_message_id, message_count }: UnreadStateObject): void {
  previousIds.delete(id);
  setChannels(id, { last_message_id, message_count: message_count ?? undefined });
}

/** Replace a channel's newest message with the server's. */
export function setLastMessage(channelId: Id, messageId: Id | null): void {
  previousIds.delete(channelId);
  setChannels(channelId, "last_message_id", messageId);
}

/** Return whether all events of a channel arrive. They always do if its history cannot be fetched. */
export function isLive(channelId: Id, focus = confirmedFocus()): boolean {
  const channel = channels[channelId];
  return (focus[channel?.guild_id ?? ""]?.channels.includes(channelId) ?? true) || !may(channel, "READ_MESSAGE_HISTORY");
}

/** A forum's newest message is its newest active post. */
function checkForum(post: Pick<Channel, "id" | "parent_id">): void {
  const forum = channels[post.parent_id ?? ""];
  if (forum && isForum(forum) && newer(post.id, forum.last_message_id) === post.id) markStale(forum.id);
}

export function noteChannel(d: Told): void {
  previousIds.delete(d.id);
  setChannels(d.id, { archive: undefined, bridged: undefined, ...shown(d) });
}

/** How far the server's count of a thread's messages can be behind. */
const COUNT_LAG_MS = 3000;

/** Threads that were deleted or lost. A response that was already on its way must not bring them back. */
export const removedThreads = new Set<Id>();

/** The number of updates to threads so far, and that number at each thread's last update. */
let threadUpdates = 0;
const updatedAt = new Map<Id, number>();

/**
 * Call before a request for threads. The result notes the response, which can restore those that were removed earlier.
 * A thread that an event has updated meanwhile keeps that state, because the response may be older.
 */
export function expectThreads(): (list: Channel[]) => void {
  // No event announces that the deletion of an archived thread was undone.
  const removedEarlier = new Set(removedThreads);
  const since = threadUpdates;
  const newest = (one: Channel) => ((updatedAt.get(one.id) ?? 0) > since ? { ...one, ...(channels[one.id] && threadDefaults()), ...unwrap(channels[one.id]) } : one);
  return (list) => {
    for (const { id } of list) if (removedEarlier.has(id)) removedThreads.delete(id);
    noteThreads(list.map(newest));
  };
}

/** The store merges, and the server omits these fields while they are empty. */
const threadDefaults = () => ({ applied_tags: [], last_reply: undefined, replied: undefined, solved: undefined, answer_id: undefined });

/** Note threads. One without the field `member` keeps the membership that is known. */
export function noteThreads(list: Channel[]): void {
  batch(() => {
    for (const one of list) {
      if (!channels[one.parent_id ?? ""] || removedThreads.has(one.id)) continue;
      const member = one.member && { member: { user_id: myId() } };
      const isRecent = one.last_message_id && one.last_message_id !== one.id && createdMs(one.last_message_id) > serverNow() - COUNT_LAG_MS;
      const isUncertain = channels[one.id] ? channels[one.id]?.message_count !== one.message_count : isRecent;
      setChannels(one.id, { ...threadDefaults(), ...one, ...member, last_message_id: mergeLast(one) });
      if (isUncertain) markStale(one.id);
    }
  });
}

function noteJoined(id: Id, joined: boolean): void {
  if (channels[id]) setChannels(id, "member", joined ? { user_id: myId() } : undefined);
}

/** Remove a channel with its threads. */
function remove({ id, parent_id }: Pick<Channel, "id" | "parent_id">): void {
  checkForum({ id, parent_id });
  previousIds.delete(id);
  setChannels(
    produce((all) => {
      delete all[id];
      for (const one of Object.values(all)) if (one.parent_id === id && isThread(one)) delete all[one.id];
    }),
  );
}

/** The last deleted message. The person's own deletion arrives twice, and must be counted once. */
let uncounted: Id | undefined;

function uncount(channelId: Id, ids: Id[]): void {
  const channel = channels[channelId];
  const gone = ids.filter((id) => id !== channelId && id !== uncounted).length;
  uncounted = ids[0];
  if (!channel) return;
  if (isThread(channel)) setChannels(channelId, "message_count", (count = 0) => Math.max(0, count - gone));
  else if (!isLive(channelId)) return; // The server sends its new head.
  const previous = (previousIds.get(channelId) ?? []).filter((id) => !id || !ids.includes(id));
  previousIds.set(channelId, previous);
  if (!ids.includes(channel.last_message_id ?? "")) return;
  const last = previous.pop();
  // On the server, an emptied thread keeps its newest ID.
  if (last === undefined || channel.message_count === 0) markStale(channelId);
  if (last !== undefined) setChannels(channelId, "last_message_id", last);
}

interface Whole {
  id: Id;
  unavailable?: boolean;
  channels?: Told[];
  threads?: Told[];
}

const joined = (threads: Told[] = []) => threads.flatMap((one) => (one.member ? { ...one, member: { user_id: myId() } } : one.contact ? one : []));

const ofGuild = (d: Whole) => [...(d.channels ?? []), ...joined(d.threads)].map((one) => shown(one, d.id));

let previousHead: Id | null | undefined;

/** During MESSAGE_CREATE, return the channel's newest message before the event. */
export const headBeforeEvent = (): Id | null | undefined => previousHead;

export const reducers: Reducers = {
  READY(d: { guilds: Whole[]; private_channels: Told[] }) {
    previousIds.clear();
    removedThreads.clear();
    const all = [...d.guilds.flatMap(ofGuild), ...d.private_channels.map((one) => shown(one))];
    // The thread on screen stays until the server has said whether it is still there.
    const open = channels[place().thread ?? place().channel ?? ""];
    if (open && isThread(open) && all.some((one) => one.id === open.parent_id)) all.unshift({ ...open });
    setChannels(reconcile(Object.fromEntries(all.map((one) => [one.id, one]))));
  },
  GUILD_CREATE(d: Whole) {
    ofGuild(d).forEach(noteChannel);
  },
  GUILD_DELETE(d: { id: Id; unavailable?: boolean }) {
    if (d.unavailable) return;
    setChannels(
      produce((all) => {
        for (const channel of Object.values(all)) if (channel.guild_id === d.id) delete all[channel.id];
      }),
    );
  },
  CHANNEL_CREATE: noteChannel,
  THREAD_CREATE(d: Channel & { newly_created?: boolean }) {
    removedThreads.delete(d.id);
    noteThreads([d]);
    if (d.newly_created && isForum(channels[d.parent_id ?? ""])) noteLast(d.parent_id as Id, d.id);
    else if (channels[d.parent_id ?? ""]?.last_message_id !== d.id) checkForum(d);
  },
  CHANNEL_UPDATE(d: Told) {
    // The store merges, and these fields are absent while they have their default.
    setChannels(d.id, { archive: undefined, bridged: undefined, ...pickSettings(CHANNEL_SETTINGS, d), ...shown(d), last_message_id: mergeLast(d) });
  },
  THREAD_UPDATE(d: Channel) {
    threadUpdates += 1;
    updatedAt.set(d.id, threadUpdates);
    removedThreads.delete(d.id);
    if (!channels[d.id] || isArchived(channels[d.id]) !== isArchived(d)) checkForum(d);
    noteThreads([d]);
  },
  POST_SUMMARY_UPDATE({ id, last_reply, replied, solved, answer_id }: Channel) {
    if (channels[id]) setChannels(id, { last_reply, replied, solved, answer_id });
  },
  THREAD_LIST_SYNC(d: { threads: Channel[]; members: ThreadMember[] }) {
    for (const { id } of d.threads) removedThreads.delete(id);
    const members = new Map(d.members.map((one) => [one.id, one]));
    noteThreads(joined(d.threads.map((one) => ({ ...one, member: members.get(one.id) }))));
  },
  THREAD_MEMBER_UPDATE: (d: { id: Id }) => noteJoined(d.id, true),
  THREAD_MEMBERS_UPDATE(d: { id: Id; added_members?: ThreadMember[]; removed_member_ids?: Id[] }) {
    if (d.added_members?.some((one) => one.user_id === myId())) noteJoined(d.id, true);
    if (!d.removed_member_ids?.includes(myId())) return;
    noteJoined(d.id, false);
    if (channels[d.id]?.type === ChannelType.PRIVATE_THREAD && !may(channels[d.id], "MANAGE_THREADS")) remove(d);
  },
  CHANNEL_DELETE: remove,
  THREAD_DELETE(d: Channel) {
    removedThreads.add(d.id);
    remove(d);
  },
  CHANNEL_RECIPIENT_ADD(d: { channel_id: Id; user: User }) {
    if (channels[d.channel_id]) {
      setChannels(d.channel_id, "recipient_ids", (ids) => sortRecipients([...(ids ?? []), d.user.id]));
    }
  },
  CHANNEL_RECIPIENT_REMOVE(d: { channel_id: Id; user: User }) {
    if (channels[d.channel_id]) {
      setChannels(d.channel_id, "recipient_ids", (ids) => (ids ?? []).filter((id) => id !== d.user.id));
    }
  },
  CHANNEL_PINS_UPDATE(d: { channel_id: Id; last_pin_timestamp?: string | null }) {
    if (channels[d.channel_id]) setChannels(d.channel_id, "last_pin_timestamp", d.last_pin_timestamp ?? null);
  },
  MESSAGE_CREATE(d: Message) {
    const thread = channels[d.channel_id];
    // An own message arrives twice, and the first message of a thread does not count.
    if (thread && isThread(thread) && d.type !== MessageType.THREAD_STARTER && compare(d.id, thread.last_message_id ?? thread.id) > 0) {
      setChannels(thread.id, "message_count", (count = 0) => count + 1);
    }
    previousHead = channels[d.channel_id]?.last_message_id;
    noteLast(d.channel_id, d.id);
  },
  MESSAGE_DELETE: (d: { channel_id: Id; id: Id }) => uncount(d.channel_id, [d.id]),
  MESSAGE_DELETE_BULK: (d: { channel_id: Id; ids: Id[] }) => uncount(d.channel_id, d.ids),
};
