// Looks up the users that a search filter can name. Only the server knows whose messages the user can read.
import { request } from "../../api/client.ts";
import type { Channel, Id, User } from "../../core/api/types.ts";
import type { Kind } from "../../core/messages/search.ts";
import { privateList } from "../../store/guilds/channels.ts";
import { guilds, members } from "../../store/guilds/guilds.ts";
import { isAgeConfirmed } from "../../store/moderation/ageConfirmation.ts";
import { nicknameOf } from "../../store/users/relationships.ts";
import { myId } from "../../store/users/session.ts";
import { learn } from "../../store/users/users.ts";
import { isEncrypted } from "../../store/e2ee/keys.ts";

export interface FoundUsers {
  /** The nickname comes along, because a large guild's members aren't loaded. */
  users: { id: Id; nick?: string | null }[];
  isComplete: boolean;
}

const MAX_QUERY_LENGTH = 100;

/** Return the users whose names contain a text, in a channel's guild or DM, or everywhere. Never fails. */
export async function lookUpUsers(kind: Kind, typed: string, channel: Channel | undefined): Promise<FoundUsers> {
  if (channel && isEncrypted(channel.id))
    return { users: [myId(), ...dmRecipients(channel)].map((id) => ({ id })), isComplete: true };
  const guildId = channel?.guild_id;
  const query = {
    query: Array.from(typed.replace(/^@/, "")).slice(0, MAX_QUERY_LENGTH).join(""),
    mentioned: kind === "mentions",
    guild_id: guildId,
    channel_id: guildId ? undefined : channel?.id,
    nsfw_guild_id: (guildId ? [guildId] : Object.keys(guilds)).filter(isAgeConfirmed),
  };
  try {
    const reply = await request<{ users: { user: User; nick: string | null }[]; is_complete: boolean }>(
      "GET",
      "/users/@me/messages/search/users",
      { query },
    );
    for (const { user } of reply.users) learn(user);
    // The server doesn't search the private nicknames that DMs show.
    const nicknamed = guildId
      ? []
      : dmRecipients(channel)
          .filter(nicknameOf)
          .map((id) => ({ id }));
    const found = reply.users.map(({ user, nick }) => ({ id: user.id, nick }));
    return { users: [...found, ...nicknamed], isComplete: reply.is_complete };
  } catch {
    // During an outage, offer the users that are loaded.
    const guildIds = channel ? [guildId ?? ""] : Object.keys(guilds);
    const loaded = [myId(), ...guildIds.flatMap((id) => Object.keys(members[id] ?? {})), ...dmRecipients(channel)];
    return { users: loaded.map((id) => ({ id })), isComplete: false };
  }
}

function dmRecipients(channel: Channel | undefined): Id[] {
  return (channel ? [channel] : privateList()).flatMap((dm) => dm.recipient_ids ?? []);
}
