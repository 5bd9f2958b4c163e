// The numbers that stand for several rows. Each is the sum of the badges in the list that it leads to.
import { createMemo, createRoot } from "solid-js";
import { channelsOf, isPrivate } from "../guilds/channels.ts";
import { friendRequestCount } from "../users/relationships.ts";
import { mentionsIn, totalMentions } from "./reads.ts";

function countUnreadDms(): number {
  const dms = channelsOf(undefined).filter(isPrivate);
  return dms.reduce((total, channel) => total + mentionsIn(channel), 0);
}

/** It outlives the header, which would count hundreds of DMs again at each change of channel. */
const unreadDms = createRoot(() => createMemo(countUnreadDms));

/** Return the number on the Home tab: unread DMs and friend requests. */
export const dmCount = (): number => unreadDms() + friendRequestCount();

/** Return the number on the Inbox tab: unread mentions in communities. */
export const inboxCount = (): number => totalMentions() - unreadDms();

/** Return the number on the arrow that leads to the tabs. */
export const homeCount = (): number => totalMentions() + friendRequestCount();
