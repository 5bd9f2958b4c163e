// The actions that the person may take as a moderator. The server checks each of them again.
import { P, type Permission } from "../../../core/guilds/permissions.ts";
import type { Id, Role } from "../../../core/api/types.ts";
import { channelsOf, mayIn } from "../../../store/guilds/channels.ts";
import { guilds, memberOf, roles, rolesOf } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";

/** Each of these permissions opens the members page and the panel for a person. */
export const MODERATORS: Permission[] = ["KICK_MEMBERS", "BAN_MEMBERS", "MODERATE_MEMBERS", "MANAGE_MESSAGES", "MANAGE_ROLES", "MANAGE_GUILD"];

export const isModerator = (guildId: Id | undefined): boolean => MODERATORS.some((one) => mayIn(guildId, one));

/** Return the number of roles below a role. New roles share a position, and then the older one is higher. */
function roleRank(guildId: Id, roleId: Id): number {
  return rolesOf(guildId).reverse().indexOf(roles[guildId]?.[roleId] as Role);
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

/** Nobody can choose a role that has one of these permissions. The server has the same list. */
const POWERS: Permission[] = [
  ...MODERATORS, "ADMINISTRATOR", "MANAGE_CHANNELS", "MANAGE_WEBHOOKS", "MANAGE_GUILD_EXPRESSIONS", "MANAGE_THREADS",
  "MANAGE_NICKNAMES", "MANAGE_EVENTS", "VIEW_AUDIT_LOG", "MUTE_MEMBERS", "DEAFEN_MEMBERS", "MOVE_MEMBERS",
];

/** Return the roles that the person can offer to newcomers: those without powers, also in single channels. */
export function offerableRoles(guildId: Id): Role[] {
  const hasPower = (bits: string | bigint) => POWERS.some((name) => BigInt(bits) & P[name]);
  const overwrites = channelsOf(guildId).flatMap((one) => one.permission_overwrites ?? []);
  const empowered = new Set(overwrites.filter((one) => hasPower(one.allow)).map((one) => one.id));
  return givableRoles(guildId).filter((role) => !hasPower(role.permissions) && !empowered.has(role.id));
}
