// Counts the changes of webhooks, so that open lists load again. Tokens are never kept here.
import { createSignal } from "solid-js";
import { addStore } from "../index.ts";

const [webhookChanges, setChanges] = createSignal(0);
export { webhookChanges };

export function noteWebhookChange(): void {
  setChanges((count) => count + 1);
}

addStore({ reducers: { WEBHOOKS_UPDATE: noteWebhookChange } });
