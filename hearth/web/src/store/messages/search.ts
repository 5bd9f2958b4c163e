// The last search and its results. They stay while the person visits a result.
import { createStore, reconcile } from "solid-js/store";
import type { Filter, Sort } from "../../core/messages/search.ts";
import type { Channel, Id, Message } from "../../core/api/types.ts";
import type { Reducers } from "../events.ts";
import { isEncrypted } from "../e2ee/keys.ts";
import { channels } from "../guilds/channels.ts";
import { guilds } from "../guilds/guilds.ts";

export interface Search {
  /** The guild or private channel that is searched, unless the search is `everywhere`. */
  scope: Id | null;
  everywhere?: boolean;
  text: string;
  filters: Filter[];
  sort: Sort;
  page: number;
  /** "indexing": the server has no index yet. */
  phase: "idle" | "looking" | "there" | "indexing" | "failed";
  messages: Message[];
  total: number;
  /** Number of messages that are indexed so far. */
  indexed: number;
  fault: string;
  /** The start of each page after the first, up to the next one. */
  cursors?: string[];
  /** The threads and posts whose titles match. */
  titles?: Id[];
  hasMoreTitles?: boolean;
  titlesExpanded?: boolean;
  /** The DMs of the messages, including closed ones. */
  dms?: Channel[];
  /** The guilds and DMs that didn't answer, and those without an index, on any page so far. */
  unavailable?: Id[];
  unindexed?: Id[];
  isBehind?: boolean;
  /** Whether other places have results, if this one has none. Undefined if the server couldn't tell. */
  elsewhere?: boolean;
  /** Whether the results are from an earlier session, so that events about them may have been missed. */
  isStale?: boolean;
  /** The state of a search on the device, and the oldest message that it has read. */
  scan?: "running" | "paused" | "complete";
  oldestId?: Id;
  /** Whether that search has skipped messages that it couldn't open. */
  hasSkipped?: boolean;
}

const EMPTY: Search = {
  scope: null, text: "", filters: [], sort: "newest", page: 0, phase: "idle", messages: [], total: 0, indexed: 0, fault: "",
};

const [search, setSearch] = createStore<Search>({ ...EMPTY });
export { search, setSearch };

let owner: Id | null = null;

/** Start a new search in a guild or private channel. */
export function searchIn(scope: Id | null): void {
  setSearch(reconcile({ ...EMPTY, scope }));
}

/** Return whether the search's words must stay on the device. A conversation that isn't loaded may be encrypted too. */
export function isOnDevice(): boolean {
  const { scope, everywhere } = search;
  return !everywhere && scope !== null && (isEncrypted(scope) || !(guilds[scope] || channels[scope]));
}

const without = (gone: (message: Message) => boolean) =>
  setSearch("messages", (all) => (all.some(gone) ? all.filter((one) => !gone(one)) : all));

export const reducers: Reducers = {
  READY(d: { user: { id: Id } }) {
    if (owner !== d.user.id) searchIn(null);
    else setSearch({ isStale: search.phase !== "idle" });
    owner = d.user.id;
  },
  MESSAGE_UPDATE(d: Partial<Message> & { id: Id }) {
    const { reactions: _, nonce: __, ...rest } = d;
    setSearch("messages", (one) => one.id === d.id, rest);
  },
  MESSAGE_DELETE: (d: { id: Id }) => without((one) => one.id === d.id),
  MESSAGE_DELETE_BULK: (d: { ids: Id[] }) => without((one) => d.ids.includes(one.id)),
  CHANNEL_DELETE: (d: { id: Id }) => without((one) => one.channel_id === d.id),
  THREAD_DELETE: (d: { id: Id }) => without((one) => one.channel_id === d.id),
  GUILD_DELETE(d: { id: Id; unavailable?: boolean }) {
    if (d.unavailable) return;
    if (search.everywhere) without((one) => one.guild_id === d.id);
    else if (d.id === search.scope) searchIn(null);
  },
};
