// Decides how far somebody has read a conversation, from the rows that were on screen.
import { unwrap } from "solid-js/store";
import { compare, createdMs, newer } from "../../../core/api/snowflake.ts";
import type { Channel, Id } from "../../../core/api/types.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { isLive, isPost } from "../../../store/guilds/channels.ts";
import { messages, stretches } from "../../../store/messages/messages.ts";
import { hasReadMark, isNewIn, lastRead } from "../../../store/notifications/reads.ts";
import { myId, session } from "../../../store/users/session.ts";

/** A message that arrives this shortly before a key press wasn't read. */
const REACTION_TIME_MS = 1500;

/** Return a channel's newest known message. A page of history can arrive before the channel's unread mark. */
export const newestIn = (channel: Channel): Id | null | undefined =>
  newer(channel.last_message_id, stretches[channel.id]?.ids.at(-1));

export const hasUnread = (channel: Channel): boolean => isNewIn(channel, newestIn(channel));

/** Return whether a channel is a post that opens at its first message: it was never read, or has nothing else. */
export const opensAtStart = (channel: Channel): boolean =>
  isPost(channel) && (!hasReadMark(channel) || (!channel.message_count && !hasUnread(channel)));

const isMine = (id: Id) => messages[id]?.author.id === myId();

/** Return the rows whose last line is in view. */
export function visibleRows(timeline: Element): HTMLElement[] {
  const view = timeline.getBoundingClientRect();
  return [...timeline.querySelectorAll<HTMLElement>("[role=feed] > [data-key]")].filter((row) => {
    const { bottom } = row.getBoundingClientRect();
    return bottom > view.top && bottom <= view.bottom + 1;
  });
}

/**
 * Return a function that takes the IDs on screen, and returns the newest message that may be marked as read.
 *
 * Progress stops at the first unread message that was never on screen. With `maySkip`, for a reader who confirms the
 * result, only the very first one has to be.
 */
export function trackProgress(channel: Channel, { maySkip = false } = {}): (visible: Id[]) => Id | undefined {
  const newestAtStart = channel.last_message_id ?? "0";
  // IDs stay ahead of a clock that was set back, and then don't tell when a message arrived.
  const hadTimeFor = (id: Id) => compare(id, newestAtStart) <= 0 || Math.abs(serverNow() - createdMs(id)) > REACTION_TIME_MS;
  const shown = new Set<Id>();
  let seen: Id | undefined;
  return (visible) => {
    const stretch = stretches[channel.id];
    if (!stretch) return seen;
    const { atStart, atEnd, gapAfter, stale } = stretch;
    const ids = unwrap(stretch.ids);
    for (const id of visible) if (ids.includes(id) && (isMine(id) || hadTimeFor(id))) shown.add(id);
    const mark = lastRead(channel);
    // A cached history may start after the first unread message.
    let previous = atStart ? "0" : (ids[0] ?? "0");
    for (const id of ids) {
      if (compare(id, gapAfter ?? id) > 0) break;
      const isNext = compare(previous, mark) <= 0 || compare(previous, seen ?? "0") <= 0;
      if (!isNext && !(maySkip && seen)) break;
      // A channel opens below the reader's own messages.
      const isOwn = !maySkip && compare(id, mark) > 0 && isMine(id);
      if (shown.has(id) || isOwn) seen = newer(seen, id) ?? undefined;
      previous = id;
    }
    // The channel's newest ID may be that of a deleted message, which only a current history can tell.
    const isCurrent = atEnd && !stale && session.connection === "ready" && isLive(channel.id);
    const sawAll = compare(seen ?? "0", ids.at(-1) ?? "0") >= 0;
    return isCurrent && sawAll ? (newestIn(channel) ?? seen) : seen;
  };
}
