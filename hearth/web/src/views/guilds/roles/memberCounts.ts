// The number of members in each role. The server counts, because the client knows only part of a large community.
import { createMemo } from "solid-js";
import { countRoleMembers } from "../../../actions/guilds/guilds.ts";
import type { Id } from "../../../core/api/types.ts";
import { guilds, members } from "../../../store/guilds/guilds.ts";
import { calm, loaded } from "../../../ui/loaded.ts";
import { createBackgroundResource } from "../../../ui/loading/resource.ts";

const REFRESH_INTERVAL_MS = 1000;

/** Return a function that gives a role's member count, or undefined until it has loaded. */
export function createMemberCounts(guildId: Id): (roleId: Id) => number | undefined {
  const total = () => guilds[guildId]?.member_count;
  const assignments = createMemo(() =>
    JSON.stringify([total(), Object.values(members[guildId] ?? {}).map((member) => member.roles)]),
  );
  const [resource] = createBackgroundResource(calm(assignments, REFRESH_INTERVAL_MS), () => countRoleMembers(guildId));
  return (roleId) => {
    const counts = loaded(resource);
    return roleId === guildId ? total() : counts && (counts[roleId] ?? 0);
  };
}
