// Changes of lists that all of a user's devices share, and that the API replaces whole.

/** New values, or a function that derives them from the old ones. Use a function for a list that the user edits in part. */
export type Change<T> = Partial<T> | ((old: T) => Partial<T>);

export const applyChange = <T>(change: Change<T>, old: T): Partial<T> => (typeof change === "function" ? change(old) : change);

/**
 * Return what to save. A function gets the server's values, because this page may have missed another's change.
 *
 * `shown` is the change as the page has applied it to its own copy. A page that is closing can't wait, and saves that.
 */
export async function rebase<T>(change: Change<T>, shown: Partial<T>, load: () => Promise<T>): Promise<Partial<T>> {
  if (typeof change !== "function") return change;
  const done = new AbortController();
  const closing = new Promise<Partial<T>>((resolve) => {
    addEventListener("pagehide", () => resolve(shown), { signal: done.signal });
  });
  try {
    return await Promise.race([load().then(change), closing]);
  } finally {
    done.abort();
  }
}
