// The request of an application that waits for a log-in in this tab. It outlasts a visit to a provider of single sign-on.
const KEY = "hearth.awaited";

/** Return the address of the waiting request, or "". */
export function awaited(): string {
  try {
    return sessionStorage.getItem(KEY) ?? "";
  } catch {
    return "";
  }
}

export function setAwaited(address: string): void {
  try {
    sessionStorage.setItem(KEY, address);
  } catch {
    // If the storage is blocked, the person opens the link again after the log-in.
  }
}

/** The page that a person who was logged out asked for. The log-in leads there. */
export const wanted = { path: "" };
