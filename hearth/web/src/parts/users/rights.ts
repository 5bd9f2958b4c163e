// Decides which actions on another user are offered. The server checks each of them again.
import { P, resolve } from "../../core/guilds/permissions.ts";
import type { Id } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { mayIn, worldOf } from "../../store/guilds/channels.ts";
import { guilds, memberOf } from "../../store/guilds/guilds.ts";
import { isBlocked } from "../../store/users/relationships.ts";
import { myId } from "../../store/users/session.ts";
import { isDeleted, users } from "../../store/users/users.ts";
import { voiceOf } from "../../store/voice/voice.ts";
import { rankOf } from "../moderation/members/rights.ts";
import { isGuestPage } from "../../core/shell/storage.ts";

/** Return whether either side is a guest. All that the two share is the call. */
export const sharesOnlyCall = (id: Id): boolean => isGuestPage || Boolean(users[id]?.guest);

/** Imported authors, deleted accounts and guests are only a name. To a guest, so is everybody. */
export const hasAccount = (id: Id): boolean => !users[id]?.imported && !isDeleted(users[id]) && !sharesOnlyCall(id);

export const canMessage = (id: Id): boolean => id !== myId() && hasAccount(id) && !isBlocked(id);

/** A guest's account ends with their call, so no sanction reaches them afterward. */
export const isFormerGuest = (guildId: Id, id: Id): boolean => Boolean(users[id]?.guest) && !voiceOf(guildId, id);

export function moderationRights(guildId: Id, id: Id): Record<"rename" | "timeout" | "kick" | "ban", boolean> {
  if (isFormerGuest(guildId, id)) return { rename: false, timeout: false, kick: false, ban: false };
  const member = memberOf(guildId, id);
  const world = worldOf(guildId);
  if (!member || !world) {
    // Somebody who left can still be banned. In a large guild, an unknown user may be a member of any rank.
    const ban = !guilds[guildId]?.large && mayIn(guildId, "BAN_MEMBERS");
    return { rename: false, timeout: false, kick: false, ban };
  }
  const outranked = rankOf(guildId, myId()) > rankOf(guildId, id);
  const isAdministrator = Boolean(resolve(world, member, null, serverNow()) & P.ADMINISTRATOR);
  return {
    rename: id === myId() ? mayIn(guildId, "CHANGE_NICKNAME") : outranked && mayIn(guildId, "MANAGE_NICKNAMES"),
    timeout: outranked && !isAdministrator && mayIn(guildId, "MODERATE_MEMBERS"),
    kick: outranked && mayIn(guildId, "KICK_MEMBERS"),
    ban: outranked && mayIn(guildId, "BAN_MEMBERS"),
  };
}
