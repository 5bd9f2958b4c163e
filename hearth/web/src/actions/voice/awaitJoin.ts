// Lets a step wait until the server has accepted a join.
import { createEffect, createRoot } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { callChannelId, own } from "../../store/voice/voice.ts";

/** Wait for the server's answer to a join. Return whether the user is in that call. */
export function awaitJoin(channelId: Id): Promise<boolean> {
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
