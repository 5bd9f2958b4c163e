// Communities that the user has deleted or transferred, and can still get back.
import { request } from "../../api/client.ts";
import type { FormerGuildObject, FormerGuildsObject } from "../../core/api/schema.ts";
import type { Id } from "../../core/api/types.ts";
import { staying } from "../../store/shell/place.ts";

export async function listFormerGuilds(): Promise<FormerGuildObject[]> {
  return (await request<FormerGuildsObject>("GET", "/users/@me/former-guilds")).guilds;
}

export async function restoreGuild(guildId: Id, password: string): Promise<void> {
  await request("POST", `/users/@me/former-guilds/${guildId}/restore`, { body: { password } });
  staying(guildId);
}

export async function eraseGuild(guildId: Id, password: string): Promise<void> {
  await request("POST", `/users/@me/former-guilds/${guildId}/erase`, { body: { password } });
}
