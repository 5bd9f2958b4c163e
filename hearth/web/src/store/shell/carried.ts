// Values that a page hands to its successor when it loads a newer client. Drafts and unsent messages are stored anyway.
const NAME = "hearth.carried";

const savers = new Map<string, () => unknown>();
let brought: Record<string, unknown> = {};
try {
  brought = JSON.parse(sessionStorage.getItem(NAME) ?? "{}") as Record<string, unknown>;
  sessionStorage.removeItem(NAME);
} catch {
  // A blocked storage has no values.
}

/** Return the value that the last page had, once. `save` returns the value for the next page. */
export function carried<T>(name: string, save: () => T): T | undefined {
  savers.set(name, save);
  const value = brought[name] as T | undefined;
  delete brought[name];
  return value;
}

/** Store all values for the next page. Return false if the browser has no storage, and a reload would lose them. */
export function carryOver(): boolean {
  try {
    // Parts that were never loaded here leave their values to the next page.
    const all = { ...brought };
    savers.forEach((save, name) => (all[name] = save()));
    sessionStorage.setItem(NAME, JSON.stringify(all));
    return true;
  } catch {
    return false;
  }
}

/** Forget what the last page had, because its person logged out. */
export function dropCarried(): void {
  brought = {};
}
