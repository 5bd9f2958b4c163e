// An ID of this browser, so that the server can tell a new device from a known one at a log-in.

/** A log-out keeps this key. */
const KEY = "hearth-device";

/** Return the ID of this browser, or nothing if the browser stores nothing. */
export function deviceId(): string {
  try {
    let id = localStorage.getItem(KEY);
    if (!id) {
      id = [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => byte.toString(16).padStart(2, "0")).join("");
      localStorage.setItem(KEY, id);
    }
    return id;
  } catch {
    return "";
  }
}
