// Reads a channel's whole history, without keeping it in the store.
import { request } from "../../api/client.ts";
import type { Id, Message } from "../../core/api/types.ts";

const PAGE = 100;

/** Yield all messages in pages, the oldest first. */
export async function* readHistory(channelId: Id): AsyncGenerator<Message[]> {
  let after: Id | undefined = "0";
  while (after) {
    const newestFirst: Message[] = await request("GET", `/channels/${channelId}/messages`, { query: { after, limit: PAGE } });
    // A page can be short without being the last one, so only an empty page ends the history.
    after = newestFirst[0]?.id;
    yield newestFirst.reverse();
  }
}
