// Chooses between a member's avatar in a guild and their main avatar.
import { avatarUrl, memberAvatarUrl } from "../../core/api/cdn.ts";
import type { Id, User } from "../../core/api/types.ts";
import { memberOf } from "../guilds/guilds.ts";

export function avatarIn(guildId: Id | undefined, user: User | undefined): string | undefined {
  if (!guildId || !user) return avatarUrl(user);
  return memberAvatarUrl(guildId, user.id, memberOf(guildId, user.id)?.avatar) ?? avatarUrl(user);
}
