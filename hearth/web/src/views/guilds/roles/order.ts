// Moves roles one step at a time.
import { moveRole } from "../../../actions/guilds/guilds.ts";
import type { Id, Role } from "../../../core/api/types.ts";
import { isBelowMe } from "../../../parts/moderation/members/rights.ts";
import { mayIn } from "../../../store/guilds/channels.ts";
import { rolesOf } from "../../../store/guilds/guilds.ts";
import { attempt } from "../../../ui/toast.tsx";

/** Return the roles that the user can reorder, the highest first. */
export function movableRoles(guildId: Id): Role[] {
  const roles = rolesOf(guildId).filter((role) => role.id !== guildId);
  const first = roles.findIndex((role) => isBelowMe(guildId, role));
  return first < 0 || !mayIn(guildId, "MANAGE_ROLES") ? [] : roles.slice(first);
}

let pending: Promise<unknown> = Promise.resolve();

/** Move a role up (-1) or down (1). Quick key presses wait in line, so that each one counts. */
export function stepRole(guildId: Id, roleId: Id, step: number): Promise<unknown> {
  pending = pending.then(async () => {
    const roles = movableRoles(guildId);
    const target = roles[roles.findIndex((role) => role.id === roleId) + step];
    if (target) await attempt(() => moveRole(guildId, roleId, target.id));
  });
  return pending;
}
