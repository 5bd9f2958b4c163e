// The actions that the person may take as a moderator. The server checks each of them again.
import type { Permission } from "../../core/permissions.ts";
import type { Id, Role } from "../../core/types.ts";
import { mayIn } from "../../store/channels.ts";
import { guilds, memberOf, rolesOf } from "../../store/guilds.ts";
import { myId } from "../../store/session.ts";

/** Each of these permissions opens the members page and the panel for a person. */
export const MODERATORS: Permission[] = ["KICK_MEMBERS", "BAN_MEMBERS", "MODERATE_MEMBERS", "MANAGE_MESSAGES", "MANAGE_ROLES", "MANAGE_GUILD"];

export const isModerator = (guildId: Id | undefined): boolean => MODERATORS.some((one) => mayIn(guildId, one));

/** Return the number of roles below a role. New roles share a position, and then the older one is higher. */
function roleRank(guildId: Id, roleId: Id): number {
  return rolesOf(guildId).reverse().findIndex((role) => role.id === roleId);
}

/** Return the rank of a member's highest role. The owner stands above all roles. */
export function rankOf(guildId: Id, userId: Id): number {
  if (guilds[guildId]?.owner_id === userId) return Number.POSITIVE_INFINITY;
  const held = memberOf(guildId, userId)?.roles ?? [];
  return Math.max(0, ...held.map((id) => roleRank(guildId, id)));
}

export const isBelowMe = (guildId: Id, role: Role): boolean => roleRank(guildId, role.id) < rankOf(guildId, myId());

/** Return the roles that the person can give and take. */
export function givableRoles(guildId: Id): Role[] {
  if (!mayIn(guildId, "MANAGE_ROLES")) return [];
  return rolesOf(guildId).filter((role) => role.id !== guildId && !role.managed && isBelowMe(guildId, role));
}
