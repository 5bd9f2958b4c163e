// Rings the others in a DM call, and notices when none of them takes it.
import { createEffect, createRoot, createSignal } from "solid-js";
import { request } from "../../api/client.ts";
import { reasonOf } from "../../core/api/refusal.ts";
import type { Id } from "../../core/api/types.ts";
import { voice as text } from "../../i18n/voice.ts";
import { myId } from "../../store/users/session.ts";
import { callChannelId, calls, myChannel, own, voicesIn } from "../../store/voice/voice.ts";
import type { Failure } from "../../voice/machine.ts";

/** The channel in which this tab has rung, until somebody joins. */
const [rungChannelId, setRungChannelId] = createSignal<Id | null>(null);

/** Wait for the server's answer to a join. Return whether the user is in that call. */
function awaitJoin(channelId: Id): Promise<boolean> {
  return new Promise((resolve) => {
    createRoot((dispose) => {
      createEffect(() => {
        const isWanted = callChannelId() === channelId;
        if (isWanted && own.phase === "asking") return;
        dispose();
        resolve(isWanted);
      });
    });
  });
}

/** Ring everyone else. The join travels on the gateway, and a request that overtook it would find no call. */
export async function ringOnceJoined(channelId: Id, onFailure: (failure: Failure) => void): Promise<void> {
  if (!(await awaitJoin(channelId))) return;
  setRungChannelId(channelId);
  try {
    await request("POST", `/channels/${channelId}/call/ring`, { body: { recipients: null } });
  } catch (error) {
    if (rungChannelId() !== channelId) return;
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
  if (!stoppedBy || !isAlone()) return null;
  const { declined, noAnswer, way } = text.unanswered;
  return { text: stoppedBy === "user" ? declined : noAnswer, way, again: true, unanswered: true };
}

createRoot(() => {
  createEffect(() => {
    if (rungChannelId() && (rungChannelId() !== callChannelId() || !isAlone())) setRungChannelId(null);
  });
});
