// Messages that are deleted without a question. For a few seconds, their author can take that back.
import { createStore, produce } from "solid-js/store";
import { remove } from "../../actions/messages/messages.ts";
import type { Id, Message } from "../../core/api/types.ts";
import { attempt } from "../../ui/toast.tsx";

/** Time to undo a deletion. Other people still see the message. */
export const UNDO_MS = 5000;

const [leaving, setLeaving] = createStore<Record<Id, boolean>>({});
const timers = new Map<Id, { message: Message; timer: ReturnType<typeof setTimeout> }>();

/** Return whether a message is about to be deleted. */
export function isLeaving(id: Id): boolean {
  return leaving[id] ?? false;
}

function finish(id: Id, isPageClosing = false): void {
  const waiting = timers.get(id);
  if (!waiting) return;
  clearTimeout(waiting.timer);
  timers.delete(id);
  // If the server refuses, the message is shown again.
  void attempt(() => remove(waiting.message, isPageClosing)).then(() => setLeaving(produce((all) => void delete all[id])));
}

/** Delete a message after a few seconds, or at once if the page closes meanwhile. */
export function removeSoon(message: Message): void {
  if (timers.has(message.id)) return finish(message.id);
  setLeaving(message.id, true);
  timers.set(message.id, { message, timer: setTimeout(() => finish(message.id), UNDO_MS) });
}

/** Keep a message that was about to be deleted. */
export function keepMessage(id: Id): void {
  clearTimeout(timers.get(id)?.timer);
  timers.delete(id);
  setLeaving(produce((all) => void delete all[id]));
}

addEventListener("pagehide", () => [...timers.keys()].forEach((id) => finish(id, true)));
