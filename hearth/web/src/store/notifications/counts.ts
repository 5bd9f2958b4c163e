// The numbers that stand for several rows. Each is the sum of the badges in the list that it leads to.
import { privateList } from "../guilds/channels.ts";
import { friendRequestCount } from "../users/relationships.ts";
import { mentionsIn, totalMentions } from "./reads.ts";

const unreadDms = () => privateList().reduce((total, channel) => total + mentionsIn(channel), 0);

/** Return the number on the DMs tab: unread messages and friend requests. */
export const dmCount = (): number => unreadDms() + friendRequestCount();

/** Return the number on the Inbox tab: unread mentions in communities. */
export const inboxCount = (): number => totalMentions() - unreadDms();

/** Return the number on the arrow that leads to the tabs. */
export const homeCount = (): number => totalMentions() + friendRequestCount();
