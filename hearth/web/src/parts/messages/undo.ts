// Messages that are deleted without a question. For a few seconds, their author can take that back.
import { batch, createSignal } from "solid-js";
import { createStore, produce } from "solid-js/store";
import { drainDeletions, flushDeletions } from "../../actions/messages/deleteMany.ts";
import { storeDeletions } from "../../actions/messages/unfinished.ts";
import type { Id, Message } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { myId, seemsConnected } from "../../store/users/session.ts";
import { attempt } from "../../ui/toast.tsx";

/** Time to undo a deletion. Other people still see the message. */
export const UNDO_MS = 5000;
const POLL_INTERVAL_MS = 1000;

const [leaving, setLeaving] = createStore<Record<Id, boolean>>({});
/** The messages that leave together. They have no rows, because one toast offers to keep them all. */
const [hidden, setHidden] = createSignal(new Set<Id>());

/** Messages that are deleted, and kept, together. */
interface Deletion {
  ids: Id[];
  /** The messages whose request hasn't started. */
  queue: Set<Message>;
  timer?: ReturnType<typeof setTimeout>;
  /** Removes the deletion from the browser's storage, from which the next page would send it. */
  forget: () => void;
  /** Called when it's too late for an undo. */
  onStart?: () => void;
}

const deletions = new Set<Deletion>();
const deletionOf = (id: Id) => [...deletions].find(({ ids }) => ids.includes(id));

/** Return whether a message is about to be deleted. */
export function isLeaving(id: Id): boolean {
  return leaving[id] ?? false;
}

/** Return the IDs that have a row in the timeline. */
export function withoutHidden(ids: Id[]): Id[] {
  return hidden().size ? ids.filter((id) => !hidden().has(id)) : ids;
}

/** Show the messages again that still exist. */
function end(deletion: Deletion): void {
  clearTimeout(deletion.timer);
  deletion.queue.clear();
  if (!deletions.delete(deletion)) return;
  batch(() => {
    setLeaving(produce((all) => deletion.ids.forEach((id) => delete all[id])));
    if (deletion.ids.length > 1) setHidden(new Set([...hidden()].filter((id) => !deletion.ids.includes(id))));
  });
}

async function finish(deletion: Deletion, run: (queue: Set<Message>) => Promise<unknown>): Promise<void> {
  clearTimeout(deletion.timer);
  deletion.timer = undefined;
  deletion.onStart?.();
  await attempt(() => run(deletion.queue));
  end(deletion);
  // A closing page can fail its requests, but it runs no more timers.
  setTimeout(deletion.forget, 100);
}

/** Offline, a deletion waits. It would fail, and the user may not be there to see the messages return. */
function startAfter(deletion: Deletion, delayMs: number, userId: Id): void {
  deletion.timer = setTimeout(() => {
    if (myId() !== userId) end(deletion);
    else if (seemsConnected()) void finish(deletion, drainDeletions);
    else startAfter(deletion, POLL_INTERVAL_MS, userId);
  }, delayMs);
}

/** Delete messages of one channel after a few seconds, or at once if the page closes meanwhile. */
export function removeSoon(messages: Message[], onStart?: () => void): void {
  const earlier = deletionOf(messages[0]?.id ?? "");
  // Asking again skips the wait.
  if (earlier?.timer) void finish(earlier, drainDeletions);
  if (earlier) return;
  const ids = messages.map(({ id }) => id);
  // A phone can end the page without an event.
  const forget = storeDeletions(messages, serverNow() + UNDO_MS);
  const deletion: Deletion = { ids, queue: new Set(messages), forget, onStart };
  startAfter(deletion, UNDO_MS, myId());
  deletions.add(deletion);
  batch(() => {
    if (ids.length > 1) setHidden(new Set([...hidden(), ...ids]));
    setLeaving(Object.fromEntries(ids.map((id) => [id, true])));
  });
}

/** Keep a message that was about to be deleted, and those that were to go with it. */
export function keepMessage(id: Id): void {
  const deletion = deletionOf(id);
  if (!deletion) return;
  deletion.forget();
  end(deletion);
}

export const hasWaitingDeletions = (): boolean => deletions.size > 0;

/** Send all waiting deletions now, because the page or the session is about to end. */
export async function finishDeletions(): Promise<void> {
  await Promise.all([...deletions].map((deletion) => finish(deletion, flushDeletions)));
}

addEventListener("pagehide", () => void finishDeletions());
