// The size of the window as signals.
import { type Accessor, createSignal } from "solid-js";
import { PHONE_QUERY } from "./layout/breakpoints.ts";

/** Return a signal that says whether a media query matches. */
export function media(query: string): Accessor<boolean> {
  const list = matchMedia(query);
  const [holds, set] = createSignal(list.matches);
  list.addEventListener("change", () => set(list.matches));
  return holds;
}

/** True if only the channel list fits beside the messages. */
export const tight = media("(max-width: 1100px)");

/** True if a finger is the main pointer. */
export const touch = media("(pointer: coarse)");

/** True on a phone in portrait, where a text field and its buttons don't fit in one row. */
export const slim = media("(max-width: 559px)");

/** True on phones, also in landscape: panes cover the messages. */
export const narrow = media(PHONE_QUERY);
