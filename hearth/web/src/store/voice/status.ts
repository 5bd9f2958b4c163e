// The displayed status of the user's call: whether audio flows, what restricts it, and why it has ended.
import { voice as text } from "../../i18n/voice.ts";
import type { Failure } from "../../voice/machine.ts";
import { isPrivate, isReadOnly, may } from "../guilds/channels.ts";
import { guilds } from "../guilds/guilds.ts";
import { myId } from "../users/session.ts";
import { users } from "../users/users.ts";
import { allMyVoices, myChannel, myVoice, own, type Phase, unavailableGuilds } from "./voice.ts";
import { audioBlocked, encryption, moved, room, stalled } from "./voiceRoom.ts";

type Status = Phase | "paused";

function expectedStatus(): Status {
  if (own.phase !== "connected") return own.phase;
  const keys = encryption();
  if (!keys || keys.awaitsKeys) return own.reconnected ? "waiting" : "connecting";
  return audioBlocked() || keys.state === "blocked" || keys.state === "exposed" ? "paused" : "connected";
}

/** Return the state to display. Unlike the transport's phase, it's "connected" only while audio can be heard. */
export const callStatus = (): Status => (expectedStatus() === "connected" && stalled() ? "waiting" : expectedStatus());

/** Return whether someone is speaking whom the user should hear. Bots may claim to speak without sending. */
export function expectsAudio(): boolean {
  if (expectedStatus() !== "connected" || own.selfDeaf || myVoice()?.deaf) return false;
  return Object.entries(room.speaking).some(([id, isSpeaking]) => isSpeaking && id !== myId() && users[id] && !users[id].bot);
}

/** Return why this tab must not reconnect, or null if it may. `sessionId` is its voice session, or "" while unknown. */
export function disconnectCause(sessionId: string): Failure | null {
  const because = (way: string, again = false) => ({ text: text.disconnected.title, way, again });
  const channel = myChannel();
  if (own.refusal === "ended" || (own.refusal === "permission" && !own.guildId))
    return { ...text.failure.callEnded, again: false };
  // A newer server may know further reasons.
  if (own.refusal) return because(text.disconnected[own.refusal] ?? "", own.refusal !== "permission");
  if (myVoice()?.session_id === sessionId && channel) return null;
  if (sessionId && allMyVoices().some((voice) => voice.session_id !== sessionId))
    return because(text.disconnected.elsewhere, true);
  if (unavailableGuilds.has(own.guildId ?? "")) return null;
  if (own.guildId && !guilds[own.guildId]) return because(text.disconnected.community);
  if (!channel) return because(own.guildId ? text.disconnected.channel : text.disconnected.group);
  if (isPrivate(channel) || myVoice()) return null;
  if (isReadOnly(channel.guild_id)) return because(text.disconnected.timeout);
  // Users whom a moderator has moved need no permission, and the server knows for how long.
  return may(channel, "CONNECT") || moved()?.to === channel.id ? null : because(text.disconnected.permission);
}
