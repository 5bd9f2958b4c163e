// Finds a community's members by name, including those that the client hasn't loaded.
import { type Accessor, createEffect, createMemo, on, onCleanup } from "solid-js";
import { findMembers } from "../../actions/guilds/members.ts";
import type { Id } from "../../core/api/types.ts";
import { fit } from "../../core/text/fit.ts";
import { guilds, members, nameIn } from "../../store/guilds/guilds.ts";
import { userName, users } from "../../store/users/users.ts";

const DEBOUNCE_MS = 200;

/** Return the matching members, best first. A null query matches nobody. */
export function createMemberSearch(guildId: Accessor<Id>, query: Accessor<string | null>): Accessor<Id[]> {
  const known = () => Object.keys(members[guildId()] ?? {});
  createEffect(
    on(query, (wanted) => {
      if (!wanted?.trim() || known().length >= (guilds[guildId()]?.member_count ?? 0)) return;
      const timer = setTimeout(() => findMembers(guildId(), wanted.trim().replace(/^@(?=.)/, "")), DEBOUNCE_MS);
      onCleanup(() => clearTimeout(timer));
    }),
  );
  return createMemo(() => {
    const wanted = query()?.replace(/^@/, "");
    if (wanted === undefined) return [];
    return known()
      .map((id) => {
        const name = nameIn(guildId(), id);
        const aliases = [name, userName(users[id]), users[id]?.username ?? ""];
        return { id, name, rank: Math.max(...aliases.map((alias) => fit(alias, wanted))) };
      })
      .filter(({ rank }) => rank > 0)
      .toSorted((a, b) => b.rank - a.rank || a.name.localeCompare(b.name))
      .map(({ id }) => id);
  });
}
