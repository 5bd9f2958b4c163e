// The menu items that mark channels and communities as read.
import { readAll, readGuild } from "../../actions/messages/messages.ts";
import { refreshHeads } from "../../actions/notifications/recount.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { shell } from "../../i18n/shell.ts";
import { channels } from "../../store/guilds/channels.ts";
import { hasNews, mentionsIn } from "../../store/notifications/reads.ts";
import type { MenuItem } from "../../ui/Menu.tsx";
import { attempt } from "../../ui/toast.tsx";

/** Muted channels have no mark, but can be marked as read. */
const waits = (channel: Channel) => mentionsIn(channel) > 0 || hasNews(channel);

const item = (run: () => Promise<unknown>): MenuItem => ({ text: shell.channels.read, icon: "check", run: () => void attempt(run) });

/** Return the menu item for these channels, or nothing if all are read. */
export function readChannels(list: readonly Channel[]): MenuItem[] {
  const unread = list.filter(waits);
  return unread.length ? [item(() => refreshHeads(unread).then(() => readAll(unread)))] : [];
}

/** Return the menu item for these communities, or nothing if all their channels are read. */
export function readGuilds(ids: readonly Id[]): MenuItem[] {
  const unread = ids.filter((id) => Object.values(channels).some((one) => one.guild_id === id && waits(one)));
  return unread.length ? [item(() => Promise.all(unread.map(readGuild)))] : [];
}
