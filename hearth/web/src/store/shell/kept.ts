// Values in the browser's storage. They survive a closed window; each window has its own copy in memory.
import { type Accessor, batch, createSignal, type Setter, untrack } from "solid-js";
import { PARTS_KEY } from "../../core/api/early.ts";
import { merge } from "../../core/shell/merge.ts";
import { dropCarried } from "./carried.ts";
import { isGuestPage, storage } from "../../core/shell/storage.ts";

const PREFIX = "hearth.";

/** Return a stored value, or `otherwise` if there is none or the storage is blocked. */
export function read<T>(name: string, otherwise: T): T {
  try {
    const text = storage().getItem(PREFIX + name);
    return text === null ? otherwise : (JSON.parse(text) as T);
  } catch {
    return otherwise;
  }
}

function write(key: string, value: unknown): boolean {
  try {
    if (value === null || value === undefined) storage().removeItem(key);
    else storage().setItem(key, JSON.stringify(value));
    return true;
  } catch {
    return false;
  }
}

/** Store a value. Null and undefined remove it. Return false if the storage is full or blocked. */
export function keep(name: string, value: unknown): boolean {
  if (write(PREFIX + name, value)) return true;
  // The cached communities are the only large value that the server can send again.
  write(PARTS_KEY, null);
  return write(PREFIX + name, value);
}

/** Return all stored values whose names start with `begin`, by the rest of their names. */
export function readAll<T>(begin: string): Record<string, T> {
  const found: Record<string, T> = {};
  try {
    for (const key of Object.keys(storage())) {
      if (!key.startsWith(PREFIX + begin)) continue;
      const name = key.slice(PREFIX.length);
      const value = read<T | null>(name, null);
      if (value !== null) found[name.slice(begin.length)] = value;
    }
  } catch {
    // A blocked storage has no values.
  }
  return found;
}

/** Another tab's value is read after this pause, which skips values that it replaces at once. */
const SYNC_DELAY_MS = 100;

/** Report the values under `begin()` that other tabs change, by the rest of their names. Null means removed. */
export function watchOtherTabs<T>(begin: () => string, onChange: (rest: string, value: T | null) => void): void {
  globalThis.addEventListener?.("storage", ({ key }) => {
    if (!key?.startsWith(PREFIX + begin())) return;
    const rest = key.slice((PREFIX + begin()).length);
    setTimeout(() => onChange(rest, read<T | null>(begin() + rest, null)), SYNC_DELAY_MS);
  });
}

/** Functions that restore the first value of each stored signal. */
const resets = new Map<string, () => void>();

/** Create a signal whose value is stored. A list or record keeps in storage what other windows have changed in it. */
export function remembered<T>(name: string, first: T): [Accessor<T>, (next: T) => void] {
  const [value, set] = createSignal<T>(read(name, first)) as [Accessor<T>, Setter<T>];
  resets.set(name, () => set(() => first));
  return [
    value,
    (next) => {
      const before = untrack(value);
      set(() => next);
      keep(name, merge(before, next, read(name, before)));
    },
  ];
}

/** Create a stored signal that follows the other tabs, without a timer that a hidden tab would delay. */
export function sharedByTabs<T>(name: string, first: T): [Accessor<T>, (next: T) => void] {
  const [value, set] = createSignal<T>(read(name, first));
  resets.set(name, () => set(() => first));
  globalThis.addEventListener?.("storage", ({ key }) => {
    // A log-out removes the value, which is nobody's choice.
    const stored = key === PREFIX + name ? read<T | null>(name, null) : null;
    if (stored !== null) set(() => stored);
  });
  function change(next: T): void {
    set(() => next);
    keep(name, next);
  }
  return [value, change];
}

/** The start of the stored name of each account's DM keys. They may be the last copy, so only `eraseKeys` removes them. */
export const KEY_STATES = "dmKeys.";

/** Remove all stored values except `kept` and the DM keys, at a log-out. */
export function forget(...kept: string[]): void {
  // The next person who logs in on this page must not see them either.
  batch(() => resets.forEach((reset, name) => kept.includes(name) || reset()));
  try {
    for (const key of Object.keys(sessionStorage)) if (key.startsWith(PREFIX)) sessionStorage.removeItem(key);
    for (const key of Object.keys(storage())) {
      const isKept = key.startsWith(PREFIX + KEY_STATES) || kept.some((name) => key === PREFIX + name);
      if (key.startsWith(PREFIX) && !isKept) storage().removeItem(key);
    }
  } catch {
    // A blocked storage has nothing to remove.
  }
}

/** The name of the database with what the client last knew. */
export const KNOWN = "hearth-known";

/** The name of the cache with the pictures of the last channels. */
export const PICTURES = "hearth.pictures";

/** Delete what the client knew, because the session has ended. */
export function forgetKnown(): void {
  dropCarried();
  keep("owner", null);
  keep("guildParts", null);
  if (isGuestPage) return;
  // Only pages with a secure connection have caches.
  void globalThis.caches?.delete(PICTURES);
  try {
    indexedDB.deleteDatabase(KNOWN);
  } catch {
    // A blocked storage has nothing to remove.
  }
}
