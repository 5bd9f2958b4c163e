// Loads profiles, and changes the user's own profile in a guild.
import { request } from "../../api/client.ts";
import type { UserProfile } from "../../core/users/profile.ts";
import type { Id, Member } from "../../core/api/types.ts";
import { memberOf, noteMember } from "../../store/guilds/guilds.ts";
import { learn } from "../../store/users/users.ts";

export async function loadProfile(userId: Id, guildId?: Id): Promise<UserProfile> {
  const query = { guild_id: guildId, with_mutual_friends: true };
  const profile = await request<UserProfile>("GET", `/users/${userId}/profile`, { query });
  learn(profile.user);
  // The gateway keeps known members current, but sends only some members of a large guild.
  if (guildId && profile.guild_member && !memberOf(guildId, userId)) noteMember(guildId, profile.guild_member);
  return profile;
}

/** Images are data URIs. Null falls back to the main profile. */
export type GuildProfileChange = Partial<Record<"nick" | "bio" | "avatar" | "banner", string | null>>;

export async function changeGuildProfile(guildId: Id, change: GuildProfileChange): Promise<void> {
  noteMember(guildId, await request<Member>("PATCH", `/guilds/${guildId}/members/@me`, { body: change }));
}
