// Save messages for later, and set reminders for them.
import { request } from "../../api/client.ts";
import type { Id, Message } from "../../core/api/types.ts";
import { apply } from "../../store/index.ts";
import { noteSaved, saved, type SavedMessage, savedChanges } from "../../store/messages/saved.ts";
import { learn } from "../../store/users/users.ts";
import { fresh } from "../shell/fresh.ts";

const path = (channelId: Id, messageId: Id) => `/users/@me/saved-messages/${channelId}/${messageId}`;

/** Load the saved messages, the last saved first. */
export async function loadSaved(): Promise<void> {
  const found = await fresh(() => request<SavedMessage[]>("GET", "/users/@me/saved-messages"), savedChanges);
  for (const { message } of found) if (message) learn(message.author);
  noteSaved(found);
}

/** Save a message. `dueMs` sets its reminder, null removes it, and undefined leaves it as it is. */
export async function save(message: Pick<Message, "id" | "channel_id">, dueMs?: number | null): Promise<void> {
  const due_at = dueMs ? new Date(dueMs).toISOString() : dueMs;
  apply("SAVED_MESSAGE_CREATE", await request<SavedMessage>("PUT", path(message.channel_id, message.id), { body: { due_at } }));
}

/** Save a message unless it's saved already. Return whether that changed anything. */
export async function saveOnce(message: Pick<Message, "id" | "channel_id">): Promise<boolean> {
  if (!saved.list) await loadSaved();
  if (saved.list?.some(({ save_data }) => save_data.message_id === message.id)) return false;
  await save(message);
  return true;
}

export async function unsave(channelId: Id, messageId: Id): Promise<void> {
  await request("DELETE", path(channelId, messageId));
  apply("SAVED_MESSAGE_DELETE", { channel_id: channelId, message_id: messageId });
}
