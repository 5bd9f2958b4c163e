// Finds the messages with images, files or links. The search route checks the permissions.
import { request } from "../../../api/client.ts";
import type { Channel, Id, Message } from "../../../core/api/types.ts";
import { expectThreads } from "../../../store/guilds/channels.ts";
import { isAgeConfirmed } from "../../../store/moderation/ageConfirmation.ts";
import { learn } from "../../../store/users/users.ts";

const PAGE_SIZE = 25;

/** A conversation, a whole community, or the posts of one of its forums. */
export type MediaPlace = { channelId: Id } | { guildId: Id; forumId?: Id };

interface Results {
  threads?: Channel[];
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

/** Return the messages that have one of some things, before an ID, or the seconds to wait while the server builds its index. */
export async function findMedia(place: MediaPlace, has: string[], before?: Id): Promise<MediaPage | { retry_after: number }> {
  const path = "channelId" in place ? `/channels/${place.channelId}` : `/guilds/${place.guildId}`;
  const within = "guildId" in place && { channel_id: place.forumId, include_nsfw: isAgeConfirmed(place.guildId) || undefined };
  const noteThreads = expectThreads();
  const reply = await request<Results | { retry_after: number }>("GET", `${path}/messages/search`, {
    query: { has, max_id: before, limit: PAGE_SIZE, ...within },
    limited: () => {},
  });
  if ("retry_after" in reply) return reply;
  noteThreads(reply.threads ?? []);
  const messages = reply.messages.flat();
  for (const message of messages) learn(message.author);
  return { messages, hasMore: reply.total_results > PAGE_SIZE, isBehind: reply.doing_deep_historical_index ?? false };
}
