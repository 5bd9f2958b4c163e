// Reloads the lists on the screen when an action finds that its row no longer exists.
import { onCleanup } from "solid-js";
import { Refusal } from "../../core/api/refusal.ts";

const reloads = new Set<() => unknown>();

/** Call `reload` whenever an action's object turns out to be gone, until the calling component unmounts. */
export function onGone(reload: () => unknown): void {
  reloads.add(reload);
  onCleanup(() => reloads.delete(reload));
}

/** Reload the lists if an action's error says that its object is gone. */
export function reloadIfGone(error: unknown): void {
  if (!(error instanceof Refusal) || error.status !== 404) return;
  for (const reload of reloads) reload();
}
