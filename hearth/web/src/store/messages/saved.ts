// Messages that the person saved for later. Loaded when the first one is shown or saved.
import { createStore, reconcile } from "solid-js/store";
import type { Id, Message } from "../../core/api/types.ts";
import { addStore } from "../index.ts";

export interface SavedMessage {
  /** Null if the message was deleted, or if the person can't read it any more. */
  message: Message | null;
  save_data: {
    channel_id: Id;
    message_id: Id;
    guild_id: Id | null;
    saved_at: string;
    due_at: string | null;
    author_summary: string;
    message_summary: string;
  };
}

/** `list` is null until it was loaded. */
const [saved, setSaved] = createStore<{ list: SavedMessage[] | null }>({ list: null });
export { saved };

let changes = 0;
/** Return the number of events about saved messages. */
export const savedChanges = (): number => changes;

export function noteSaved(list: SavedMessage[]): void {
  setSaved("list", reconcile(list));
}

const without = (all: SavedMessage[] | null, id: Id) => all?.filter((one) => one.save_data.message_id !== id) ?? null;

function put(d: SavedMessage): void {
  changes += 1;
  const { message_id } = d.save_data;
  const known = saved.list?.some((one) => one.save_data.message_id === message_id);
  if (known) setSaved("list", (all) => all?.map((one) => (one.save_data.message_id === message_id ? d : one)) ?? null);
  else setSaved("list", (all) => all && [d, ...all]);
}

/** Keep the entry of a deleted message, without its text. */
function lose(id: Id): void {
  setSaved("list", (all) => all?.map((one) => (one.save_data.message_id === id ? { ...one, message: null } : one)) ?? null);
}

addStore({
  reducers: {
    READY: () => setSaved("list", null),
    SAVED_MESSAGE_CREATE: put,
    MESSAGE_REMINDER_DUE: put,
    SAVED_MESSAGE_DELETE(d: { message_id: Id }) {
      changes += 1;
      setSaved("list", (all) => without(all, d.message_id));
    },
    MESSAGE_UPDATE(d: Partial<Message> & { id: Id }) {
      const { reactions: _, nonce: __, ...rest } = d;
      if (saved.list) setSaved("list", (entry) => entry.message?.id === d.id, "message", rest);
    },
    MESSAGE_DELETE: (d: { id: Id }) => lose(d.id),
    MESSAGE_DELETE_BULK: (d: { ids: Id[] }) => d.ids.forEach(lose),
  },
});
