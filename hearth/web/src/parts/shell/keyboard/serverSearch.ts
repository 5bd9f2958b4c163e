// Asks the server for what the user types into the search box, within a budget of requests for each word.
import { type Accessor, createEffect, createSignal, on, onCleanup } from "solid-js";
import {
  type BestMessages,
  hasUnloadedMembers,
  loadMembersNamed,
  loadThreadsAndMessages,
} from "../../../actions/shell/switcher.ts";
import type { Id } from "../../../core/api/types.ts";
import { listen } from "../../../store/index.ts";
import { seemsConnected } from "../../../store/users/session.ts";
import { parseQuery } from "./destinations.ts";
import { hasFilter } from "./results.ts";
import { isEncrypted } from "../../../store/e2ee/keys.ts";
import { place } from "../../../store/shell/place.ts";

const MAX_REQUESTS_PER_WORD = 5;
const PAUSE_MS = 300;
/** The last requests of a word's budget wait until even a slow typist has finished it. */
const LAST_PAUSE_MS = 1300;
/** The API rejects longer names. */
const MAX_NAME_LENGTH = 100;

export interface ServerSearch {
  phase: Accessor<"pending" | "done" | "failed">;
  /** The last answer, which may be for an earlier query. */
  best: Accessor<(BestMessages & { query: string }) | undefined>;
  /** Call this when the query has changed. */
  schedule: () => void;
  /** Stop waiting for a pause, and return the arrival of the results. */
  flush: () => Promise<void>;
}

/** One letter matches nearly everything, unless it's a word by itself or follows a prefix. */
function isSearchable(query: string): boolean {
  const { name } = parseQuery(query);
  return name !== "" && name.length <= MAX_NAME_LENGTH && !/^\w$/.test(query.trim()) && !hasFilter(query);
}

export function createServerSearch(query: Accessor<string>): ServerSearch {
  const [phase, setPhase] = createSignal<"pending" | "done" | "failed">("done");
  const [best, setBest] = createSignal<BestMessages & { query: string }>();
  let timer: ReturnType<typeof setTimeout> | undefined;
  let running: Promise<void> | undefined;
  let last = { query: "", requests: 0 };
  /** A text for which every matching member is loaded. A longer one can't find more. */
  let exhaustedName: string | undefined;

  async function loadMembers(asked: string): Promise<boolean> {
    const { name } = parseQuery(asked);
    const { isComplete, hasMore } = await loadMembersNamed(name);
    if (isComplete && !hasMore) exhaustedName = name;
    return isComplete;
  }

  async function loadMessages(asked: string): Promise<boolean> {
    const found = await loadThreadsAndMessages(parseQuery(asked).name);
    if (asked === query()) setBest({ ...found, query: asked });
    return found.isComplete;
  }

  /** Return the requests that a query needs. Each returns whether all communities have answered. */
  function plan(asked: string): ((asked: string) => Promise<boolean>)[] {
    // The user may be looking for something that was said in the open conversation.
    if (!isSearchable(asked) || isEncrypted(place().channel ?? "")) return [];
    const { prefix, name } = parseQuery(asked);
    const needsMembers = hasUnloadedMembers() && !(exhaustedName && name.startsWith(exhaustedName));
    const requests = [];
    if (needsMembers && (!prefix || prefix === "@")) requests.push(loadMembers);
    if (!prefix || prefix === "#") requests.push(loadMessages);
    return requests;
  }

  function spentOnWord(asked: string): number {
    const isSameWord = asked.startsWith(last.query) && !/\s\S/.test(asked.slice(last.query.trimEnd().length));
    return isSameWord ? last.requests : 0;
  }

  async function load(asked: string): Promise<void> {
    const requests = plan(asked);
    last = { query: asked, requests: spentOnWord(asked) + requests.length };
    const outcomes = await Promise.allSettled(requests.map((send) => send(asked)));
    if (asked !== query()) return;
    setPhase(outcomes.every((outcome) => outcome.status === "fulfilled" && outcome.value) ? "done" : "failed");
  }

  function flush(): Promise<void> {
    clearTimeout(timer);
    running ??= load(query());
    return running;
  }

  function schedule(): void {
    const leavesRoom = spentOnWord(query()) + 2 * plan(query()).length <= MAX_REQUESTS_PER_WORD;
    clearTimeout(timer);
    running = undefined;
    setPhase("pending");
    timer = setTimeout(() => void flush(), leavesRoom ? PAUSE_MS : LAST_PAUSE_MS);
  }

  function dropMessages(ids: Id[]): void {
    const found = best();
    const kept = found?.messages.filter(({ id }) => !ids.includes(id)) ?? [];
    if (found && kept.length < found.messages.length) setBest({ ...found, messages: kept });
  }

  createEffect(on(seemsConnected, (isConnected) => isConnected && phase() === "failed" && schedule()));
  onCleanup(() => clearTimeout(timer));
  onCleanup(
    listen((name, d) => {
      if (name === "MESSAGE_DELETE") dropMessages([(d as { id: Id }).id]);
      if (name === "MESSAGE_DELETE_BULK") dropMessages((d as { ids: Id[] }).ids);
    }),
  );
  return { phase, best, schedule, flush };
}
