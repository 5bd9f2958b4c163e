// Search in the messages of a guild, or of one private channel.
import { request } from "../../api/client.ts";
import { reasonOf } from "../../core/api/refusal.ts";
import { asksAnything, queryOf } from "../../core/messages/search.ts";
import type { Channel, Message } from "../../core/api/types.ts";
import { noteThreads } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { isAgeConfirmed } from "../../store/moderation/ageConfirmation.ts";
import { type Search, search, setSearch } from "../../store/messages/search.ts";
import { learn } from "../../store/users/users.ts";

interface Found {
  messages: Message[][];
  total_results: number;
  threads?: Channel[];
}

/** Reply of a server that has no index yet. */
interface NotYet {
  documents_indexed?: number;
  retry_after: number;
}

/** Number of the last search; results of earlier ones are ignored. */
let last = 0;

/** Search for the current words and filters, changed by `change`. Without an index, it tries again by itself. */
export async function find(change: Partial<Pick<Search, "text" | "filters" | "sort" | "page">> = {}): Promise<void> {
  last += 1;
  const run = last;
  setSearch({ page: 0, ...change });
  const { scope, text, filters, sort, page } = search;
  if (!scope || !asksAnything(text, filters)) return setSearch({ phase: "idle", messages: [], total: 0 });
  setSearch({ phase: "looking" });
  const path = guilds[scope] ? `/guilds/${scope}/messages/search` : `/channels/${scope}/messages/search`;
  try {
    const reply = await request<Found | NotYet>("GET", path, { query: { ...queryOf(text, filters, sort, page), include_nsfw: isAgeConfirmed(scope) || undefined } });
    if (run !== last) return;
    if ("retry_after" in reply) {
      setSearch({ phase: "indexing", indexed: reply.documents_indexed ?? 0, messages: [], total: 0 });
      setTimeout(() => run === last && search.phase === "indexing" && void find({ page }), reply.retry_after * 1000);
      return;
    }
    noteThreads(reply.threads ?? []);
    const messages = reply.messages.flat();
    for (const message of messages) for (const user of [message.author, ...message.mentions]) learn(user);
    setSearch({ phase: "there", messages, total: reply.total_results });
  } catch (error) {
    if (run === last) setSearch({ phase: "failed", fault: reasonOf(error) });
  }
}
