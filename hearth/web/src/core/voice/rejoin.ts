// Decides whether a reloaded tab returns to its call.
import type { Id } from "../api/types.ts";

/** After a longer absence, an open microphone would come as a surprise. */
export const MAX_ABSENCE_MS = 60_000;

export interface SavedCall {
  userId: Id;
  channelId: Id;
  voiceSessionId?: string;
  /** The voice session to continue. A call that hadn't connected yet has none. */
  rejoinSessionId?: string;
  /** Whether nobody had answered yet. The reload ends such a call, so it is placed again. */
  isRinging?: boolean;
  muted: boolean;
  deafened: boolean;
  /** The users whose streams were being watched. */
  watching: Id[];
  /** Unix time in milliseconds. */
  savedAt: number;
}

/** `voiceSessionId` is the user's current voice session, if any. A new one belongs to another tab or device. */
export function shouldRejoin(call: SavedCall, userId: Id, voiceSessionId: string | undefined, now: number): boolean {
  const takenOver = voiceSessionId !== undefined && voiceSessionId !== call.voiceSessionId;
  return call.userId === userId && !takenOver && Math.abs(now - call.savedAt) <= MAX_ABSENCE_MS;
}
