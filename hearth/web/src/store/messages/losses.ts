// The places where the server may have lost messages to disk damage.
import { createStore } from "solid-js/store";
import { compare } from "../../core/api/snowflake.ts";
import type { Id } from "../../core/api/types.ts";
import { stretches } from "./messages.ts";

/** Stands for the place after the newest message. */
export const HISTORY_END = "end";

const NONE: readonly string[] = [];

/** The ID ranges of each channel, as in `1-5,9-9`. */
const [losses, setLosses] = createStore<Record<Id, string | undefined>>({});

/** Store the ranges that came with a page. Each page has all of them, so a repair ends the notice. */
export function noteLosses(channelId: Id, ranges: string | null): void {
  setLosses(channelId, ranges ?? undefined);
}

/** Return the loaded messages that directly follow a loss, and `HISTORY_END` for a loss that none follows. */
export function placesAfterLoss(channelId: Id): readonly string[] {
  const ranges = losses[channelId];
  const stretch = stretches[channelId];
  if (!ranges || !stretch) return NONE;
  return ranges.split(",").flatMap((range) => {
    const [first = "0"] = range.split("-");
    const next = stretch.ids.find((id) => compare(id, first) >= 0);
    if (!next) return stretch.atEnd ? HISTORY_END : [];
    return next !== stretch.ids[0] || stretch.atStart ? next : [];
  });
}
