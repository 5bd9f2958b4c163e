// The profile of a user as the server sends it, and the URLs and colors that it implies.
import type { Id, Member, User } from "../api/types.ts";

export interface ProfileMetadata {
  bio: string;
  pronouns: string;
  banner: string | null;
  accent_color: number | null;
}

export interface UserProfile {
  user: User;
  user_profile: ProfileMetadata;
  guild_member?: Member;
  guild_member_profile?: ProfileMetadata;
  mutual_guilds?: { id: Id; nick: string | null }[];
  mutual_friends?: User[];
}

export function hexColor(color: number | null | undefined): string | undefined {
  return color == null ? undefined : `#${color.toString(16).padStart(6, "0")}`;
}

/** Return the names to list under a profile's heading, without repeating any. */
export function otherNames(heading: string, names: (string | null | undefined)[]): string[] {
  const seen = new Set([heading.toLowerCase()]);
  return names.flatMap((name) => {
    if (!name || seen.has(name.toLowerCase())) return [];
    seen.add(name.toLowerCase());
    return name;
  });
}
