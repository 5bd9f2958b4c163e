// IDs of channels that the server would not show. Every other unknown ID may be a thread that is not loaded yet.
import { createStore, reconcile } from "solid-js/store";
import type { Channel, Id } from "../../core/api/types.ts";
import { deleteKeys } from "../deleteKeys.ts";
import type { Reducers } from "../events.ts";
import { myId } from "../users/session.ts";
import { channels, channelsOf, may, removedThreads } from "./channels.ts";

/** An event announces a channel's return, but not that of a thread that the user hasn't joined. */
const [unknown, setUnknown] = createStore<Record<Id, "channel" | "thread">>({});
let version = 0;

export const isUnknown = (id: Id): boolean => unknown[id] !== undefined;

export const noteUnknown = (id: Id): void => setUnknown(id, "thread");

/** Return a number that changes whenever the user may have gained access to threads. */
export const accessVersion = (): number => version;

function retryThreads(): void {
  version += 1;
  removedThreads.clear();
  const threadIds = Object.keys(unknown).filter((id) => unknown[id] === "thread");
  deleteKeys(unknown, setUnknown, threadIds);
}

/** Moderators see private threads. Everyone else gains threads only with their channel, or by being added. */
function retryIfModerator(guildId: Id): void {
  if (channelsOf(guildId).some((channel) => may(channel, "MANAGE_THREADS"))) retryThreads();
}

export const reducers: Reducers = {
  READY: () => setUnknown(reconcile({})),
  CHANNEL_DELETE: (d: { id: Id }) => setUnknown(d.id, "channel"),
  THREAD_DELETE: (d: { id: Id }) => noteUnknown(d.id),
  GUILD_CREATE: retryThreads,
  CHANNEL_CREATE(d: Channel) {
    if (d.guild_id) retryThreads();
  },
  CHANNEL_UPDATE(d: Channel) {
    if (may(channels[d.id], "MANAGE_THREADS")) retryThreads();
  },
  GUILD_UPDATE: (d: { id: Id }) => retryIfModerator(d.id),
  GUILD_ROLE_UPDATE: (d: { guild_id: Id }) => retryIfModerator(d.guild_id),
  GUILD_MEMBER_UPDATE(d: { guild_id: Id; user: { id: Id } }) {
    if (d.user.id === myId()) retryIfModerator(d.guild_id);
  },
};
