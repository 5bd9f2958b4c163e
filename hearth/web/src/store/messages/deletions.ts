// Tells a component that the message which it refers to has been deleted, even if no timeline holds that message.
import { type Accessor, createSignal, onCleanup } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { addStore } from "../index.ts";

const watchers = new Set<(ids: Id[], isDeleted: boolean) => void>();

/** Return whether a message was deleted since the calling component mounted. */
export function watchDeletion(messageId: Id): Accessor<boolean> {
  const [isDeleted, setDeleted] = createSignal(false);
  function watcher(ids: Id[], deleted: boolean): void {
    if (ids.includes(messageId)) setDeleted(deleted);
  }
  watchers.add(watcher);
  onCleanup(() => watchers.delete(watcher));
  return isDeleted;
}

function notify(ids: Id[], isDeleted = true): void {
  for (const watcher of watchers) watcher(ids, isDeleted);
}

addStore({
  reducers: {
    MESSAGE_DELETE: (d: { id: Id }) => notify([d.id]),
    MESSAGE_DELETE_BULK: (d: { ids: Id[] }) => notify(d.ids),
    MESSAGES_RESTORE: (d: { ids: Id[] }) => notify(d.ids, false),
  },
});
