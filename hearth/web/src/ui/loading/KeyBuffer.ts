// Keeps what the user types while the code of a dialog or menu is still loading.
import { onCleanup } from "solid-js";

async function replay(events: KeyboardEvent[]): Promise<void> {
  for (const event of events) {
    // The previous key may move the focus.
    await Promise.resolve();
    const target = document.activeElement;
    // No `keyup` follows, so with its `code`, the push-to-talk key would leave the microphone open.
    const init = { key: event.key, shiftKey: event.shiftKey, altKey: event.altKey, bubbles: true, cancelable: true };
    if (!target?.dispatchEvent(new KeyboardEvent("keydown", init))) continue;
    if (event.key.length === 1) document.execCommand("insertText", false, event.key);
    else if (event.key === "Backspace") document.execCommand("delete");
    else if (event.key === "Enter" && target instanceof HTMLButtonElement) target.click();
  }
}

/** A `Suspense` fallback that holds keys, and replays them if an element that matches `target` then has the focus. */
export function KeyBuffer(props: { target: string; onCancel: () => void }): null {
  const events: KeyboardEvent[] = [];
  const cancel = (event: Event) => (event.target as Element).closest("[role=status]") ?? props.onCancel();
  const hold = (event: KeyboardEvent) => {
    // Windows reports AltGr, which types "@" on many keyboards, as Ctrl and Alt.
    if ((event.ctrlKey && !event.getModifierState("AltGraph")) || event.metaKey || /^F\d/.test(event.key)) return;
    event.preventDefault();
    event.stopPropagation();
    if (event.key === "Escape") props.onCancel();
    else events.push(event);
  };
  addEventListener("keydown", hold, true);
  addEventListener("pointerdown", cancel);
  onCleanup(() => {
    removeEventListener("keydown", hold, true);
    removeEventListener("pointerdown", cancel);
    queueMicrotask(() => document.activeElement?.closest(props.target) && void replay(events));
  });
  return null;
}
