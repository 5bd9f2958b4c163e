// Retries failed downloads when the connection returns.
import { createEffect, on } from "solid-js";
import { session } from "../../../store/users/session.ts";

export function onReconnect(retry: () => void): void {
  const connection = () => session.connection;
  createEffect(on(connection, (state) => state === "ready" && retry(), { defer: true }));
}
