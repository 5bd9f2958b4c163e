// Keeps the keys that control an input method (IME) away from every key handler of the client.

/** Safari sends the Enter that confirms a word after the composition has ended. Only this key code reveals it. */
const IME_KEY_CODE = 229;

type Key = Pick<KeyboardEvent, "key" | "keyCode" | "isComposing" | "ctrlKey">;

/** Return whether a key confirms, cancels or navigates a composition. Letters pass, for push to talk and idle time. */
export function controlsIme(event: Key): boolean {
  if (!event.isComposing && event.keyCode !== IME_KEY_CODE) return false;
  return event.ctrlKey || !/^(?:\S|Process|Unidentified|Dead)$/u.test(event.key);
}

/** Install the guard. Call this before the first render, so that it runs ahead of all handlers. */
export function guardImeKeys(): void {
  const guard = (event: KeyboardEvent) => {
    if (!controlsIme(event)) return;
    event.stopImmediatePropagation();
    // Safari's late Escape would close the surrounding dialog.
    if (event.key === "Escape" && !event.isComposing) event.preventDefault();
  };
  addEventListener("keydown", guard, true);
}
