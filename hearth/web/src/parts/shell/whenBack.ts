// Loads what failed without a connection again, once the server is back.
import { createEffect, on, type Resource } from "solid-js";
import { session } from "../../store/users/session.ts";

/** Load a resource again after each reconnect, if its last attempt failed. */
export function againWhenBack(found: Resource<unknown>, refetch: () => unknown): void {
  createEffect(on(() => session.connection === "ready", (ready) => void (ready && found.error && refetch())));
}
