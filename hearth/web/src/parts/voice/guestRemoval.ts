// Decides whether the user may remove a guest. The server checks it again.
import { removeGuest } from "../../actions/voice/guests/host.ts";
import type { Id } from "../../core/api/types.ts";
import { isGuestPage } from "../../core/shell/storage.ts";
import { mayIn } from "../../store/guilds/channels.ts";
import { myId } from "../../store/users/session.ts";
import { users } from "../../store/users/users.ts";
import { voiceOf } from "../../store/voice/voice.ts";
import { attempt } from "../../ui/toast.tsx";

/** Return the action that removes a guest from their call, for members in it and for moderators. */
export function guestRemoval(guildId: Id | undefined, userId: Id): (() => void) | undefined {
  const channelId = voiceOf(guildId, userId)?.channel_id;
  if (!guildId || !channelId || !users[userId]?.guest || isGuestPage) return undefined;
  if (voiceOf(guildId, myId())?.channel_id !== channelId && !mayIn(guildId, "KICK_MEMBERS")) return undefined;
  return () => void attempt(() => removeGuest(guildId, userId));
}
