// Why a DM is read-only. It never tells of the other person's blocks or settings, which this client doesn't know.
import { createStore } from "solid-js/store";
import { type Channel, ChannelType, type Id } from "../../core/api/types.ts";
import { isBlocked } from "./relationships.ts";
import { isDeleted, users } from "./users.ts";

/** The two share no community, or the user has turned off DMs from all that they share. */
export type CommunityLock = "stranger" | "privacy";

/** The result for each DM whose composer is shown. It takes a request. */
const [communityLocks, setCommunityLocks] = createStore<Record<Id, CommunityLock | undefined>>({});

export function setCommunityLock(channelId: Id, lock: CommunityLock | undefined): void {
  setCommunityLocks(channelId, lock);
}

export function dmLockOf(channel: Channel | undefined): "deleted" | "blocked" | CommunityLock | undefined {
  if (channel?.type !== ChannelType.DM) return undefined;
  const otherId = channel.recipient_ids?.[0] ?? "";
  if (isDeleted(users[otherId])) return "deleted";
  if (isBlocked(otherId)) return "blocked";
  return communityLocks[channel.id];
}
