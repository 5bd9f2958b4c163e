// The view of each history entry, besides its URL: panels, tabs, queries and scroll positions.
//
// `history.state` holds only an entry's key. A page learns of Back when it can no longer write to the entry that it left.
import { createSignal, getOwner, onCleanup, type Signal, untrack } from "solid-js";

export type ViewState = Record<string, unknown>;

export interface Entry {
  key: string;
  /** The position in the browser's history, counted from the page load. */
  index: number;
  /** Without the fragment, which can hold a secret. */
  path: string;
  previousKey?: string;
  /** The name of the pane or panel that covers the page. */
  cover?: string;
  view?: ViewState;
}

const STORAGE_KEY = "hearth.history";
const OWNER_KEY = "hearth.historyOwner";
/** Fewer than the 50 that browsers keep, so that going back to a known entry always works. */
const MAX_ENTRIES = 46;

let entries: Entry[] = [];
try {
  entries = (JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? "[]") as Entry[]).filter((entry) => entry.key);
} catch {
  // Without storage, a reload restores only the URL.
}

export const findEntry = (key: string | undefined): Entry | undefined => entries.find((entry) => entry.key === key);

/** Forget the entries after this one, as the browser does when it adds another. They would crowd out the way back. */
export function dropEntriesAfter(key: string): void {
  const next = entries.find((entry) => entry.previousKey === key);
  if (!next) return;
  entries = entries.filter((entry) => entry !== next);
  dropEntriesAfter(next.key);
}

export function createEntry(path: string, index: number, previousKey?: string): Entry {
  const entry = { key: Math.random().toString(36).slice(2), index, path, previousKey };
  entries = [...entries, entry].slice(-MAX_ENTRIES);
  return entry;
}

export function storeEntries(): void {
  try {
    sessionStorage.setItem(STORAGE_KEY, JSON.stringify(entries));
  } catch {
    // See above.
  }
}

/** Forget all entries, so that the next user of this tab sees no earlier query. */
export function forgetEntries(): void {
  entries = [];
  restoreView(undefined);
  storeEntries();
}

/** Forget another user's entries. A tab that wasn't running has missed the logout. */
export function claimEntries(userId: string): void {
  try {
    if ((sessionStorage.getItem(OWNER_KEY) ?? userId) !== userId) forgetEntries();
    sessionStorage.setItem(OWNER_KEY, userId);
  } catch {
    // Without storage, there are no earlier entries.
  }
}

const parts = new Set<{ name: string; read: () => unknown; write: (value: never) => void }>();
/** Restored values whose components have yet to load. */
let pending: ViewState | undefined;

/** Marks a view that the user has never seen, so it has no positions to protect. */
export const UNVISITED = { isUnvisited: true };

/** Return whether the page shows an earlier view again. Code that resets or scrolls a new page must leave it alone. */
export const isRestored = (): boolean => pending !== undefined && !pending.isUnvisited;

function deliver(name: string, write: (value: never) => void): void {
  const values = pending;
  if (values?.[name] === undefined) return;
  untrack(() => write(values[name] as never));
  // The same navigation may still replace the component.
  queueMicrotask(() => delete values[name]);
}

export function captureView(): ViewState {
  const view = { ...pending };
  delete view.isUnvisited;
  for (const { name, read } of parts) {
    const value = untrack(read);
    if (value !== undefined) view[name] = value;
  }
  return view;
}

/** Show a captured view. Without one, the page counts as new. */
export function restoreView(view: ViewState | undefined): void {
  pending = view && { ...view };
  for (const { name, write } of parts) deliver(name, write);
}

/** Save a JSON value with each history entry. `write` gets it back, at once if the caller is part of a restored view. */
export function keepInEntry<T>(name: string, read: () => T | undefined, write: (value: T) => void): void {
  const part = { name, read, write };
  parts.add(part);
  if (getOwner()) onCleanup(() => parts.delete(part));
  deliver(name, write);
}

/** Create a signal that Back, Forward and a reload restore. */
export function createEntrySignal<T>(name: string, initial: T): Signal<T> {
  const [value, setValue] = createSignal(initial);
  keepInEntry(name, value, (saved) => setValue(() => saved));
  return [value, setValue];
}
