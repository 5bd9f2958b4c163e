// Where the navigation shortcuts lead, and how a destination opens.
import { compare } from "../../../core/api/snowflake.ts";
import type { Channel, Id } from "../../../core/api/types.ts";
import type { Place } from "../../../core/guilds/channels/route.ts";
import { isAside, isForum, isThread } from "../../../core/threads/threads.ts";
import { channels, isVoice, isWritten } from "../../../store/guilds/channels.ts";
import { isHiddenByMute, mutedGuild } from "../../../store/notifications/notify.ts";
import { isUnread, mentionsIn } from "../../../store/notifications/reads.ts";
import { panel, place, setChatting, setPanel } from "../../../store/shell/place.ts";
import { folded, places, recentChannels } from "../../../store/shell/prefs.ts";
import { isFavorite, sidebarDms, sidebarTree } from "../../../store/users/favorites.ts";
import { railOrder } from "../../../store/users/settings.ts";
import type { Entry } from "../../../ui/history/entries.ts";
import { narrow, tight, touch } from "../../../ui/media.ts";
import { findEarlier, navigate, returnTo } from "../../../ui/router.ts";
import { guildPath } from "../../guilds/Rail.tsx";
import { hideProfile } from "../../users/profile.ts";
import { inMainWindow, isMainPath } from "../pages.ts";
import { focusConversation, revealSelectedRows } from "./focus.ts";

const HOME = "@me";

export { inMainWindow };

export const lastPath = (): string => places()[""] ?? `/channels/${HOME}`;

/** Close the settings or the console, and show the main window as the user left it. */
export function returnToMainWindow(fallback = lastPath()): void {
  const fits = (entry: Entry) => isMainPath(entry.path);
  if (tight()) return returnTo(fits, fallback);
  // A desktop's Back button retraces every step, as in any website.
  const entry = findEarlier(fits);
  navigate(entry?.path ?? fallback, { view: entry?.view });
}

export const channelPath = (channel: Channel): string => `/channels/${channel.guild_id ?? HOME}/${channel.id}`;

/** Open a page, uncovered and ready for typing. `typed` is text that was typed ahead. */
export function openPath(to: string, typed = ""): void {
  hideProfile();
  if (tight() && panel() !== "none") setPanel("none");
  navigate(to);
  const channel = channels[place().channel ?? ""];
  if (channel && isVoice(channel) && !narrow()) setChatting(true);
  if (typed || !touch()) focusConversation(typed);
  revealSelectedRows();
}

const rail = () => [HOME, ...railOrder().flatMap((folder) => folder.guild_ids)];

/** Return the conversations of a community or of the DM list, in the sidebar's order. */
function sidebarOrder(guildId: Id): Channel[] {
  if (guildId === HOME) return sidebarDms();
  const threads = Object.values(channels)
    .filter((channel) => channel.guild_id === guildId && isThread(channel))
    .toSorted((a, b) => compare(b.id, a.id));
  return sidebarTree(guildId)
    .flatMap((branch) => branch.channels)
    .filter((channel) => isWritten(channel) || isForum(channel))
    .flatMap((channel) => [channel, ...threads.filter((thread) => thread.parent_id === channel.id)]);
}

function isListed(channel: Channel): boolean {
  if (mentionsIn(channel)) return true;
  if (isAside(channel)) return false;
  const row = (isThread(channel) && channels[channel.parent_id ?? ""]) || channel;
  if (isFavorite(row.id)) return true;
  return !isHiddenByMute(row) && (isUnread(channel) || !folded().includes(row.parent_id ?? ""));
}

const FILTERS = {
  listed: (channel: Channel) => !isVoice(channel) && isListed(channel),
  unread: (channel: Channel) => mentionsIn(channel) > 0 || (isUnread(channel) && !mutedGuild(channel.guild_id)),
  mentioned: (channel: Channel) => mentionsIn(channel) > 0,
};
export type ChannelFilter = keyof typeof FILTERS;

/** Return the other items in the order in which steps from `current` reach them, wrapping around. */
function following<T>(items: T[], current: T | undefined, step: 1 | -1): T[] {
  const ordered = step > 0 ? items : items.toReversed();
  const index = ordered.findIndex((item) => item === current);
  return [...ordered.slice(index + 1), ...ordered.slice(0, Math.max(index, 0))];
}

/** Return the path of the next or previous channel. Unread ones are also sought in the other communities. */
export function adjacentChannel(from: Place, step: 1 | -1, filter: ChannelFilter): string | undefined {
  const guildId = from.guild ?? HOME;
  for (const id of filter === "listed" ? [guildId] : [guildId, ...following(rail(), guildId, step)]) {
    const next = following(sidebarOrder(id), channels[from.channel ?? ""], step).find(FILTERS[filter]);
    if (next) return channelPath(next);
  }
  return undefined;
}

export function adjacentCommunity(from: Place, step: 1 | -1): string {
  const [next = HOME] = following(rail(), from.guild ?? HOME, step);
  return next === HOME ? `/channels/${HOME}` : guildPath(next);
}

/** Return the path of the last DM from a community, and of the last community channel from anywhere else. */
export function lastDmOrCommunity(from: Place): string {
  const wantsDm = (from.guild ?? HOME) !== HOME;
  const recent = recentChannels().flatMap((id) => channels[id] ?? []);
  const last = recent.find((channel) => !channel.guild_id === wantsDm);
  if (last) return channelPath(last);
  return wantsDm ? `/channels/${HOME}` : adjacentCommunity(from, 1);
}
