// The messages that the person has read, and the badges that follow.
import { createMemo, createRoot, mapArray } from "solid-js";
import { createStore, produce, reconcile } from "solid-js/store";
import type { UnreadStateObject } from "../../core/api/schema.ts";
import { compare, createdMs, newer, rawIdAt } from "../../core/api/snowflake.ts";
import { isAside, isForum, isThread } from "../../core/threads/threads.ts";
import { type Channel, type Id, type Message, type ReadState } from "../../core/api/types.ts";
import { channels, hasMessageAccess, headBeforeEvent, isPost, isPrivate, isWritten } from "../guilds/channels.ts";
import type { Reducers } from "../events.ts";
import { guilds, memberOf } from "../guilds/guilds.ts";
import { hasOwnKeyword, hasPreferences, isUserMessage } from "./alerts.ts";
import { mutedChannel, mutedGuild, suppressed } from "./notify.ts";
import { isBlocked } from "../users/relationships.ts";
import { own } from "../voice/voice.ts";
import { myId } from "../users/session.ts";
import { type Audience, invalidateRecount, markStale } from "./stale.ts";

interface Read {
  last: Id;
  mentions: number;
  /** Whether the person marked messages as unread. The channel then stays unread while it is on screen. */
  manual?: boolean;
  /** The newest message when the server last counted. Its event may still be on its way. */
  countedTo?: Id | null;
  /** The person's newest message, which marked the channel as read. */
  sent?: Id;
  /** The newest of the counted mentions. The server sends only a number for those from before the connection. */
  mentionIds?: Id[];
}

/** Maximum mentions per channel whose IDs are remembered. */
const MAX_MENTION_IDS = 100;

const [reads, setReads] = createStore<Record<Id, Read>>({});
export { reads };

/** Return the newest message that the person has read. Without a record, it is the newest at the time of joining. */
export function lastRead(channel: Channel): Id {
  const known = reads[channel.id]?.last;
  if (known && known !== "0") return known;
  const joined = channel.guild_id ? guilds[channel.guild_id]?.joined_at : undefined;
  return joined ? rawIdAt(Date.parse(joined)) : "0";
}

/** Return whether the person has read anything in a channel. */
export const hasReadMark = (channel: Channel): boolean => (reads[channel.id]?.last ?? "0") !== "0";

const hasBadge = (channel: Channel): boolean => !isAside(channel) && hasMessageAccess(channel);

export function mentionsIn(channel: Channel): number {
  const mentions = reads[channel.id]?.mentions;
  return mentions && hasBadge(channel) ? mentions : 0;
}

/** Return whether a channel has new messages or posts, muted or not. */
export const hasNews = (channel: Channel): boolean => hasBadge(channel) && isNewIn(channel, channel.last_message_id);

/** Return whether a message or post counts as unread. A post keeps its reader's place even without a badge. */
export function isNewIn(channel: Channel, id: Id | null | undefined): boolean {
  if (!(isWritten(channel) || isForum(channel)) || !id || !hasMessageAccess(channel)) return false;
  if (isAside(channel) && !isPost(channel)) return false;
  return compare(id, lastRead(channel)) > 0;
}

/** Return whether a channel is shown as unread. */
export function isUnread(channel: Channel): boolean {
  if (mentionsIn(channel) > 0) return true;
  // The chat of a voice room concerns only its callers.
  if (channel.temporary && own.channelId !== channel.id) return false;
  return hasNews(channel) && !mutedChannel(channel);
}

export interface Badge {
  unread: boolean;
  mentions: number;
}

/** Give each channel a memo, so that reading one checks no other. Its value is the mention count, or -1 if the channel is read. */
function trackUnread() {
  const track = (channel: Channel) => ({ channel, count: createMemo(() => (isUnread(channel) ? mentionsIn(channel) : -1)) });
  const all = createMemo(mapArray(() => Object.values(channels), track));
  return createMemo(() => {
    const byGuild: Record<Id, ReturnType<typeof track>[]> = {};
    for (const one of all()) (byGuild[one.channel.guild_id ?? ""] ??= []).push(one);
    return byGuild;
  });
}

/** Created on first use, so that a phone's first messages don't wait for it. */
let unreadByGuild: ReturnType<typeof trackUnread> | undefined;

const tracked = () => (unreadByGuild ??= createRoot(trackUnread, null))();

/** Return the channels that are shown as unread. A read mark that changes no badge doesn't update the caller. */
export function allUnread(): { channel: Channel; mentions: number }[] {
  const all = Object.values(tracked()).flat();
  return all.flatMap(({ channel, count }) => (count() < 0 ? [] : { channel, mentions: count() }));
}

/** Return the badge of a guild in the rail. */
export function guildBadge(guildId: Id): Badge {
  const counts = tracked()[guildId] ?? [];
  const unread = counts.map(({ count }) => count()).filter((count) => count >= 0);
  const mentions = unread.reduce((total, count) => total + count, 0);
  return { unread: mentions > 0 || (unread.length > 0 && !mutedGuild(guildId)), mentions };
}

/** Return the number of mentions in all channels. */
export const totalMentions = createRoot(() => createMemo(() => Object.keys(reads).reduce((total, id) => total + (channels[id] ? mentionsIn(channels[id]) : 0), 0)));

/** Note that a channel is read up to a message. */
export function noteRead(channelId: Id, messageId: Id, mentions = 0): void {
  setReads(channelId, { last: messageId, mentions, manual: false, mentionIds: [] });
}

/** Return whether the person marked messages of a channel as unread, and has not left it since. */
export function isKeptUnread(channelId: Id): boolean {
  return reads[channelId]?.manual ?? false;
}

/** Let a channel that was marked as unread be read again, because the person opens it anew. */
export function readAgain(channelId: Id): void {
  if (isKeptUnread(channelId)) setReads(channelId, "manual", false);
}

const reading = new Map<Id, () => boolean>();

/** Set how to find out whether a channel is being read at this moment; the timeline knows. */
export function readingIs(channelId: Id, check: (() => boolean) | null): void {
  if (check) reading.set(channelId, check);
  else reading.delete(channelId);
}

export function isBeingRead(channelId: Id): boolean {
  return reading.get(channelId)?.() ?? false;
}

/** Return whether a message mentions the person, and is highlighted. */
export function standsOut(message: Message): boolean {
  if (message.author.id === myId()) return false;
  if (message.mention_everyone || message.mentions.some((user) => user.id === myId()) || hasOwnKeyword(message)) return true;
  const held = memberOf(message.guild_id ?? channels[message.channel_id]?.guild_id, myId())?.roles ?? [];
  return message.mention_roles.some((id) => held.includes(id));
}

/** Return the settings that decide which of a channel's messages count as mentions, or null if it has no badge. */
export function countingRule(channel: Channel): string | null {
  if (!hasBadge(channel)) return null;
  if (mutedChannel(channel)) return "muted";
  const guildId = channel.guild_id;
  return [suppressed(guildId, "everyone"), suppressed(guildId, "roles") || memberOf(guildId, myId())?.roles].join();
}

/** The result of a poll has the author of the poll, who may be away. */
const isOwn = (message: Message): boolean => message.author.id === myId() && message.type !== 46;

/** Return whether an own message may have left its channel unread. Its event doesn't say, because all readers get it. */
function mayKeepUnread(message: Message): boolean {
  const channel = channels[message.channel_id];
  const startsPost = message.id === message.channel_id;
  if (!channel || startsPost) return false;
  return message.keeps_unread ?? isNewIn(channel, headBeforeEvent());
}

/** Return whether a message counts as a mention in badges. */
export function names(message: Message): boolean {
  const channel = channels[message.channel_id];
  if (isOwn(message) || isBlocked(message.author.id)) return false;
  // A mention adds the person to a thread, which may arrive after the message.
  if (message.mentions.some((user) => user.id === myId()) || hasOwnKeyword(message)) return true;
  if (!channel || (isThread(channel) && !channel.member)) return false;
  if (isPrivate(channel)) return isUserMessage(message) && message.encryption !== "started" && !mutedChannel(channel);
  if (mutedGuild(channel.guild_id) || mutedChannel(channel)) return false;
  if (message.mention_everyone && !suppressed(channel.guild_id, "everyone")) return true;
  if (suppressed(channel.guild_id, "roles")) return false;
  const held = memberOf(channel.guild_id, myId())?.roles ?? [];
  return message.mention_roles.some((id) => held.includes(id));
}

/** Return whether a message is one of those that its channel's badge counts. */
export function isUnreadMention(message: Message): boolean {
  const channel = channels[message.channel_id];
  return Boolean(channel && mentionsIn(channel) && isNewIn(channel, message.id) && names(message));
}

/** Replace a channel's read position and mention count with the server's. */
export function setReadState(state: UnreadStateObject): void {
  setReads(state.id, { last: state.last_read_id, mentions: state.mention_count, mentionIds: [], countedTo: state.last_message_id });
}

/** Take deleted messages out of a channel's badge. */
function dropMentions(channelId: Id, deletedIds: Id[]): void {
  invalidateRecount(channelId);
  const read = reads[channelId];
  // The server never marks a channel as read for a message that is deleted at once.
  if (read && read.sent === read.last && deletedIds.includes(read.last)) markStale(channelId, "user");
  uncountMentions(channelId, deletedIds, "members");
}

/** Take messages out of a channel's badge, and ask the server about those that this page hasn't counted itself. */
function uncountMentions(channelId: Id, ids: Id[], audience: Audience): void {
  const read = reads[channelId];
  if (!read?.mentions) return;
  const known = read.mentionIds ?? [];
  const unidentified = read.mentions - known.length;
  if (unidentified && ids.some((id) => compare(id, read.last) > 0 && !known.includes(id))) markStale(channelId, audience);
  const mentionIds = known.filter((id) => !ids.includes(id));
  setReads(channelId, { mentions: unidentified + mentionIds.length, mentionIds });
}

type Told = ReadState[] | { entries: ReadState[] };

export const reducers: Reducers = {
  READY(d: { read_state?: Told }) {
    const entries = Array.isArray(d.read_state) ? d.read_state : (d.read_state?.entries ?? []);
    const noted = (one: ReadState): Read => {
      const last = String(one.last_message_id ?? "0");
      // The server does not know about the mark. If the person read the channel elsewhere, the mark is gone.
      const manual = isKeptUnread(one.id) && reads[one.id]?.last === last;
      return { last, mentions: one.mention_count ?? 0, manual };
    };
    setReads(reconcile(Object.fromEntries(entries.map((one) => [one.id, noted(one)]))));
  },
  MESSAGE_ACK(d: { channel_id: Id; message_id: Id; manual?: boolean; mention_count?: number }) {
    if (d.manual) return setReads(d.channel_id, { last: d.message_id, mentions: d.mention_count ?? 0, manual: true, mentionIds: [] });
    const was = reads[d.channel_id];
    const last = newer(was?.last, d.message_id) as Id;
    const known = was?.mentionIds ?? [];
    const mentionIds = known.filter((id) => compare(id, last) > 0);
    const isPartial = compare(last, channels[d.channel_id]?.last_message_id ?? "0") < 0;
    const unidentified = isPartial ? (was?.mentions ?? 0) - known.length : 0;
    if (unidentified) markStale(d.channel_id, "user");
    setReads(d.channel_id, { last, mentions: unidentified + mentionIds.length, manual: false, mentionIds });
  },
  MESSAGE_CREATE(d: Message) {
    const was = reads[d.channel_id];
    // The event came before this response, and has marked the channel as read on this page alone.
    if (d.keeps_unread && was?.sent === d.id) markStale(d.channel_id, "user");
    // An own message arrives twice, possibly with others in between.
    if (was && compare(d.id, was.last) <= 0) return;
    if (isOwn(d)) {
      if (mayKeepUnread(d)) return markStale(d.channel_id, "user");
      noteRead(d.channel_id, d.id);
      return setReads(d.channel_id, "sent", d.id);
    }
    if (isBeingRead(d.channel_id) && !was?.manual) return;
    const mayBeCounted = compare(d.id, was?.countedTo ?? "0") <= 0;
    const counts = names(d);
    // The server has the last word on keywords, which this page loads only after READY.
    if (counts ? mayBeCounted || hasOwnKeyword(d) : !hasPreferences()) markStale(d.channel_id, "user");
    if (!counts || mayBeCounted) return;
    const mentionIds = [...(was?.mentionIds ?? []), d.id].slice(-MAX_MENTION_IDS);
    setReads(d.channel_id, { last: was?.last ?? "0", mentions: (was?.mentions ?? 0) + 1, mentionIds });
  },
  MESSAGE_UPDATE(d: Partial<Message> & { id: Id; channel_id: Id }) {
    const { last = "0", mentions = 0, mentionIds = [] } = reads[d.channel_id] ?? {};
    if (!d.author || compare(d.id, last) <= 0) return;
    invalidateRecount(d.channel_id);
    // An edit can remove a mention. Right after the post, it can also add a keyword.
    const mayHaveCounted = mentionIds.includes(d.id) || mentions > mentionIds.length;
    if ((mayHaveCounted && (d.edited_timestamp || d.flags)) || hasOwnKeyword(d as Message)) markStale(d.channel_id);
  },
  MESSAGE_DELETE: (d: { id: Id; channel_id: Id }) => dropMentions(d.channel_id, [d.id]),
  MESSAGE_DELETE_BULK: (d: { ids: Id[]; channel_id: Id }) => dropMentions(d.channel_id, d.ids),
  RECENT_MENTION_DELETE(d: { message_id: Id; channel_id: Id }) {
    const channel = channels[d.channel_id];
    // A DM counts all unread messages, unless it is muted.
    if (!channel || isPrivate(channel)) return markStale(d.channel_id, "user");
    invalidateRecount(channel.id);
    uncountMentions(channel.id, [d.message_id], "user");
  },
  RECENT_MENTION_RESTORE: (d: { channel_id: Id }) => markStale(d.channel_id, "user"),
  MESSAGES_RESTORE: (d: { channel_id: Id }) => markStale(d.channel_id),
  THREAD_UPDATE(d: Channel) {
    // READY has no read state of archived threads. When one comes back, its earlier messages count as read until the recount.
    const { thread_metadata: state, last_message_id: last } = d;
    if (state && last && !state.archived && !reads[d.id] && createdMs(last) < Date.parse(state.archive_timestamp)) noteRead(d.id, last);
  },
  CHANNEL_DELETE(d: { id: Id }) {
    setReads(produce((all) => void delete all[d.id]));
  },
};
