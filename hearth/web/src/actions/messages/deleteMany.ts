// Deletes messages of one channel with as few requests as the user's permissions allow.
import { request } from "../../api/client.ts";
import { Refusal } from "../../core/api/refusal.ts";
import type { Message } from "../../core/api/types.ts";
import { channels, may } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { apply } from "../../store/index.ts";
import { myId, session } from "../../store/users/session.ts";
import { createPacer } from "../shell/pace.ts";
import { remove } from "./messages.ts";

/** The most that one bulk deletion takes. */
export const MAX_BULK_MESSAGES = 100;
const DELETIONS_PER_SECOND = 5;
const UNKNOWN_MESSAGE = 10008;

function allowsBulk(message: Message): boolean {
  const channel = channels[message.channel_id];
  const guild = guilds[channel?.guild_id ?? ""];
  // A bulk deletion counts as moderation, even of the user's own messages.
  if (!guild || (guild.mfa_level > 0 && !session.me?.mfa_enabled)) return false;
  return may(channel, "MANAGE_MESSAGES");
}

async function removeInBulk(queue: Set<Message>, isPageClosing: boolean): Promise<void> {
  const batch = [...queue].filter(allowsBulk).slice(0, MAX_BULK_MESSAGES);
  const [first, second] = batch;
  if (!first || !second) return;
  for (const message of batch) queue.delete(message);
  const ids = batch.map(({ id }) => id);
  await request("POST", `/channels/${first.channel_id}/messages/bulk-delete`, {
    body: { messages: ids, any_age: true },
    keepalive: isPageClosing || undefined,
  });
  apply("MESSAGE_DELETE_BULK", { ids, channel_id: first.channel_id });
}

async function removeUnlessGone(message: Message, isPageClosing: boolean): Promise<void> {
  try {
    await remove(message, isPageClosing);
  } catch (error) {
    if (!(error instanceof Refusal && error.code === UNKNOWN_MESSAGE)) throw error;
  }
}

/** Delete the messages of a queue, and stop at the first failure. Each leaves the queue as its request starts. */
export async function drainDeletions(queue: Set<Message>): Promise<void> {
  await removeInBulk(queue, false);
  const pace = createPacer(DELETIONS_PER_SECOND, 1000);
  // The user's own messages go first, because the server may refuse the others.
  const isOwn = (message: Message) => Number(message.author.id === myId());
  for (const message of [...queue].toSorted((a, b) => isOwn(b) - isOwn(a))) {
    await pace();
    // An undo or a closing page may have emptied the queue meanwhile.
    if (queue.delete(message)) await removeUnlessGone(message, false);
  }
}

/** Start all of a queue's requests, because the page is closing. The next page repeats those that hit the rate limit. */
export function flushDeletions(queue: Set<Message>): Promise<unknown> {
  const requests = [removeInBulk(queue, true), ...[...queue].map((message) => removeUnlessGone(message, true))];
  queue.clear();
  return Promise.all(requests);
}
