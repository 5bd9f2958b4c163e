// Finds a conversation's images and videos. The search route checks the permissions.
import { request } from "../../../api/client.ts";
import type { Id, Message } from "../../../core/api/types.ts";
import { learn } from "../../../store/users/users.ts";

const PAGE_SIZE = 25;

interface Results {
  messages: Message[][];
  total_results: number;
  doing_deep_historical_index?: boolean;
}

export interface MediaPage {
  /** The newest message comes first. */
  messages: Message[];
  hasMore: boolean;
  /** The index lags, so that messages may be missing. */
  isBehind: boolean;
}

/** Return the messages with media before an ID, or the seconds to wait while the server builds its index. */
export async function findMedia(channelId: Id, before?: Id): Promise<MediaPage | { retry_after: number }> {
  const reply = await request<Results | { retry_after: number }>("GET", `/channels/${channelId}/messages/search`, {
    query: { has: ["image", "video"], max_id: before, limit: PAGE_SIZE },
    limited: () => {},
  });
  if ("retry_after" in reply) return reply;
  const messages = reply.messages.flat();
  for (const message of messages) learn(message.author);
  return { messages, hasMore: reply.total_results > PAGE_SIZE, isBehind: reply.doing_deep_historical_index ?? false };
}
