// Saves notification settings.
import { request } from "../../api/client.ts";
import type { Id } from "../../core/api/types.ts";

/** Change the notification settings of a guild, or of DMs with "@me". */
export async function changeNotifications(guildId: Id, change: Record<string, unknown>): Promise<void> {
  await request("PATCH", `/users/@me/guilds/${guildId}/settings`, { body: change });
}
