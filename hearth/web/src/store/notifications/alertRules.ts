// Decides which new messages an open page notifies of. The server has the same rules for people who are away.
import { isQuiet } from "../../core/notifications/quiet.ts";
import { isThread } from "../../core/threads/threads.ts";
import { type Id, type Message, MessageFlag } from "../../core/api/types.ts";
import { channels, isPrivate } from "../guilds/channels.ts";
import { guilds, memberOf } from "../guilds/guilds.ts";
import { Level, levelOf, mutedChannel, suppressed } from "./notify.ts";
import { isBlocked } from "../users/relationships.ts";
import { myId } from "../users/session.ts";
import { statusOf } from "../users/users.ts";
import { hasOwnKeyword, hasPreferences, preferences } from "./alerts.ts";

/** Messages that the server writes about a call; the call itself rings. */
export const CALL = 3;

/** Return whether notifications are held back now: do not disturb, quiet hours for this person, or unknown preferences. */
export function isHeldBack(authorId: Id, wallMs: number): boolean {
  if (!hasPreferences() || statusOf(myId()) === "dnd") return true;
  return !preferences.allowed_user_ids.includes(authorId) && isQuiet(preferences.quiet_hours, preferences.time_zone, wallMs);
}

/** Return why a message notifies the person: it is for them or for everyone, or they want all messages. Null: it doesn't. */
export function reasonOf(message: Message): "mention" | "everyone" | "message" | null {
  const channel = channels[message.channel_id];
  const author = message.author.id;
  if (!channel || author === myId() || isBlocked(author) || message.type === CALL || message.moved) return null;
  if (message.flags & MessageFlag.SILENT || mutedChannel(channel)) return null;
  const guildId = channel.guild_id;
  const level = levelOf(channel, guilds[guildId ?? ""]?.default_message_notifications ?? Level.ALL);
  if (level === Level.NOTHING) return null;
  if (message.mentions.some((user) => user.id === myId())) return "mention";
  if (isPrivate(channel)) return level === Level.ALL ? "mention" : null;
  const held = memberOf(guildId, myId())?.roles ?? [];
  if (message.mention_roles.some((id) => held.includes(id)) && !suppressed(guildId, "roles")) return "mention";
  if (hasOwnKeyword(message)) return "mention";
  // The first message of a post has its ID, and is news for the whole forum.
  if (isThread(channel) && !channel.member && message.id !== channel.id) return null;
  if (message.mention_everyone && !suppressed(guildId, "everyone")) return "everyone";
  return level === Level.ALL ? "message" : null;
}
