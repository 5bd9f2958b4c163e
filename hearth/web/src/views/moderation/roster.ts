// A list of members from the server that follows its query, and loads further pages on request.
import { createEffect, createMemo, on } from "solid-js";
import { createStore } from "solid-js/store";
import type { Query } from "../../actions/moderation/desk.ts";
import type { RosterEntry, RosterPage, Signal } from "../../core/moderation/desk.ts";
import { reasonOf } from "../../core/api/refusal.ts";
import type { Id } from "../../core/api/types.ts";
import { createLoadReporter } from "../../ui/loading/failures.ts";

export type Roster = ReturnType<typeof createRoster>;

export function createRoster(query: () => Query, read: (query: Query) => Promise<RosterPage>) {
  const [state, setState] = createStore({ entries: [] as RosterEntry[], total: 0, next: null as string | null, busy: true, fault: "" });
  const asked = createMemo(query);
  const report = createLoadReporter();
  let run = 0;
  const load = async (after: string | null) => {
    const mine = ++run;
    setState({ busy: true, fault: "" });
    try {
      const { members, total, next } = await read({ ...asked(), after });
      if (mine === run) setState({ entries: after ? [...state.entries, ...members] : members, total, next, busy: false });
      if (mine === run) report();
    } catch (error) {
      // Members of an earlier query must not pass for those of this one.
      if (mine === run) setState({ ...(!after && { entries: [], total: 0, next: null }), fault: reasonOf(error), busy: false });
      if (mine === run) report(error, () => mine === run && load(after));
    }
  };
  createEffect(on(asked, () => void load(null)));
  return {
    state,
    more: () => void load(state.next),
    reload: () => void load(null),
    /** Show a signal on some members, or remove it. */
    mark(ids: Id[], signal: Signal, set: boolean) {
      setState("entries", (entry) => ids.includes(entry.member.user.id), "signals", (all) => [...(set ? [signal] : []), ...all.filter((one) => one !== signal)]);
    },
  };
}
