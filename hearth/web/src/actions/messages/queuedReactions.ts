// Sends the reactions that were made offline.
import { reasonOf } from "../../core/api/refusal.ts";
import { reactions as text } from "../../i18n/reactions.ts";
import { reactAtOnce } from "../../store/messages/messages.ts";
import { findQueued, queuedReactions, setQueued } from "../../store/messages/reactions/queue.ts";
import { sendReaction } from "./messages.ts";
import { isTemporary } from "./unfinished.ts";

let sending: Promise<void> | undefined;

async function sendAll(report: (text: string) => void): Promise<void> {
  for (let [change] = queuedReactions(); change; [change] = queuedReactions()) {
    let isOn = change.on;
    try {
      await sendReaction(change);
    } catch (error) {
      if (isTemporary(error)) throw error;
      isOn = !isOn;
      report(text.notSent({ reason: reasonOf(error) }));
    }
    // The user may have toggled it again meanwhile.
    if (findQueued(change)?.on !== change.on) continue;
    reactAtOnce(change.id, change.emoji, isOn);
    setQueued(change, false);
  }
}

/** Send the queue in order, and undo and report what the server refuses. Throw if it has to be tried again. */
export function sendQueuedReactions(report: (text: string) => void): Promise<void> {
  return (sending ??= sendAll(report).finally(() => (sending = undefined)));
}
