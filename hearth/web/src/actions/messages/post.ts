// Posts a message for a dialog, which waits for the result instead of using the outbox.
import { request } from "../../api/client.ts";
import { withKey } from "../../api/idempotency.ts";
import type { Id, Message } from "../../core/api/types.ts";
import { channels } from "../../store/guilds/channels.ts";
import { lastRead } from "../../store/notifications/reads.ts";

/** With a `formId`, submitting that form again after a lost response returns the message that was posted. */
export function postMessage(channelId: Id, body: object, formId?: string): Promise<Message> {
  const path = `/channels/${channelId}/messages`;
  const channel = channels[channelId];
  // A message would mark unseen ones as read. The position can move between attempts, so the key doesn't cover it.
  const position = channel ? { last_read_id: lastRead(channel) } : {};
  // A worker retries a message with a nonce by itself if its leader fails.
  return withKey(formId ? [path, body, formId] : [path, body], (key, isResubmitted) =>
    request<Message>("POST", path, {
      key,
      isResubmitted: isResubmitted && !formId,
      body: { ...body, ...position, nonce: key, enforce_nonce: true },
    }),
  );
}
