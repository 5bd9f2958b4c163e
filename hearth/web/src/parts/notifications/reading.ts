// The commands that mark conversations as read without reading them. Each offers Undo.
import { read } from "../../actions/messages/messages.ts";
import { markRead } from "../../actions/notifications/markRead.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { shell } from "../../i18n/shell.ts";
import { undoOffer as text } from "../../i18n/undoOffer.ts";
import { channels, signedName } from "../../store/guilds/channels.ts";
import { hasNews, mentionsIn } from "../../store/notifications/reads.ts";
import type { MenuItem } from "../../ui/Menu.tsx";
import { attempt } from "../../ui/toast.tsx";
import { sayWithUndo } from "../../ui/undoOffer.tsx";

/** Muted channels have no mark, but can be marked as read. */
const waits = (channel: Channel) => mentionsIn(channel) > 0 || hasNews(channel);

const channelsIn = (guildIds: readonly Id[]) => Object.values(channels).filter((one) => guildIds.includes(one.guild_id ?? ""));

export function markAsRead(list: readonly Channel[]): void {
  const unread = list.filter(waits);
  const [first] = unread;
  if (!first) return;
  const { saved, undo } = markRead(unread);
  const withdraw = sayWithUndo(unread.length > 1 ? text.readMany({ count: unread.length }) : text.read({ name: signedName(first) }), undo);
  void attempt(() => saved).then((isSaved) => isSaved || withdraw());
}

export function markChannelAsRead(id: Id): void {
  const channel = channels[id];
  if (channel && waits(channel)) markAsRead([channel]);
  // A thread that the user hasn't joined has a read position, but nothing to clear.
  else read(id);
}

export const markGuildAsRead = (id: Id): void => markAsRead(channelsIn([id]));

/** Return the menu item for these channels, or nothing if all are read. */
export function readChannels(list: readonly Channel[]): MenuItem[] {
  return list.some(waits) ? [{ text: shell.channels.read, icon: "check", run: () => markAsRead(list) }] : [];
}

/** Return the menu item for these communities, or nothing if all their channels are read. */
export const readGuilds = (ids: readonly Id[]): MenuItem[] => readChannels(channelsIn(ids));
