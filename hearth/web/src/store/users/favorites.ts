// The user's favorite channels and pinned DMs, and the order that they give to the sidebar.
import { createRoot, createMemo } from "solid-js";
import { createStore } from "solid-js/store";
import type { Channel, Id } from "../../core/api/types.ts";
import { type Branch, channelTree, privateList } from "../guilds/channels.ts";
import { settings } from "./settings.ts";

/** The server has the same limit. */
export const MAX_FAVORITES = 100;

/** Changes that the server hasn't confirmed. They lie over the settings, which another device may change meanwhile. */
export const [pendingFavorites, setPendingFavorites] = createStore<Record<Id, boolean | undefined>>({});

/** The IDs, oldest first. They include channels that the user can no longer see. */
export const favoriteIds = createRoot(() =>
  createMemo(() => {
    const ids = new Set([...settings.favorite_channels, ...Object.keys(pendingFavorites)]);
    return new Set([...ids].filter((id) => pendingFavorites[id] !== false));
  }),
);

export const isFavorite = (id: Id): boolean => favoriteIds().has(id);

/** Return the DMs and groups, the pinned ones first. Those keep their places when a message arrives. */
export function sidebarDms(): Channel[] {
  const all = privateList();
  const pinned = [...favoriteIds()].flatMap((id) => all.find((channel) => channel.id === id) ?? []);
  return [...pinned, ...all.filter((channel) => !isFavorite(channel.id))];
}

export interface SidebarBranch extends Branch {
  isFavorites?: boolean;
}

/** Return a community's channels. The favorites leave their categories for a first branch, which may be empty. */
export function sidebarTree(guildId: Id): SidebarBranch[] {
  const tree = channelTree(guildId);
  const favorites = tree.flatMap((branch) => branch.channels).filter((channel) => isFavorite(channel.id));
  const rest = tree.map((branch) => ({ ...branch, channels: branch.channels.filter((channel) => !isFavorite(channel.id)) }));
  return [{ category: null, channels: favorites, isFavorites: true }, ...rest];
}
