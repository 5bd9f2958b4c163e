// IDs of channels that the server would not show. Every other unknown ID may be a thread that is not loaded yet.
import { createStore, reconcile } from "solid-js/store";
import type { Id } from "../../core/api/types.ts";
import type { Reducers } from "../events.ts";

const [unknown, setUnknown] = createStore<Record<Id, boolean>>({});

export const isUnknown = (id: Id): boolean => unknown[id] ?? false;

export const noteUnknown = (id: Id): void => setUnknown(id, true);

export const reducers: Reducers = {
  READY: () => setUnknown(reconcile({})),
  CHANNEL_DELETE: (d: { id: Id }) => noteUnknown(d.id),
  THREAD_DELETE: (d: { id: Id }) => noteUnknown(d.id),
};
