// Remembers where the messages of an unfinished forward have arrived, so that the next attempt sends only the rest.
import type { Id } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { keep, read } from "../shell/kept.ts";
import { myId } from "../users/session.ts";

/** After this time, forwarding the same messages is a new wish. */
const MAX_AGE_MS = 3_600_000;

const storageName = () => `forwarded.${myId()}`;
const keyOf = (channelId: Id, messageId: Id) => `${channelId}.${messageId}`;

/** Return the times of the recent arrivals, by key. */
function load(): Map<string, number> {
  const entries = read<[string, number][]>(storageName(), []);
  return new Map(entries.filter(([, at]) => serverNow() - at < MAX_AGE_MS));
}

export const wasForwarded = (channelId: Id, messageId: Id): boolean => load().has(keyOf(channelId, messageId));

export function noteForwarded(channelId: Id, messageId: Id): void {
  keep(storageName(), [...load().set(keyOf(channelId, messageId), serverNow())]);
}

/** Forget a forward that is complete, so that the user can repeat it. */
export function forgetForwarded(channelIds: Id[], messageIds: Id[]): void {
  const arrivals = load();
  for (const channelId of channelIds) for (const messageId of messageIds) arrivals.delete(keyOf(channelId, messageId));
  keep(storageName(), arrivals.size ? [...arrivals] : null);
}
