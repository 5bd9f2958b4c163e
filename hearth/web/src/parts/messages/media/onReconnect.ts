// Retries failed downloads when the connection returns.
import { createEffect, on } from "solid-js";
import { retryCount } from "../../../ui/loading/images.ts";

export function onReconnect(retry: () => void): void {
  createEffect(on(retryCount, retry, { defer: true }));
}
