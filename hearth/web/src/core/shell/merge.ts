// Combines two edits of the same list or record.

const keyOf = (value: unknown): string | undefined => JSON.stringify(value);

const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** Return `mine`, without the items that `theirs` has removed from `base`, and with those that it has added. */
export function mergeLists<T>(base: readonly T[], mine: readonly T[], theirs: readonly T[]): T[] {
  const [inBase, inMine, inTheirs] = [new Set(base.map(keyOf)), new Set(mine.map(keyOf)), new Set(theirs.map(keyOf))];
  const kept = mine.filter((item) => inTheirs.has(keyOf(item)) || !inBase.has(keyOf(item)));
  const added = theirs.filter((item) => !inBase.has(keyOf(item)) && !inMine.has(keyOf(item)));
  return [...kept, ...added];
}

/** Return the change from `base` to `mine`, applied to `theirs`. For anything but lists and records, that is `mine`. */
export function merge(base: unknown, mine: unknown, theirs: unknown): unknown {
  if (Array.isArray(base) && Array.isArray(mine) && Array.isArray(theirs)) return mergeLists<unknown>(base, mine, theirs);
  if (!isRecord(base) || !isRecord(mine) || !isRecord(theirs)) return mine;
  const touched = Object.keys({ ...base, ...mine }).filter((key) => keyOf(base[key]) !== keyOf(mine[key]));
  const untouched = Object.entries(theirs).filter(([key]) => !touched.includes(key));
  const changed = Object.entries(mine).filter(([key]) => touched.includes(key));
  return Object.fromEntries([...untouched, ...changed]);
}
