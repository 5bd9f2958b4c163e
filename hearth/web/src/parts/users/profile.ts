// The profile that is open, and where.
import { createSignal } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { type Box, boxOf } from "../../ui/beside.ts";

export interface Shown {
  id: Id;
  guildId?: Id;
  /** The clicked element, measured at the click. */
  beside: Box;
  focusNote?: boolean;
}

const [shown, setShown] = createSignal<Shown | null>(null);
export { shown as shownProfile };

/** Open a person's profile beside the clicked element. */
export function showProfile(id: Id, guildId: Id | undefined, anchor: Element | Box, options?: { focusNote: boolean }): void {
  setShown({ id, guildId, beside: anchor instanceof Element ? boxOf(anchor) : anchor, ...options });
}

export function hideProfile(): void {
  setShown(null);
}
