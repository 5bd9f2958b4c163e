// The commands that mark conversations as read without reading them. Each offers Undo.
import { read } from "../../actions/messages/messages.ts";
import { type Location, markHiddenRead, markRead } from "../../actions/notifications/markRead.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { shell } from "../../i18n/shell.ts";
import { undoOffer as text } from "../../i18n/undoOffer.ts";
import { channels, signedName } from "../../store/guilds/channels.ts";
import { hasNews, mentionsIn } from "../../store/notifications/reads.ts";
import { channelsWithNews } from "../../store/notifications/unreadList.ts";
import type { MenuItem } from "../../ui/Menu.tsx";
import { attempt, say } from "../../ui/toast.tsx";
import { sayWithUndo } from "../../ui/undoOffer.tsx";

/** Muted channels have no mark, but can be marked as read. */
const waits = (channel: Channel) => mentionsIn(channel) > 0 || hasNews(channel);

/** The conversations that a command covers. */
type Scope = (location: Location) => boolean;

const inGuilds = (ids: readonly Id[]): Scope => (one) => ids.includes(one.guild_id ?? "");
const channelsIn = (scope: Scope) => Object.values(channels).filter(scope);

function describe(list: readonly Channel[]): string {
  const [first] = list;
  return first && list.length === 1 ? text.read({ name: signedName(first) }) : text.readMany({ count: list.length });
}

export function markAsRead(list: readonly Channel[]): void {
  const unread = list.filter(waits);
  if (!unread.length) return;
  const { saved, undo } = markRead(unread);
  const withdraw = sayWithUndo(describe(unread), undo);
  void attempt(() => saved).then((isSaved) => isSaved || withdraw());
}

/** Mark everything in a scope as read, including what no list shows. The notice counts what the Unread list had. */
async function markScopeAsRead(scope: Scope): Promise<void> {
  const unread = channelsIn(scope).filter(waits);
  const listed = channelsWithNews().filter(scope);
  const known = markRead(unread);
  const hidden = markHiddenRead(scope);
  const undo = () => Promise.all([known.undo(), hidden.undo()]);
  if (unread.length) {
    const withdraw = sayWithUndo(describe(listed.length ? listed : unread), undo);
    void attempt(() => known.saved).then((isSaved) => isSaved || withdraw());
  }
  // Offline, this waits for the connection, which must not keep the button busy.
  await Promise.allSettled([hidden.saved]);
  await attempt(async () => {
    const count = await hidden.saved;
    if (unread.length) return;
    if (count) sayWithUndo(text.readMany({ count }), undo);
    else say(text.nothingUnread);
  });
}

export const markAllAsRead = (): void => void markScopeAsRead(() => true);

export function markChannelAsRead(id: Id): void {
  const channel = channels[id];
  if (channel && waits(channel)) markAsRead([channel]);
  // A thread that the user hasn't joined has a read position, but nothing to clear.
  else read(id);
}

export const markGuildAsRead = (id: Id): void => void markScopeAsRead(inGuilds([id]));

function menuItem(list: readonly Channel[], run: () => void): MenuItem[] {
  return list.some(waits) ? [{ text: shell.channels.read, icon: "check", run }] : [];
}

const readScope = (scope: Scope): MenuItem[] => menuItem(channelsIn(scope), () => void markScopeAsRead(scope));

/** Return the menu item for these channels, or nothing if all are read. */
export const readChannels = (list: readonly Channel[]): MenuItem[] => menuItem(list, () => markAsRead(list));

/** Return the menu item for these communities, or nothing if all their channels are read. */
export const readGuilds = (ids: readonly Id[]): MenuItem[] => readScope(inGuilds(ids));

/** Return the menu item for a category's channels and their threads, or nothing if all are read. */
export const readCategory = (id: Id): MenuItem[] =>
  readScope(({ parent_id }) => parent_id === id || channels[parent_id ?? ""]?.parent_id === id);
