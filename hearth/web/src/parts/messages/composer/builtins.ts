// The composer's shorthand that sends no message: where it's available, and what it acts on.
import { type BuiltinCommand } from "../../../core/messages/editor/shorthand.ts";
import { compare } from "../../../core/api/snowflake.ts";
import { type Channel, ChannelType, type Message } from "../../../core/api/types.ts";
import { may, mayIn } from "../../../store/guilds/channels.ts";
import { myId } from "../../../store/users/session.ts";
import { isEditable } from "../messageMenu.ts";
import { isGuestPage } from "../../../core/shell/storage.ts";
import { isEncrypted } from "../../../store/e2ee/keys.ts";

/** Default messages and replies. */
const WRITTEN_TYPES = [0, 19];

export function isAvailable(command: BuiltinCommand, channel: Channel): boolean {
  if (command === "nick") return Boolean(channel.guild_id) && mayIn(channel.guild_id, "CHANGE_NICKNAME");
  if (command === "thread") return channel.type === ChannelType.TEXT && may(channel, "CREATE_PUBLIC_THREADS");
  if (command === "roll") return !isEncrypted(channel.id);
  if (command === "ban") return mayIn(channel.guild_id, "BAN_MEMBERS");
  if (command === "kick") return mayIn(channel.guild_id, "KICK_MEMBERS");
  if (command === "timeout") return mayIn(channel.guild_id, "MODERATE_MEMBERS");
  if (command === "purge") return Boolean(channel.guild_id) && may(channel, "MANAGE_MESSAGES");
  return command !== "reply" || !isGuestPage;
}

export function lastEditable(messages: Message[]): Message | undefined {
  return messages
    .filter(
      (message) => message.author.id === myId() && WRITTEN_TYPES.includes(message.type) && !message.moved && isEditable(message),
    )
    .sort((a, b) => compare(a.id, b.id))
    .at(-1);
}
