// Lists, creates, changes and deletes webhooks.
import { request } from "../../api/client.ts";
import { newKey } from "../../api/idempotency.ts";
import type { Id } from "../../core/api/types.ts";
import type { Webhook } from "../../core/webhooks/webhooks.ts";
import { noteWebhookChange } from "../../store/webhooks/webhooks.ts";

export interface WebhookForm {
  name?: string;
  /** A data URI, or null for no picture. */
  avatar?: string | null;
  channel_id?: Id;
}

/** Return the webhooks of a channel or, without one, of a guild. */
export function listWebhooks(guildId: Id, channelId?: Id): Promise<Webhook[]> {
  return request<Webhook[]>("GET", channelId ? `/channels/${channelId}/webhooks` : `/guilds/${guildId}/webhooks`);
}

export const getWebhook = (id: Id): Promise<Webhook> => request<Webhook>("GET", `/webhooks/${id}`);

/** Send a change. Lists load again at once, also if the event is late. */
async function change<T>(method: string, path: string, body?: object, key?: string): Promise<T> {
  const reply = await request<T>(method, path, { body, key });
  noteWebhookChange();
  return reply;
}

export const createWebhook = (channelId: Id, form: WebhookForm): Promise<Webhook> => change("POST", `/channels/${channelId}/webhooks`, form);

export const changeWebhook = (id: Id, form: WebhookForm): Promise<Webhook> => change("PATCH", `/webhooks/${id}`, form);

/** Each call has its own key, because the URL from an unconfirmed attempt may have leaked since. */
export const replaceAddress = (id: Id): Promise<Webhook> => change("POST", `/webhooks/${id}/token`, undefined, newKey());

export const deleteWebhook = (id: Id): Promise<void> => change("DELETE", `/webhooks/${id}`);

/** Delete the messages that a webhook posted in the last `seconds`, and return their number. */
export async function deleteMessagesOf(id: Id, seconds: number): Promise<number> {
  return (await request<{ deleted: number }>("POST", `/webhooks/${id}/bulk-delete`, { body: { seconds } })).deleted;
}
