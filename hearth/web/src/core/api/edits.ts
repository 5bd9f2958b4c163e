// Finds what a form has changed, so that its save leaves alone what others have changed meanwhile.

const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);

/** Return the fields of `edited` that differ from `initial`, the values with which the form opened. */
export function changedFields<T extends object>(initial: T, edited: T): Partial<T> {
  const changed = Object.entries(edited).filter(([name, value]) => !isSame(value, initial[name as keyof T]));
  return Object.fromEntries(changed) as Partial<T>;
}

/** Return `current` with a form's changes. Use this with a fresh load where the server replaces a whole object. */
export function withEdits<T extends object>(current: T, initial: T, edited: T): T {
  return { ...current, ...changedFields(initial, edited) };
}
