// Rings the others in a DM call, and notices when none of them takes it.
import { createEffect, createRoot, createSignal, onCleanup } from "solid-js";
import { request } from "../../api/client.ts";
import { reasonOf } from "../../core/api/refusal.ts";
import type { Id } from "../../core/api/types.ts";
import { voice as text } from "../../i18n/voice.ts";
import { myId } from "../../store/users/session.ts";
import { callChannelId, calls, myChannel, voicesIn } from "../../store/voice/voice.ts";
import type { Failure } from "../../voice/machine.ts";
import { awaitJoin } from "./awaitJoin.ts";

/** The server rings for 30 seconds. No event marks the end if it had nobody to ring, or if this tab was cut off. */
const GIVE_UP_MS = 35_000;

/** The channel in which this tab has rung, until somebody joins. */
const [rungChannelId, setRungChannelId] = createSignal<Id | null>(null);
const [isOverdue, setIsOverdue] = createSignal(false);

/** Return whether this tab's call still waits for its first answer. */
export const isRinging = (): boolean => rungChannelId() !== null;

/** Ring everyone else. The join travels on the gateway, and a request that overtook it would find no call. */
export async function ringOnceJoined(channelId: Id, onFailure: (failure: Failure) => void): Promise<void> {
  const ring = (recipients: Id[] | null) => request("POST", `/channels/${channelId}/call/ring`, { body: { recipients } });
  try {
    // The gateway doesn't answer a refused join. Ringing nobody gets the reason.
    await ring([]);
    if (!(await awaitJoin(channelId))) return;
    setRungChannelId(channelId);
    await ring(null);
  } catch (error) {
    if (callChannelId() !== channelId || !isAlone()) return;
    onFailure({ text: text.unanswered.failed, way: reasonOf(error), again: true, unanswered: true });
  }
}

function isAlone(): boolean {
  const channel = myChannel();
  return channel !== undefined && voicesIn(channel).every((voice) => voice.user_id === myId());
}

/** Return the outcome of this tab's call if the ringing has stopped and nobody has joined. */
export function missingAnswer(): Failure | null {
  const stoppedBy = calls[rungChannelId() ?? ""]?.stoppedBy;
  if (!(stoppedBy || isOverdue()) || !isAlone()) return null;
  const { declined, noAnswer, way } = text.unanswered;
  return { text: stoppedBy === "user" ? declined : noAnswer, way, again: true, unanswered: true };
}

createRoot(() => {
  createEffect(() => {
    if (rungChannelId() && (rungChannelId() !== callChannelId() || !isAlone())) setRungChannelId(null);
  });
  createEffect(() => {
    if (!rungChannelId()) return;
    const timer = setTimeout(() => setIsOverdue(true), GIVE_UP_MS);
    onCleanup(() => {
      clearTimeout(timer);
      setIsOverdue(false);
    });
  });
});
