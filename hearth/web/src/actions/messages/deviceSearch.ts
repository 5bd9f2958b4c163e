// Searches an encrypted conversation by reading its history backward. The server learns at most the dates.
import { request } from "../../api/client.ts";
import { compare } from "../../core/api/snowflake.ts";
import type { Id, Message } from "../../core/api/types.ts";
import { PAGE, queryOf } from "../../core/messages/search.ts";
import { messageMatcher } from "../../core/messages/searchMatch.ts";
import { search, setSearch } from "../../store/messages/search.ts";
import { isUserMessage } from "../../store/notifications/alerts.ts";
import { learn } from "../../store/users/users.ts";

const HISTORY_PAGE = 100;
/** The search then waits for the user, because each message costs data and battery. */
const MAX_PAGES_PER_STEP = 20;

/** Add the next results of the current search, as long as it `isCurrent`. */
export async function searchOlder(channelId: Id, isCurrent: () => boolean): Promise<void> {
  const { text, filters } = search;
  const isMatch = messageMatcher(text, filters);
  const { min_id: after = "0", max_id: newest } = queryOf(text, filters, "newest") as { min_id?: Id; max_id?: Id };
  const enough = search.messages.length + PAGE;
  for (let pages = 0; pages < MAX_PAGES_PER_STEP && search.messages.length < enough; pages += 1) {
    const query = { before: search.oldestId ?? newest, limit: HISTORY_PAGE };
    const page = await request<Message[]>("GET", `/channels/${channelId}/messages`, { query });
    if (!isCurrent()) return;
    const inRange = page.filter(({ id }) => compare(id, after) > 0);
    if (inRange.some(({ sealed }) => sealed?.status === "locked")) setSearch({ hasSkipped: true });
    const found = inRange.filter((message) => isUserMessage(message) && isMatch(message));
    for (const { author } of found) learn(author);
    if (found.length) setSearch({ messages: [...search.messages, ...found], total: search.total + found.length });
    // A page can be short without being the last one.
    if (!page.length || inRange.length < page.length) return setSearch({ scan: "complete" });
    setSearch({ oldestId: page.at(-1)?.id });
  }
  setSearch({ scan: "paused" });
}
