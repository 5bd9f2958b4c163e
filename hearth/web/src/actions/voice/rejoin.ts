// Returns a tab to its call after a reload. The camera and screen sharing stay off.
import { createEffect } from "solid-js";
import { deviceNow } from "../../core/time/serverClock.ts";
import { type SavedCall, shouldRejoin } from "../../core/voice/rejoin.ts";
import { channels, isPrivate } from "../../store/guilds/channels.ts";
import { myId, session } from "../../store/users/session.ts";
import { calls, canJoin, homeOf, myVoice, own, voiceOf } from "../../store/voice/voice.ts";
import { watchedUsers, watchUser } from "../../store/voice/voiceRoom.ts";
import { isRinging } from "./ringing.ts";
import { call as placeCall, join, lookForCall, setDeafened, setMuted } from "./voice.ts";

const STORAGE_KEY = "hearth.call";
/** How long the server may take to report an ongoing private call. */
const CALL_LOOKUP_MS = 5000;

function currentCall(): SavedCall | null {
  // A user whom a moderator has just disconnected has no voice state.
  const active = own.phase === "asking" || (own.phase !== "failed" && myVoice() !== undefined);
  if (!active || !own.channelId) return null;
  return {
    userId: myId(),
    channelId: own.channelId,
    voiceSessionId: myVoice()?.session_id,
    rejoinSessionId: own.guildId ? own.rejoinSessionId : undefined,
    isRinging: isRinging(),
    muted: own.selfMute,
    deafened: own.selfDeaf,
    watching: watchedUsers(),
    savedAt: deviceNow(),
  };
}

export function saveCall(call: SavedCall | null): void {
  try {
    if (call) sessionStorage.setItem(STORAGE_KEY, JSON.stringify(call));
    else sessionStorage.removeItem(STORAGE_KEY);
  } catch {
    // Without storage, the user has to join again.
  }
}

/**
 * Return the saved call once. Duplicated and restored tabs inherit the storage, so in a tab only a reload counts.
 * In an installed app, every navigation does, because iOS loads a tapped notification's URL into the running app.
 */
function takeSavedCall(isApp: boolean): SavedCall | null {
  try {
    const call = JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? "null") as SavedCall | null;
    saveCall(null);
    const [navigation] = performance.getEntriesByType("navigation") as PerformanceNavigationTiming[];
    return isApp || navigation?.type === "reload" ? call : null;
  } catch {
    return null;
  }
}

function rejoin(call: SavedCall): void {
  const channel = channels[call.channelId];
  // The server decides about a session that continues, because a moderator may have let the user in.
  if (!channel || !(call.rejoinSessionId || canJoin(channel))) return;
  if (!shouldRejoin(call, myId(), voiceOf(homeOf(channel), myId())?.session_id, deviceNow())) return;
  // A reload never undoes a mute, which another tab may have made since.
  if (call.muted) setMuted(true);
  if (call.deafened) setDeafened(true);
  if (call.isRinging) void placeCall(channel, true);
  else join(channel, call.rejoinSessionId);
  for (const userId of call.watching) watchUser(userId);
}

/** Save the call when the page unloads, and rejoin the call that the previous page saved. */
export function rejoinAfterReload({ isApp }: { isApp: boolean }): void {
  let pending = takeSavedCall(isApp);
  let timer: ReturnType<typeof setTimeout> | undefined;
  addEventListener("pagehide", () => saveCall(currentCall() ?? pending));
  createEffect(() => {
    clearTimeout(timer);
    if (own.phase !== "none" || session.phase === "out") pending = null;
    const call = pending;
    const channel = call && session.connection === "ready" && channels[call.channelId];
    if (!call || !channel) return;
    // Joining a private call that has ended would start a new one. The answer must come promptly, or it
    // could be a later call that the user has not accepted.
    const mayHaveEnded = isPrivate(channel) && !calls[channel.id] && !call.isRinging;
    if (mayHaveEnded) lookForCall(channel.id);
    timer = setTimeout(
      () => {
        pending = null;
        if (!mayHaveEnded) rejoin(call);
      },
      mayHaveEnded ? CALL_LOOKUP_MS : 0,
    );
  });
}
