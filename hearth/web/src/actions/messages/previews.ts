// Loads the newest message of a DM or group.
import type { Id } from "../../core/api/types.ts";
import { expectPreview, previews } from "../../store/messages/previews.ts";
import { afterCrowd } from "../users/session.ts";
import { newest } from "./messages.ts";

/** Requests run one at a time, so a row that scrolls past is no longer wanted when its turn comes. */
export function loadPreview(channelId: Id, isWanted: () => boolean): Promise<void> {
  return afterCrowd(async () => {
    while (isWanted() && previews[channelId] === undefined) {
      const store = expectPreview(channelId);
      const [message = null] = await newest(channelId, 1);
      store(message);
    }
  });
}
