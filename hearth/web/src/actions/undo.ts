// Takes actions of moderators back, and deletes a person's recent messages.
import { request } from "../api/client.ts";
import type { Id } from "../core/types.ts";
import { OWN_ACTIONS, type Undone } from "../core/undo.ts";

/** Delete what a person wrote in the last hour, in all channels that the caller moderates. Return the number. */
export async function deleteLastHour(guildId: Id, userId: Id, reason: string): Promise<number> {
  const body = { user_id: userId, seconds: 3600 };
  return (await request<{ deleted: number }>("POST", `/guilds/${guildId}/messages/bulk-delete`, { reason, body })).deleted;
}

/** Take back the caller's latest action of one kind against each of these people. */
export function undoMine(guildId: Id, what: keyof typeof OWN_ACTIONS, userIds: Id[]): Promise<Undone> {
  return request<Undone>("POST", `/guilds/${guildId}/actions/@me/undo`, { body: { action_type: OWN_ACTIONS[what], user_ids: userIds } });
}
