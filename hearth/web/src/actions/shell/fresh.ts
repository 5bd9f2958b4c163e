// Lists that events change while they load.

/**
 * Load a list, and load it again if an event changed it meanwhile: the answer may be older than the event.
 * `changes` counts the events.
 */
export async function fresh<T>(load: () => Promise<T>, changes: () => number): Promise<T> {
  for (;;) {
    const before = changes();
    const found = await load();
    if (changes() === before) return found;
  }
}
