// The banner of a profile.
import type { Id } from "../api/types.ts";

/** Return the URL of a user's main banner, or of their banner in a guild. */
export function bannerUrl(userId: Id, hash: string | null | undefined, guildId?: Id): string | undefined {
  if (!hash) return undefined;
  const folder = guildId ? `guilds/${guildId}/users/${userId}/banners` : `banners/${userId}`;
  return `/cdn/${folder}/${hash}.${hash.startsWith("a_") ? "gif" : "webp"}?size=1024`;
}
