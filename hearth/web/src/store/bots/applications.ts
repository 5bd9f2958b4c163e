// The applications that the person owns. They are loaded when their settings open.
import { createEffect, createRoot } from "solid-js";
import { createStore, reconcile } from "solid-js/store";
import type { Application } from "../../core/bots/applications.ts";
import type { Id } from "../../core/api/types.ts";
import { session } from "../users/session.ts";

const [owned, setOwned] = createStore<{ list: Application[] | null }>({ list: null });

/** Return the applications, or null until they are loaded. */
export const applications = (): Application[] | null => owned.list;

export const applicationOf = (id: Id | undefined): Application | undefined => owned.list?.find((one) => one.id === id);

export function setApplications(list: Application[]): void {
  setOwned("list", reconcile(list, { key: "id" }));
}

export function patchApplication(id: Id, change: Partial<Application>): void {
  const at = owned.list?.findIndex((one) => one.id === id) ?? -1;
  if (at >= 0) setOwned("list", at, change);
}

// The next person who logs in must not see them.
createRoot(() => {
  createEffect(() => {
    if (session.phase === "out") setOwned("list", null);
  });
});
