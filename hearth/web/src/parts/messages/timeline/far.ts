// Drops rows that are far from what the reader sees, so that a long scroll does not fill the memory.
import { onCleanup } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import { stretches, trim } from "../../../store/messages/messages.ts";
import type { Scroller } from "./anchor.ts";

/** Maximum rows, and the rows that a trim leaves. */
const MOST = 250;
const LEFT = 200;
/** Pause before far rows are dropped, because other work already fills the frame. */
const TRIM_AFTER_MS = 20;

/** Return a function that drops far rows a moment later, if there are too many. */
export function dropsFarRows(channelId: Id, scroller: () => Scroller): () => void {
  let waiting: ReturnType<typeof setTimeout> | undefined;
  const drop = () => {
    waiting = undefined;
    // A part that is out of date is loaded again as it is.
    if (stretches[channelId]?.stale) return;
    const { scrollTop: above, scrollHeight, clientHeight } = scroller();
    const under = scrollHeight - clientHeight - above;
    if (above > clientHeight * 3 && above > under) trim(channelId, "old", LEFT);
    else if (under > clientHeight * 3) trim(channelId, "new", LEFT);
  };
  onCleanup(() => clearTimeout(waiting));
  return () => {
    if ((stretches[channelId]?.ids.length ?? 0) > MOST) waiting ??= setTimeout(drop, TRIM_AFTER_MS);
  };
}
