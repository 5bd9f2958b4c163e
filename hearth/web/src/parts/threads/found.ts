// A list of a channel's threads that is loaded page by page, and that shows new threads as they start.
import { type Accessor, batch, createEffect, createMemo, createSignal, on, onCleanup } from "solid-js";
import { findThreads, type FoundThreads, type ThreadQuery } from "../../actions/threads/threads.ts";
import { reasonOf } from "../../core/api/refusal.ts";
import { compare } from "../../core/api/snowflake.ts";
import { hasStatus } from "../../core/threads/answers.ts";
import { isArchived, isThread } from "../../core/threads/threads.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { channels, may } from "../../store/guilds/channels.ts";
import { messages } from "../../store/messages/messages.ts";
import { session } from "../../store/users/session.ts";
import { isPinned } from "./rights.ts";

/** Pause after a key before the server is asked. */
const ASK_MS = 200;

export interface Found {
  threads: Accessor<Channel[]>;
  /** Whether the list is complete for the present query, or has further pages. */
  phase: Accessor<"loading" | "more" | "all">;
  failure: Accessor<string>;
  /** Load the next page, or the failed one. */
  more: () => void;
}

const wordsOf = (query: ThreadQuery) => query.name || query.text || query.similar_to;

/** Return whether a thread has the state and the tags of a query. Only the server compares words. */
export function fits(thread: Channel, { archived, status, tag = [], tag_setting }: ThreadQuery): boolean {
  if (archived !== undefined && isArchived(thread) !== archived) return false;
  if (status && !hasStatus(thread, status, messages[thread.id])) return false;
  const has = (id: Id) => thread.applied_tags?.includes(id);
  return !tag.length || (tag_setting === "match_all" ? tag.every(has) : tag.some(has));
}

/** Threads keep their place while the list is on screen, so that none moves away under the pointer. */
export function foundThreads(parentId: Id, query: Accessor<ThreadQuery>, onPage?: (page: FoundThreads, isFirst: boolean) => void): Found {
  const below = () => Object.values(channels).filter((one) => one.parent_id === parentId && isThread(one));
  const [ids, setIds] = createSignal<Id[]>([]);
  /** The threads that fitted when the list was loaded. Others that fit now are new to it. */
  const [known, setKnown] = createSignal<Set<Id> | null>(null);
  const [phase, setPhase] = createSignal<"loading" | "more" | "all">("loading");
  const [failure, setFailure] = createSignal("");
  let run = 0;
  let offset = 0;

  const load = async () => {
    const mine = ++run;
    const asked = query();
    // A thread that starts during the request can be missing from the response, and must count as new.
    const fitting = below().filter((one) => fits(one, asked));
    setPhase("loading");
    setFailure("");
    try {
      const page = await findThreads(parentId, asked, offset);
      if (mine !== run) return;
      batch(() => {
        onPage?.(page, !offset);
        if (!offset) setKnown(wordsOf(asked) ? null : new Set(fitting.flatMap((one) => (fits(one, asked) ? one.id : []))));
        setIds([...new Set([...(offset ? ids() : []), ...page.threads.map((one) => one.id)])]);
        setPhase(page.has_more ? "more" : "all");
      });
      offset += page.threads.length;
    } catch (error) {
      if (mine !== run) return;
      setFailure(reasonOf(error));
      // Offline, the threads that the page already knows stand in for the first page.
      if (!offset && !wordsOf(asked) && session.connection !== "ready") setKnown(new Set<Id>());
    }
  };
  // A new session has sent no events about the time before it, and none lists the threads that a permission reveals.
  const access = () => [may(channels[parentId], "MANAGE_THREADS"), may(channels[parentId], "READ_MESSAGE_HISTORY")];
  const asked = createMemo(() => JSON.stringify([query(), session.sessionId, access()]));
  let words = wordsOf(query());
  createEffect(
    on(asked, () => {
      [run, offset] = [run + 1, 0];
      setPhase("loading");
      setKnown(null);
      const timer = setTimeout(load, words === wordsOf(query()) ? 0 : ASK_MS);
      words = wordsOf(query());
      onCleanup(() => clearTimeout(timer));
    }),
  );
  onCleanup(() => void ++run);

  const threads = createMemo(() => {
    const [listed, before] = [new Set(ids()), known()];
    const fresh = before ? below().filter((one) => !before.has(one.id) && !listed.has(one.id)) : [];
    return [...fresh.sort((a, b) => compare(b.id, a.id)), ...ids().flatMap((id) => channels[id] ?? [])]
      .filter((one) => fits(one, query()) && may(one, "VIEW_CHANNEL"))
      .sort((a, b) => Number(isPinned(b)) - Number(isPinned(a)));
  });
  return { threads, phase, failure, more: () => void load() };
}
