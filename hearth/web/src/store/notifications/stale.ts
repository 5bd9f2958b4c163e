// Lets stores ask for the server's unread state of a channel, when events cannot keep it exact.
import type { Id } from "../../core/api/types.ts";

/** The people who see a change. All members see a deletion at once, so their requests must be spread out. */
export type Audience = "user" | "members";

let handler: (channelId: Id, audience: Audience) => void = () => {};

export function onStale(next: typeof handler): void {
  handler = next;
}

export function markStale(channelId: Id, audience: Audience = "members"): void {
  handler(channelId, audience);
}

const versions = new Map<Id, number>();

export const unreadVersion = (channelId: Id): number => versions.get(channelId) ?? 0;

/** Make a running recount start over, because its response may predate a change. */
export function invalidateRecount(channelId: Id): void {
  versions.set(channelId, unreadVersion(channelId) + 1);
}
