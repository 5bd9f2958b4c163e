// Requests behind the lists of pins, mentions and reactions.
import { request } from "../../api/client.ts";
import type { Emoji, Id, Message, User } from "../../core/api/types.ts";
import { learn } from "../../store/users/users.ts";
import { emojiPath } from "./unfinished.ts";

export async function listPins(channelId: Id): Promise<Message[]> {
  const reply = await request<{ items: { message: Message }[] }>("GET", `/channels/${channelId}/messages/pins`);
  return reply.items.map((item) => item.message);
}

/** Return the latest messages that mention the person, the newest first. */
export async function listMentions(
  filter: { guild_id?: Id; roles: boolean; everyone: boolean },
  count: number,
): Promise<Message[]> {
  const found: Message[] = [];
  while (found.length < count) {
    const limit = Math.min(100, count - found.length);
    const page = await request<Message[]>("GET", "/users/@me/mentions", {
      query: { ...filter, limit, before: found.at(-1)?.id },
    });
    found.push(...page);
    if (page.length < limit) break;
  }
  for (const message of found) learn(message.author);
  return found;
}

/** Remove a message from the list of mentions. */
export async function dismissMention(messageId: Id): Promise<void> {
  await request("DELETE", `/users/@me/mentions/${messageId}`);
}

export async function restoreMention(messageId: Id): Promise<void> {
  await request("PUT", `/users/@me/mentions/${messageId}`);
}

/** Remove another user's reaction. */
export async function removeReaction(message: Message, emoji: Emoji, userId: Id): Promise<void> {
  await request("DELETE", `/channels/${message.channel_id}/messages/${message.id}/reactions/${emojiPath(emoji)}/${userId}`);
}

/** Remove everyone's reactions with one emoji, or with any. */
export async function clearReactions(message: Message, emoji?: Emoji): Promise<void> {
  if (emoji) await request("DELETE", `/channels/${message.channel_id}/messages/${message.id}/reactions/${emojiPath(emoji)}`);
  else await request("DELETE", `/channels/${message.channel_id}/messages/${message.id}/reactions`);
}

/** Return people who reacted with an emoji, by ID. */
export async function listReactors(message: Message, emoji: Emoji, query: { limit: number; after?: Id }): Promise<User[]> {
  const found = await request<User[]>(
    "GET",
    `/channels/${message.channel_id}/messages/${message.id}/reactions/${emojiPath(emoji)}`,
    { query },
  );
  found.forEach(learn);
  return found;
}
