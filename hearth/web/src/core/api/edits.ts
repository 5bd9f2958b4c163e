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

interface Row {
  id?: unknown;
  channel_id?: unknown;
  role_id?: unknown;
}

type KeyOf = (row: unknown) => unknown;

const isObject = (row: unknown): row is Row => typeof row === "object" && row !== null;

/** A row that was never saved may have no ID. */
const idOf: KeyOf = (row) => (isObject(row) ? (row.id ?? undefined) : undefined);
const targetOf: KeyOf = (row) => (isObject(row) ? (row.channel_id ?? row.role_id) : undefined);
const contentOf: KeyOf = (row) => (isObject(row) ? JSON.stringify(row) : row);

/** Return what identifies the rows: their ID, their channel or role if that is unambiguous, or else their content. */
function chooseKey(current: unknown[], initial: unknown[], edited: unknown[]): KeyOf {
  if ([...current, ...initial].every((row) => idOf(row) !== undefined)) return idOf;
  const known = new Set(initial.map(targetOf));
  const added = edited.filter((row) => !known.has(targetOf(row)));
  const areDistinct = (rows: unknown[]) =>
    rows.every((row) => targetOf(row) !== undefined) && new Set(rows.map(targetOf)).size === rows.length;
  return [initial, edited, [...current, ...added]].every(areDistinct) ? targetOf : contentOf;
}

/**
 * Return an edited list with the rows that others have added, changed or removed since it was `initial`.
 * If two people have changed a row that only its content identifies, both versions stay.
 */
export function withListEdits<T>(current: T[], initial: T[], edited: T[]): T[] {
  if (isSame(current, initial)) return edited;
  const keyOf = chooseKey(current, initial, edited);
  const find = (list: T[], row: T) => list.find((other) => keyOf(other) === keyOf(row));
  const merged = edited.flatMap((mine): T[] => {
    const base = find(initial, mine);
    const theirs = find(current, mine);
    if (base === undefined) return [mine];
    if (theirs === undefined) return [];
    return isObject(theirs) && isObject(base) && isObject(mine) ? [withEdits(theirs, base, mine)] : [mine];
  });
  for (const [index, row] of current.entries()) {
    if (find(initial, row) !== undefined || find(edited, row) !== undefined) continue;
    // A row without a key looks new after a change, and should keep its place.
    merged.splice(keyOf === contentOf ? index : merged.length, 0, row);
  }
  return merged;
}
