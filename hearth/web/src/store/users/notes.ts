// Notes about people, which only their author sees.
import { createStore, reconcile } from "solid-js/store";
import type { Id } from "../../core/api/types.ts";
import type { Reducers } from "../events.ts";

const [notes, setNotes] = createStore<Record<Id, string>>({});
export { notes };

export const reducers: Reducers = {
  READY: (d: { notes?: Record<Id, string> }) => setNotes(reconcile(d.notes ?? {})),
  USER_NOTE_UPDATE: (d: { id: Id; note: string }) => setNotes(d.id, d.note),
};
