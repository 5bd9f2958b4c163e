// Reads and changes a community's greeting for new members.
import { request } from "../../api/client.ts";
import type { GuildGreetingObject } from "../../core/api/schema.ts";
import type { Id } from "../../core/api/types.ts";

export function getGreeting(guildId: Id): Promise<GuildGreetingObject | undefined> {
  return request("GET", `/guilds/${guildId}/greeting`);
}

/** Without a channel, the greeting is a DM from this user. */
export function saveGreeting(guildId: Id, text: string, channel_id: Id | null): Promise<GuildGreetingObject> {
  return request("PUT", `/guilds/${guildId}/greeting`, { body: { text, channel_id } });
}

export async function deleteGreeting(guildId: Id): Promise<void> {
  await request("DELETE", `/guilds/${guildId}/greeting`);
}
