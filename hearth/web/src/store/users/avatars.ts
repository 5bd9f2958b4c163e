// Chooses between a member's avatar in a guild and their main avatar.
import { avatarUrl, iconUrl, memberAvatarUrl } from "../../core/api/cdn.ts";
import { type Id, isWebhook, type User } from "../../core/api/types.ts";
import { guilds, memberOf } from "../guilds/guilds.ts";
import { users } from "./users.ts";

export function avatarIn(guildId: Id | undefined, author: User | undefined): string | undefined {
  // A community writes under its own ID and name. The server's alerts have that ID too, with another name.
  const guild = author && guilds[author.id];
  if (guild && guild.name === author.username) return iconUrl(guild);
  // A message has its author as they were when it was loaded.
  const user = author && !isWebhook(author) ? (users[author.id] ?? author) : author;
  if (!guildId || !user) return avatarUrl(user);
  return memberAvatarUrl(guildId, user.id, memberOf(guildId, user.id)?.avatar) ?? avatarUrl(user);
}
