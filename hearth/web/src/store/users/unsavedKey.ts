// A new account's recovery key, until its owner has saved it. A phone can discard the page while they look for a place.
import { token } from "./session.ts";

const NAME = "hearth.unsavedKey";

/** The key must not appear in another session, or on another page. */
const owner = () => `${location.pathname} ${token()} `;

/** Return the key that this page showed before a reload. It is empty if it was lost on its way. */
export function unsavedKey(): string | undefined {
  try {
    return sessionStorage.getItem(NAME)?.split(owner())[1];
  } catch {
    return undefined;
  }
}

export function setUnsavedKey(key?: string): void {
  try {
    if (key === undefined) sessionStorage.removeItem(NAME);
    else sessionStorage.setItem(NAME, owner() + key);
  } catch {
    // Without a storage, the key lasts as long as the page.
  }
}
