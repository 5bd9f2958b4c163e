// Reactions that were added or removed offline. They stay in the browser's storage until the server has them.
import { createSignal } from "solid-js";
import type { Emoji, Id } from "../../../core/api/types.ts";
import { keep, read, readAll } from "../../shell/kept.ts";
import { myId } from "../../users/session.ts";

export interface ReactionChange {
  /** The message's ID. */
  id: Id;
  channel_id: Id;
  emoji: Emoji;
  on: boolean;
  at: number;
}

const [track, notify] = createSignal(undefined, { equals: false });

const prefix = () => `queuedReactions.${myId()}.`;
/** Only the last change of a message's emoji counts. */
const keyOf = ({ id, emoji }: ReactionChange) => `${prefix()}${id}.${emoji.id ?? emoji.name}`;

/** Return the waiting changes, the oldest first. */
export function queuedReactions(): ReactionChange[] {
  track();
  return Object.values(readAll<ReactionChange>(prefix())).toSorted((a, b) => a.at - b.at);
}

/** Return the change that is waiting for the same message and emoji. */
export const findQueued = (change: ReactionChange): ReactionChange | null => read(keyOf(change), null);

export function setQueued(change: ReactionChange, isQueued: boolean): void {
  keep(keyOf(change), isQueued ? change : null);
  notify();
}
