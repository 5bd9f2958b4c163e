// The messages that the person has read, and the badges that follow.
import { createStore, produce, reconcile } from "solid-js/store";
import { compare, createdMs, idAt, newer } from "../../core/api/snowflake.ts";
import { isAside, isForum, isThread } from "../../core/threads/threads.ts";
import { type Channel, ChannelType, type Id, type Message, type ReadState } from "../../core/api/types.ts";
import { channels, hasMessageAccess, isPrivate, isWritten } from "../guilds/channels.ts";
import type { Reducers } from "../events.ts";
import { guilds, memberOf } from "../guilds/guilds.ts";
import { mutedChannel, mutedGuild, suppressed } from "./notify.ts";
import { isBlocked } from "../users/relationships.ts";
import { myId } from "../users/session.ts";

interface Read {
  last: Id;
  mentions: number;
  /** Whether the person marked messages as unread. The channel then stays unread while it is on screen. */
  manual?: boolean;
  /** The newest mention that came since the client connected. */
  named?: Id;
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
  return joined ? idAt(Date.parse(joined)) : "0";
}

export function mentionsIn(channel: Channel): number {
  return reads[channel.id]?.mentions ?? 0;
}

/** Return whether a channel has new messages or posts, muted or not. */
export function hasNews(channel: Channel): boolean {
  if (!(isWritten(channel) || isForum(channel)) || !channel.last_message_id || !hasMessageAccess(channel)) return false;
  if (isAside(channel) && !mentionsIn(channel)) return false;
  return compare(channel.last_message_id, lastRead(channel)) > 0;
}

/** Return whether a channel is shown as unread. */
export function isUnread(channel: Channel): boolean {
  if (mentionsIn(channel) > 0) return true;
  return hasNews(channel) && !mutedChannel(channel);
}

export interface Badge {
  unread: boolean;
  mentions: number;
}

/** Return the badge of a guild in the rail. */
export function guildBadge(guildId: Id): Badge {
  let unread = false;
  let mentions = 0;
  const muted = mutedGuild(guildId);
  for (const channel of Object.values(channels)) {
    if (channel.guild_id !== guildId || channel.type === ChannelType.CATEGORY) continue;
    mentions += mentionsIn(channel);
    if (!muted && !unread) unread = isUnread(channel);
  }
  return { unread: unread || mentions > 0, mentions };
}

/** Return the number of mentions in all channels. */
export function totalMentions(): number {
  let total = 0;
  for (const channel of Object.values(channels)) total += mentionsIn(channel);
  return total;
}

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
  if (message.mention_everyone || message.mentions.some((user) => user.id === myId())) return true;
  const held = memberOf(channels[message.channel_id]?.guild_id, myId())?.roles ?? [];
  return message.mention_roles.some((id) => held.includes(id));
}

/** Return whether a message counts as a mention in badges. */
export function names(message: Message): boolean {
  const channel = channels[message.channel_id];
  if (message.author.id === myId() || isBlocked(message.author.id)) return false;
  // A mention adds the person to a thread, which may arrive after the message.
  if (message.mentions.some((user) => user.id === myId())) return true;
  if (!channel || (isThread(channel) && !channel.member)) return false;
  if (isPrivate(channel)) return !mutedChannel(channel);
  if (mutedGuild(channel.guild_id) || mutedChannel(channel)) return false;
  if (message.mention_everyone && !suppressed(channel.guild_id, "everyone")) return true;
  if (suppressed(channel.guild_id, "roles")) return false;
  const held = memberOf(channel.guild_id, myId())?.roles ?? [];
  return message.mention_roles.some((id) => held.includes(id));
}

let recount: (channelId: Id) => void = () => {};

/** Set the function that asks the server for a channel's mention count when events cannot tell. */
export function onStaleMentions(handler: typeof recount): void {
  recount = handler;
}

export function setMentionCount(channelId: Id, mentions: number): void {
  setReads(channelId, { last: reads[channelId]?.last ?? "0", mentions, mentionIds: [] });
}

/** Take deleted messages out of a channel's badge. */
function dropMentions(channelId: Id, deletedIds: Id[]): void {
  const read = reads[channelId];
  if (!read?.mentions) return;
  const known = read.mentionIds ?? [];
  const unidentified = read.mentions - known.length;
  if (unidentified && deletedIds.some((id) => compare(id, read.last) > 0 && !known.includes(id))) recount(channelId);
  const mentionIds = known.filter((id) => !deletedIds.includes(id));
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
    const was = reads[d.channel_id];
    const last = d.manual ? d.message_id : (newer(was?.last, d.message_id) as Id);
    // An acknowledgement from before the newest mention keeps it: only the server can count mentions in between.
    const keeps = compare(d.message_id, was?.named ?? "0") < 0;
    const mentions = d.manual ? (d.mention_count ?? 0) : keeps ? (was?.mentions ?? 0) : 0;
    setReads(d.channel_id, { last, mentions, manual: d.manual ?? false, mentionIds: keeps && !d.manual ? was?.mentionIds : [] });
  },
  MESSAGE_CREATE(d: Message) {
    const was = reads[d.channel_id];
    // The result of a poll has the author of the poll, who may be away.
    if (d.author.id === myId() && d.type !== 46) noteRead(d.channel_id, d.id);
    else if (names(d) && !isBeingRead(d.channel_id)) {
      const channel = channels[d.channel_id];
      const last = was?.last ?? (channel ? lastRead(channel) : "0");
      const mentionIds = [...(was?.mentionIds ?? []), d.id].slice(-MAX_MENTION_IDS);
      setReads(d.channel_id, { last, mentions: (was?.mentions ?? 0) + 1, named: d.id, mentionIds });
    }
  },
  MESSAGE_DELETE: (d: { id: Id; channel_id: Id }) => dropMentions(d.channel_id, [d.id]),
  MESSAGE_DELETE_BULK: (d: { ids: Id[]; channel_id: Id }) => dropMentions(d.channel_id, d.ids),
  MESSAGES_RESTORE(d: { ids: Id[]; channel_id: Id }) {
    if (d.ids.some((id) => compare(id, reads[d.channel_id]?.last ?? "0") > 0)) recount(d.channel_id);
  },
  THREAD_UPDATE(d: Channel) {
    // READY has no read state of archived threads. When one comes back, its earlier messages count as read.
    const { thread_metadata: state, last_message_id: last } = d;
    if (state && last && !state.archived && !reads[d.id] && createdMs(last) < Date.parse(state.archive_timestamp)) noteRead(d.id, last);
  },
  CHANNEL_DELETE(d: { id: Id }) {
    setReads(produce((all) => void delete all[d.id]));
  },
};
