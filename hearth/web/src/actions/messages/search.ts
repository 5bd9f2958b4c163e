// Search in the messages and titles of a guild, of one private channel, or of all.
import { request } from "../../api/client.ts";
import { reasonOf, Refusal } from "../../core/api/refusal.ts";
import { asksAnything, PAGE, queryOf } from "../../core/messages/search.ts";
import type { Channel, Id, Message, User } from "../../core/api/types.ts";
import { channels, expectThreads, privateList } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { isAgeConfirmed } from "../../store/moderation/ageConfirmation.ts";
import { isOnDevice, type Search, search, setSearch } from "../../store/messages/search.ts";
import { isBlocked } from "../../store/users/relationships.ts";
import { learn } from "../../store/users/users.ts";
import { search as words } from "../../i18n/search.ts";
import { searchOlder } from "./deviceSearch.ts";

interface Found {
  messages: Message[][];
  total_results: number;
  threads?: Channel[];
  next_cursor?: string | null;
  titles?: Channel[];
  has_more_titles?: boolean;
  channels?: (Channel & { recipients: User[] })[];
  unavailable_ids?: Id[];
  indexing_ids?: Id[];
  documents_indexed?: number;
  doing_deep_historical_index?: boolean;
}

/** Reply of a server that has no index yet. */
interface NotYet {
  documents_indexed?: number;
  retry_after: number;
}

/** Number of the last search; results of earlier ones are ignored. */
let last = 0;

const INDEX_POLL_MS = 2000;

/** Stands for the cursor of a page from `fetchByOffset`. */
const BY_OFFSET = "offset";

/** Search all communities and DMs once, without a change to the search panel. */
export function searchEverywhere(query: Record<string, string | number | boolean | Id[]>): Promise<Found> {
  return request<Found>("GET", "/users/@me/messages/search", { query: { ...query, nsfw_guild_id: Object.keys(guilds).filter(isAgeConfirmed) } });
}

/** Return whether other places have results for a search that found nothing in its own, or undefined if that's unknown. */
async function hasResultsElsewhere(): Promise<boolean | undefined> {
  const { text, filters, sort } = search;
  if (filters.some(({ kind }) => kind === "in")) return false;
  const reply = await searchEverywhere({ ...queryOf(text, filters, sort), limit: 1 }).catch(() => undefined);
  if (reply?.total_results || reply?.titles?.length) return true;
  return reply && !reply.unavailable_ids?.length && !reply.indexing_ids?.length ? false : undefined;
}

/** Fetch a page. During an outage, the route for one guild or DM may still work. */
async function fetchPage(): Promise<Found> {
  const { text, filters, sort, page } = search;
  const scope = search.everywhere ? null : search.scope;
  const [query, cursor] = [queryOf(text, filters, sort), search.cursors?.[page - 1]];
  const fallBack = () => (scope ? fetchByOffset(scope, query, page) : fetchOpenPlace(query, page));
  if (cursor === BY_OFFSET) return fallBack();
  const within = scope && (guilds[scope] ? { guild_id: scope } : { channel_id: [scope] });
  const confirmed = (scope ? [scope] : Object.keys(guilds)).filter(isAgeConfirmed);
  try {
    const found = await request<Found>("GET", "/users/@me/messages/search", { query: { ...query, ...within, cursor, nsfw_guild_id: confirmed } });
    if (!scope || !found.unavailable_ids?.length) return found;
  } catch (error) {
    if (!(error instanceof Refusal && error.status === 503)) throw error;
    // One place's results can't continue those of all places.
    if (!scope && page) throw new Error(words.notEverywhere);
  }
  return fallBack();
}

/** The guild or DM of the first page from `fetchOpenPlace`. The user may open another before the next page. */
let openPlace: Id | null = null;

/** Stand in for a search of everything: search the open guild or DM, and report all others as unavailable. */
async function fetchOpenPlace(query: ReturnType<typeof queryOf>, page: number): Promise<Found> {
  const scope = (openPlace = (page && openPlace) || search.scope);
  const isElsewhere = search.filters.some(({ kind, value }) => kind === "in" && (channels[value]?.guild_id ?? value) !== scope);
  if (!scope || isElsewhere) throw new Error(words.notEverywhere);
  const others = [...Object.keys(guilds), ...privateList().map((dm) => dm.id)].filter((id) => id !== scope);
  return { ...(await fetchByOffset(scope, query, page)), unavailable_ids: others };
}

async function fetchByOffset(scope: Id, query: ReturnType<typeof queryOf>, page: number): Promise<Found> {
  const path = guilds[scope] ? `/guilds/${scope}/messages/search` : `/channels/${scope}/messages/search`;
  const reply = await request<Found | NotYet>("GET", path, { query: { ...query, offset: page * PAGE, include_nsfw: isAgeConfirmed(scope) || undefined } });
  if ("retry_after" in reply) return { ...reply, messages: [], total_results: 0, indexing_ids: [scope] };
  const remaining = reply.total_results - page * PAGE;
  const messages = reply.messages.filter(([one]) => one && (!isBlocked(one.author.id) || query.author_id));
  // These routes find no titles, so the results count as incomplete.
  return { ...reply, messages, total_results: remaining, next_cursor: remaining > PAGE ? BY_OFFSET : null, doing_deep_historical_index: true };
}

/** Return a reply's messages and DMs as the stores have them, and learn their users. */
export function readResults(reply: Found): { messages: Message[]; dms: Channel[] } {
  const { channels: dms = [] } = reply;
  const messages = reply.messages.flat().map((one) => ({ ...one, guild_id: channels[one.channel_id]?.guild_id }));
  for (const user of [...messages.flatMap((one) => [one.author, ...one.mentions]), ...dms.flatMap((dm) => dm.recipients)]) learn(user);
  return { messages, dms: dms.map(({ recipients, ...dm }) => ({ ...dm, recipient_ids: recipients.map((user) => user.id) })) };
}

function showPage(reply: Found, page: number): void {
  const { titles = [] } = reply;
  const { messages, dms } = readResults(reply);
  // A cursor skips what an earlier page lacked, so gaps count until the search starts over.
  const gaps = (before: Id[] = [], now: Id[] = []) => [...new Set([...(page ? before : []), ...now])];
  setSearch({
    phase: reply.indexing_ids?.length && !messages.length && !titles.length ? "indexing" : "there",
    messages,
    total: page * PAGE + reply.total_results,
    cursors: [...(search.cursors ?? []).slice(0, page), ...(reply.next_cursor ? [reply.next_cursor] : [])],
    titles: titles.map((thread) => thread.id),
    hasMoreTitles: reply.has_more_titles,
    titlesExpanded: false,
    dms,
    unavailable: gaps(search.unavailable, reply.unavailable_ids),
    unindexed: gaps(search.unindexed, reply.indexing_ids),
    indexed: reply.documents_indexed ?? 0,
    isBehind: reply.doing_deep_historical_index,
  });
}

/** Search an encrypted conversation from where its search has paused. */
export async function continueOnDevice(): Promise<void> {
  last += 1;
  const run = last;
  const isCurrent = () => run === last && search.scan === "running";
  setSearch({ phase: "there", scan: "running", fault: "" });
  try {
    await searchOlder(search.scope as Id, isCurrent);
  } catch (error) {
    if (isCurrent()) setSearch({ scan: "paused", fault: reasonOf(error) });
  }
}

export function pauseOnDevice(): void {
  if (search.scan === "running") setSearch({ scan: "paused" });
}

/** Search for the current words and filters, changed by `change`. Without an index, it tries again by itself. */
export async function find(change: Partial<Pick<Search, "text" | "filters" | "sort" | "page">> = {}, { quiet = false } = {}): Promise<void> {
  last += 1;
  const run = last;
  setSearch({ page: 0, isStale: false, scan: undefined, oldestId: undefined, hasSkipped: false, ...change });
  const { scope, everywhere, text, filters, page } = search;
  if (!page) setSearch({ cursors: [] });
  if (!(scope || everywhere) || !asksAnything(text, filters)) return setSearch({ phase: "idle", messages: [], titles: [], total: 0 });
  if (isOnDevice()) {
    setSearch({ page: 0, messages: [], titles: [], total: 0, elsewhere: false, unavailable: [], unindexed: [], isBehind: false });
    return continueOnDevice();
  }
  if (!quiet) setSearch({ phase: "looking" });
  // A change of the scope or the account resets the search, which is then idle.
  const isCurrent = () => run === last && search.phase !== "idle";
  try {
    const noteThreads = expectThreads();
    const reply = await fetchPage();
    const isEmptyHere = !everywhere && !page && !reply.total_results && !reply.titles?.length && !reply.indexing_ids?.length;
    const elsewhere = isEmptyHere && isCurrent() && (await hasResultsElsewhere());
    if (!isCurrent()) return;
    setSearch({ elsewhere });
    noteThreads([...(reply.threads ?? []), ...(reply.titles ?? [])]);
    showPage(reply, page);
    if (search.phase === "indexing") setTimeout(() => isCurrent() && void find({ page }, { quiet: true }), INDEX_POLL_MS);
  } catch (error) {
    if (isCurrent()) setSearch({ phase: "failed", fault: reasonOf(error) });
  }
}
