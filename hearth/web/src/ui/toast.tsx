// Short messages at the bottom of the window that disappear by themselves.
import { createSignal, For, type JSX, onMount } from "solid-js";
import { reasonOf } from "../core/api/refusal.ts";
import { holdButton } from "./clicks/pending.ts";
import { reloadIfGone } from "./loading/gone.ts";
import styles from "./toast.module.css";

const LASTS_MS = 6000;
/** A confirmation up to this length is read at a glance, so the next toast replaces it. */
const MAX_BRIEF_LENGTH = 30;

interface Toast {
  text: string;
  bad: boolean;
  unseen: boolean;
}

const [toasts, setToasts] = createSignal<Toast[]>([]);
let layer: HTMLDivElement | undefined;

/** Put the messages above everything else, also above a dialog that opened later. */
function raise(): void {
  if (!layer?.isConnected) return;
  layer.hidePopover();
  layer.showPopover();
}

/** Show a message; `bad` marks an error. An `unseen` one is only for screen readers. */
export function say(text: string, bad = false, { unseen = false } = {}): void {
  const toast = { text, bad, unseen };
  const stays = (earlier: Toast) => earlier.text !== text && (earlier.bad || earlier.text.length > MAX_BRIEF_LENGTH);
  raise();
  setToasts((all) => [...all.filter(stays).slice(-1), toast]);
  setTimeout(() => setToasts((all) => all.filter((one) => one !== toast)), LASTS_MS);
}

/** Run some work and show its error, if any. Return whether it succeeded. */
export async function attempt(work: () => Promise<unknown>): Promise<boolean> {
  try {
    await holdButton(work());
    return true;
  } catch (error) {
    reloadIfGone(error);
    say(reasonOf(error), true);
    return false;
  }
}

export function Toasts(): JSX.Element {
  onMount(raise);
  return (
    <div ref={layer} popover="manual" class={styles.toasts} role="status" aria-live="polite">
      <For each={toasts()}>
        {(toast) => (
          <p class={toast.unseen ? "unseen" : styles.toast} classList={{ [styles.bad as string]: toast.bad }}>
            {toast.text}
          </p>
        )}
      </For>
    </div>
  );
}
