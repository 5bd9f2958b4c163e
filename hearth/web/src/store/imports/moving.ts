// The greeting page that waits in this tab while a person creates their account. It outlasts a visit to a provider.
const KEY = "hearth.moving";

export interface Moving {
  code: string;
  /** The secret of a personal link, or "". */
  link: string;
  /** The old username, which the form for a new account suggests. */
  username: string;
}

/** Return the page that waits for this invite. */
export function movingBy(code: string | undefined): Moving | null {
  try {
    const found: Moving | null = JSON.parse(sessionStorage.getItem(KEY) ?? "null");
    return found?.code === code ? found : null;
  } catch {
    return null;
  }
}

export function setMoving(moving: Moving | null): void {
  try {
    sessionStorage.setItem(KEY, JSON.stringify(moving));
  } catch {
    // If the storage is blocked, the person claims their messages from the community's menu.
  }
}
