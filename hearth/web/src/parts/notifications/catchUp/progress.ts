// Decides how far somebody has read a conversation, from the rows that were on screen.
import { compare, createdMs, newer } from "../../../core/api/snowflake.ts";
import type { Channel, Id } from "../../../core/api/types.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { isLive } from "../../../store/guilds/channels.ts";
import { stretches } from "../../../store/messages/messages.ts";
import { lastRead } from "../../../store/notifications/reads.ts";
import { session } from "../../../store/users/session.ts";

/** A message that arrives this shortly before a key press wasn't read. */
const REACTION_TIME_MS = 1500;

/** Return the rows whose last line is in view. */
export function visibleRows(timeline: Element): HTMLElement[] {
  const view = timeline.getBoundingClientRect();
  return [...timeline.querySelectorAll<HTMLElement>("[role=feed] > [data-key]")].filter((row) => {
    const { bottom } = row.getBoundingClientRect();
    return bottom > view.top && bottom <= view.bottom + 1;
  });
}

/** Return a function that takes the IDs on screen, and returns the newest message that may be marked as read. */
export function trackProgress(channel: Channel): (visible: Id[]) => Id | undefined {
  const newestAtStart = channel.last_message_id ?? "0";
  const hadTimeFor = (id: Id) => compare(id, newestAtStart) <= 0 || serverNow() - createdMs(id) > REACTION_TIME_MS;
  let seen: Id | undefined;
  return (visible) => {
    const stretch = stretches[channel.id];
    if (!stretch) return seen;
    const { ids, atStart, atEnd, gapAfter, stale } = stretch;
    const shown = visible.filter((id) => ids.includes(id) && hadTimeFor(id) && compare(id, gapAfter ?? id) <= 0);
    // Reading has to begin at the first unread message. A cached history may start later.
    const previous = ids[ids.indexOf(shown[0] ?? "") - 1] ?? (atStart ? "0" : shown[0]);
    if (seen || (previous && compare(previous, lastRead(channel)) <= 0)) seen = newer(seen, shown.at(-1)) ?? undefined;
    // The channel's newest ID may be that of a deleted message, which only a current history can tell.
    const isCurrent = atEnd && !stale && session.connection === "ready" && isLive(channel.id);
    const sawAll = compare(seen ?? "0", ids.at(-1) ?? "0") >= 0;
    return isCurrent && sawAll ? (channel.last_message_id ?? seen) : seen;
  };
}
