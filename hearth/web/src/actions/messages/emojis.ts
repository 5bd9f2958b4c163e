// Creates, renames and deletes a guild's emoji.
import { request } from "../../api/client.ts";
import type { Emoji, Id } from "../../core/api/types.ts";

/** Return a guild's emoji. People who can create emoji also get the creator of each. */
export function listEmojis(guildId: Id): Promise<Emoji[]> {
  return request<Emoji[]>("GET", `/guilds/${guildId}/emojis`);
}

/** Create an emoji from a data URI. */
export async function createEmoji(guildId: Id, name: string, image: string): Promise<void> {
  await request("POST", `/guilds/${guildId}/emojis`, { body: { name, image } });
}

export async function renameEmoji(guildId: Id, emojiId: Id, name: string): Promise<void> {
  await request("PATCH", `/guilds/${guildId}/emojis/${emojiId}`, { body: { name } });
}

export async function setEmojiRoles(guildId: Id, emojiId: Id, roles: Id[]): Promise<void> {
  await request("PATCH", `/guilds/${guildId}/emojis/${emojiId}`, { body: { roles } });
}

export async function deleteEmoji(guildId: Id, emojiId: Id): Promise<void> {
  await request("DELETE", `/guilds/${guildId}/emojis/${emojiId}`);
}
