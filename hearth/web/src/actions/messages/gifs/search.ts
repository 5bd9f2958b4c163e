// Finds GIFs at the server's provider, and in the messages of a community or DM.
import { request } from "../../../api/client.ts";
import type { Gif } from "../../../core/messages/gifs/gif.ts";
import { gifsIn, uniqueGifs } from "../../../core/messages/gifs/collect.ts";
import { compare } from "../../../core/api/snowflake.ts";
import type { Channel, Message } from "../../../core/api/types.ts";
import { messages, stretches } from "../../../store/messages/messages.ts";
import { isBlocked } from "../../../store/users/relationships.ts";
import { sourceGate } from "../../../store/moderation/ageGate.ts";
import { allowedProvider, directProvider } from "../../../store/messages/gifs/consent.ts";
import { searchProvider } from "./direct.ts";

export function searchGifs(q: string, page: number, signal: AbortSignal): Promise<{ gifs: Gif[]; has_more: boolean }> {
  const provider = allowedProvider();
  if (provider) return searchProvider(provider, q, page);
  return request("GET", "/gifs", { query: { q, page }, signal });
}

/** Return the GIFs that were posted last. Loaded messages fill in where the search index is behind or unavailable. */
export async function sharedGifs(channel: Channel): Promise<Gif[]> {
  const scope = channel.guild_id ? `/guilds/${channel.guild_id}` : `/channels/${channel.id}`;
  const searches = [{ attachment_extension: ["gif", "webp"] }, { embed_type: ["gif", "image"] }].map((query) =>
    request<{ messages?: Message[][] }>("GET", `${scope}/messages/search`, { query }).catch(() => undefined),
  );
  const indexed = (await Promise.all(searches)).flatMap((result) => result?.messages?.flat() ?? []);
  const loaded = stretches[channel.id]?.ids.flatMap((id) => messages[id] ?? []) ?? [];
  const newestFirst = [...indexed, ...loaded].sort((a, b) => compare(b.id, a.id));
  return uniqueGifs(
    newestFirst
      .filter((message) => !isBlocked(message.author.id) && !sourceGate(message))
      .flatMap((message) => gifsIn(message, directProvider())),
  );
}
