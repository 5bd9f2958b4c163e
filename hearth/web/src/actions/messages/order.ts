// The order of a channel's unsent messages. A text may pass an upload, unless it was written offline.
import type { Id } from "../../core/api/types.ts";
import { type Outgoing, outgoingIn } from "../../store/messages/outbox.ts";
import { uploadsOf } from "../../store/messages/uploads.ts";
import { isOffline } from "./media/transfer.ts";

/** More than a few photos take so long that a conversation can't wait for them. */
const LONG_UPLOAD_BYTES = 10_000_000;

const queueOf = (channelId: Id) => outgoingIn(channelId).filter((one) => !one.failed);

/** An upload in another tab counts too, because its size is unknown and that tab may be frozen. */
function isLongUpload(message: Outgoing): boolean {
  const files = uploadsOf(message.nonce);
  if (!files.length) return Boolean(message.uploading);
  const unsentBytes = files.reduce((sum, { size, progress }) => sum + size * (1 - progress), 0);
  return unsentBytes > LONG_UPLOAD_BYTES;
}

/** Return whether a new message keeps its place. Right after an outage, it follows what was written during it. */
export function keepsOrder(channelId: Id): boolean {
  const queue = queueOf(channelId);
  return isOffline() || (queue.some((one) => one.inOrder) && !queue.some(isLongUpload));
}

/** Return the message to send next, if one is ready. */
export const nextToSend = (channelId: Id): Outgoing | undefined =>
  queueOf(channelId).find((one) => !one.uploading && !isHeld(one));

/** Return whether a message waits for the upload of an earlier one. */
export function isHeld(message: Outgoing): boolean {
  if (!message.inOrder) return false;
  const earlier = queueOf(message.channel_id).filter((one) => one.at < message.at);
  // A brief outage during a long upload must not hold up the conversation.
  return earlier.some((one) => one.uploading && (one.inOrder || !isLongUpload(one)));
}
