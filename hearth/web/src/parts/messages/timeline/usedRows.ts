// Finds the rows that may have state of their own: a menu, an editor, a revealed spoiler or a player.

/** Watch a list. The result returns the keys of the rows that the user has used since its last call. */
export function trackUsedRows(list: HTMLElement): () => Set<string> {
  let used = new Set<string>();
  const add = (target: EventTarget | null) => {
    const key = target instanceof Element && target.closest<HTMLElement>("[data-key]")?.dataset.key;
    if (key) used.add(key);
  };
  for (const name of ["click", "contextmenu", "focusin"]) list.addEventListener(name, ({ target }) => add(target), true);
  // Native controls send no clicks. A GIF starts and stops by itself.
  list.addEventListener("play", ({ target }) => (target as HTMLMediaElement).loop || add(target), true);
  return () => {
    for (const row of list.children) if (row.matches(":hover")) add(row);
    const keys = used;
    used = new Set();
    return keys;
  };
}
