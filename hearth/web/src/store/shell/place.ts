// The channel on screen, and what is open around it.
import { createRoot, createSelector, createSignal, untrack } from "solid-js";
import { createStore } from "solid-js/store";
import type { Place } from "../../core/guilds/channels/route.ts";
import type { Id } from "../../core/api/types.ts";

const [current, setCurrent] = createStore<Place>({ guild: null, channel: null, message: null });

/** Return the live place. Each field is tracked separately, so copy it to take a snapshot. */
export const place = (): Readonly<Place> => current;

export function setPlace(next: Place): void {
  setCurrent({ thread: undefined, ...next });
}

const selectorOf = (field: keyof Place) => createRoot(() => createSelector(() => current[field]));
// Lists use these, so that a switch updates only the two rows that change.
export const isOpenGuild = selectorOf("guild");
export const isOpenChannel = selectorOf("channel");
const isOpenThread = selectorOf("thread");

/** Return whether a channel is open, in full view or beside its parent. Another page may cover it: see `isInView`. */
export function isOnScreen(channelId: Id): boolean {
  return isOpenChannel(channelId) || (isOpenThread(channelId) && panel() === "none");
}

/** Whether another page lies over the open channel. The stack of pages keeps this current for the actions. */
export const [isCovered, setCovered] = createSignal(false);

const left = new Set<Id>();

/** Note that the person deletes or leaves a channel, role or community: its disappearance needs no explanation. */
export function leaving(id: Id): void {
  left.add(id);
}

/** Take back `leaving`, because the request failed or the community is back. */
export function staying(id: Id): void {
  left.delete(id);
}

/** Return whether the person deleted or left a channel, role or community here. */
export function hasLeft(id: Id): boolean {
  return left.has(id);
}

/** Called before a pane, panel or tab changes, while the old view can still be measured. */
export const beforeLayoutChange = new Set<() => void>();

export function createLayoutSignal<T extends string | boolean>(initial: T): [() => T, (next: T) => void] {
  const [value, setValue] = createSignal(initial);
  const set = (next: T) => {
    if (next !== untrack(value)) for (const listener of beforeLayoutChange) listener();
    setValue(() => next);
  };
  return [value, set];
}

/** The list that the "nav" pane shows on phones. */
export const [homeTab, setHomeTab] = createLayoutSignal<"communities" | "dms" | "you">("communities");
/** The pane that lies over the messages on small screens. */
export const [pane, setPane] = createLayoutSignal<"none" | "nav" | "members">("none");
/** The pane that a finger is moving. It is visible, but Back and the focus follow `pane`. */
export const [draggedPane, setDraggedPane] = createSignal<"nav" | "members">();
/** Whether a voice channel shows its chat. */
export const [chatting, setChatting] = createLayoutSignal<boolean>(false);
/** The panel beside the messages. */
export const [panel, setPanel] = createLayoutSignal<"none" | "pins" | "media" | "inbox" | "search" | "threads">("none");
