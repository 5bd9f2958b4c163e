// Keeps the users for the filter that is being typed. Nothing outlives the filter, because access can change.
import { type Accessor, createEffect, createMemo, createSignal, on, onCleanup } from "solid-js";
import { type FoundUsers, lookUpUsers } from "../../../actions/messages/searchUsers.ts";
import type { Channel } from "../../../core/api/types.ts";
import { begunFilter } from "../../../core/messages/searchSyntax.ts";
import { USER_KINDS } from "./choices.ts";

const DEBOUNCE_MS = 150;

export interface SuggestedUsers {
  /** The last answer, which may be for fewer letters than the text has now. */
  found: Accessor<FoundUsers | undefined>;
  /** If the answer for the current text is outstanding, stop debouncing and return its arrival. */
  flush: () => Promise<void> | undefined;
}

export function createSuggestedUsers(text: Accessor<string>, channel: Accessor<Channel | undefined>): SuggestedUsers {
  const [found, setFound] = createSignal<FoundUsers>();
  const begun = createMemo(() => begunFilter(text()));
  const kind = createMemo(() => begun()?.kind);
  const typed = createMemo(() => begun()?.typed ?? "");
  const scope = createMemo(() => channel()?.guild_id ?? channel()?.id);
  let outstanding: (() => Promise<void>) | undefined;

  createEffect(on([kind, scope], () => setFound(undefined)));
  createEffect(
    on([kind, typed, scope], ([wanted, name]) => {
      if (!wanted || !USER_KINDS.has(wanted)) return;
      let arrival: Promise<void> | undefined;
      const ask = (): Promise<void> =>
        (arrival ??= lookUpUsers(wanted, name, channel()).then((answer) => {
          if (outstanding !== ask) return;
          outstanding = undefined;
          setFound(answer);
        }));
      outstanding = ask;
      const timer = setTimeout(() => void ask(), name ? DEBOUNCE_MS : 0);
      onCleanup(() => {
        clearTimeout(timer);
        outstanding = undefined;
      });
    }),
  );
  return { found, flush: () => outstanding?.() };
}
