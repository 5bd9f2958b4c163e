// Finds what a form has changed, so that its save leaves alone what others have changed meanwhile.

const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);

/** Return the fields of `edited` that differ from `initial`, the values with which the form opened. */
export function changedFields<T extends object>(initial: T, edited: T): Partial<T> {
  const changed = Object.entries(edited).filter(([name, value]) => !isSame(value, initial[name as keyof T]));
  return Object.fromEntries(changed) as Partial<T>;
}

/** Return `current` with a form's changes. Use this with a fresh load where the server replaces a whole object. */
export function withEdits<T extends object>(current: T, initial: T, edited: T): T {
  const merged = { ...current };
  for (const name of Object.keys(changedFields(initial, edited)) as (keyof T)[]) {
    const [theirs, base, mine] = [current[name], initial[name], edited[name]];
    const isList = Array.isArray(theirs) && Array.isArray(base) && Array.isArray(mine);
    merged[name] = isList ? (withListEdits<unknown>(theirs, base, mine) as T[keyof T]) : mine;
  }
  return merged;
}

const isObject = (row: unknown): row is { id?: unknown } => typeof row === "object" && row !== null;

/** Return what identifies a row: its ID, or a plain value itself. A row that was never saved may have no ID. */
const keyOf = (row: unknown): unknown => (isObject(row) ? (row.id ?? undefined) : row);

/**
 * Return an edited list with the rows that others have added, changed or removed since it was `initial`.
 * If its saved rows have no IDs, they can't be matched, and the edited list wins.
 */
export function withListEdits<T>(current: T[], initial: T[], edited: T[]): T[] {
  if (isSame(current, initial) || [...current, ...initial].some((row) => keyOf(row) === undefined)) return edited;
  const find = (list: T[], row: T) => list.find((other) => keyOf(other) === keyOf(row));
  const kept = edited.flatMap((mine): T[] => {
    const base = find(initial, mine);
    const theirs = find(current, mine);
    if (base === undefined) return [mine];
    if (theirs === undefined) return [];
    return isObject(theirs) && isObject(base) && isObject(mine) ? [withEdits(theirs, base, mine)] : [mine];
  });
  const added = current.filter((row) => find(initial, row) === undefined && find(edited, row) === undefined);
  return [...kept, ...added];
}
