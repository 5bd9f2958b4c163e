// The order of communities in the rail, with folders. Discord stores it in the person's settings.
import type { Id } from "../api/types.ts";

/** A folder, or a single community if `id` is null. */
export interface Folder {
  id: number | null;
  name: string | null;
  /** Null stands for the accent colour. */
  color: number | null;
  guild_ids: Id[];
}

export type Side = "above" | "below" | "into";

const single = (guildId: Id): Folder => ({ id: null, name: null, color: null, guild_ids: [guildId] });

/** Return the name of an entry in the rail: the community's ID, or "folder-" and the folder's. */
export const keyOf = (one: Folder): string => (one.id === null ? (one.guild_ids[0] as Id) : `folder-${one.id}`);

/** Return the order with each of these communities once. New ones are at the end, and empty folders are gone. */
export function arranged(folders: readonly Folder[], guildIds: readonly Id[]): Folder[] {
  const left = new Set(guildIds);
  const list = folders.flatMap((one) => {
    const mine = one.guild_ids.filter((id) => left.delete(id));
    return one.id === null ? mine.map(single) : mine.length ? [{ ...one, guild_ids: mine }] : [];
  });
  return [...list, ...[...left].map(single)];
}

/** Return the folder that has a community, or undefined. */
export const folderOf = (list: readonly Folder[], guildId: string): Folder | undefined =>
  list.find((one) => one.id !== null && one.guild_ids.includes(guildId));

/** Return the list without a community or folder. */
function without(list: readonly Folder[], key: string): Folder[] {
  return list.flatMap((one) => {
    if (keyOf(one) === key) return [];
    const rest = one.guild_ids.filter((id) => id !== key);
    return rest.length ? [{ ...one, guild_ids: rest }] : [];
  });
}

function inserted<T>(list: readonly T[], at: number, one: T): T[] {
  return [...list.slice(0, at), one, ...list.slice(at)];
}

/**
 * Return the order after a community or folder was put beside another, or into it.
 *
 * Two communities form a new folder with the ID `fresh`. Folders never go into folders.
 */
export function put(list: readonly Folder[], key: string, beside: string, side: Side, fresh: number): Folder[] {
  const moved = list.find((one) => keyOf(one) === key) ?? single(key);
  // Another device may have dissolved the folder.
  if (moved.id === null && key.startsWith("folder-")) return [...list];
  const rest = without(list, key);
  const at = rest.findIndex((one) => keyOf(one) === beside || one.guild_ids.includes(beside));
  const target = rest[at];
  if (!target || key === beside) return [...list];
  const after = side === "above" ? 0 : 1;
  if (moved.id !== null) return inserted(rest, at + after, moved);
  let next: Folder | undefined;
  if (target.id !== null && keyOf(target) !== beside) next = { ...target, guild_ids: inserted(target.guild_ids, target.guild_ids.indexOf(beside) + after, key) };
  else if (side === "into") next = { ...target, id: target.id ?? fresh, guild_ids: [...target.guild_ids, key] };
  return next ? rest.with(at, next) : inserted(rest, at + after, moved);
}

/** Return the order after a step up or down, which may lead into or out of a folder. Return null at the end. */
export function stepped(list: readonly Folder[], key: string, by: 1 | -1): Folder[] | null {
  const folder = folderOf(list, key);
  if (folder) {
    const next = folder.guild_ids[folder.guild_ids.indexOf(key) + by];
    if (next) return put(list, key, next, by < 0 ? "above" : "below", 0);
    // Without its last community, a folder would be gone.
    if (folder.guild_ids.length === 1) return list.map((one) => (one === folder ? single(key) : one));
    return put(list, key, keyOf(folder), by < 0 ? "above" : "below", 0);
  }
  const at = list.findIndex((one) => keyOf(one) === key);
  const next = list[at + by];
  if (at < 0 || !next) return null;
  const entered = next.id !== null && !key.startsWith("folder-") && (by < 0 ? next.guild_ids.at(-1) : next.guild_ids[0]);
  return entered ? put(list, key, entered, by < 0 ? "below" : "above", 0) : put(list, key, keyOf(next), by < 0 ? "above" : "below", 0);
}

/** Return the order with a new folder around one community. */
export function folded(list: readonly Folder[], guildId: Id, fresh: number): Folder[] {
  const folder = folderOf(list, guildId);
  const alone = folder ? put(list, guildId, keyOf(folder), "below", 0) : list;
  return alone.map((one) => (keyOf(one) === guildId ? { ...one, id: fresh } : one));
}

/** Return the order with the communities of a folder in its place. */
export const dissolved = (list: readonly Folder[], id: number): Folder[] =>
  list.flatMap((one) => (one.id === id ? one.guild_ids.map(single) : [one]));
