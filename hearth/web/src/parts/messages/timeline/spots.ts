// Remembers where the reader left each channel, also after the page loads again.
import { onCleanup } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import { carried } from "../../../store/shell/carried.ts";
import type { Anchor, Spot } from "./anchor.ts";

/** Where the reader left each channel, unless at its end. */
const left: Map<Id, Spot> = new Map(carried("spots", currentSpots));
/** Each open timeline has a function here that notes where its reader is. */
const recorders = new Set<() => void>();

function currentSpots(): [Id, Spot][] {
  for (const record of recorders) record();
  return [...left];
}

/** Return where the reader left a channel, or undefined if that was its end. */
export const spotIn = (channelId: Id): Spot | undefined => left.get(channelId);

/** Remember where the reader is when the channel closes. Call this once in its timeline. */
export function rememberSpot(channelId: Id, anchor: Anchor, isOpening: () => boolean): void {
  const note = () => {
    const spot = anchor.place();
    // The position of a channel that is still loading is not one that the reader chose.
    if (spot && isOpening()) return;
    if (spot && !spot.key.startsWith("~")) left.set(channelId, spot);
    else left.delete(channelId);
  };
  recorders.add(note);
  onCleanup(() => {
    note();
    recorders.delete(note);
  });
}
