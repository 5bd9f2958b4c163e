// Finds out whether a message that a report or an alert refers to still exists.
import { request } from "../../api/client.ts";
import type { Id, Message } from "../../core/api/types.ts";
import { channels } from "../../store/guilds/channels.ts";
import { messages } from "../../store/messages/messages.ts";
import { findMoved } from "./moves.ts";

export async function messageExists(channelId: Id, messageId: Id): Promise<boolean> {
  if (messages[messageId]) return true;
  // A long queue may have to wait for the rate limit, which is nothing to tell the user.
  const options = { query: { around: messageId, limit: 1 }, limited: () => {} };
  const nearest = await request<Message[]>("GET", `/channels/${channelId}/messages`, options);
  if (nearest.some(({ id }) => id === messageId)) return true;
  const guildId = channels[channelId]?.guild_id;
  return guildId !== undefined && (await findMoved(guildId, messageId)).message !== null;
}
