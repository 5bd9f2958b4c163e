// Asks the server for a channel's mention count after messages were deleted or restored.
import { request } from "../../api/client.ts";
import { Refusal } from "../../core/api/refusal.ts";
import { isThread } from "../../core/threads/threads.ts";
import type { Id } from "../../core/api/types.ts";
import { channels } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { isBeingRead, reads, setMentionCount } from "../../store/notifications/reads.ts";

/** Time in which a series of deletions shares one request. */
const DELAY_MS = 500;
/** All members see a deletion at once. Random delays keep their requests at about 50 a second. */
const JITTER_MS_PER_MEMBER = 20;
const RETRY_MS = 10_000;

const scheduled = new Set<Id>();

export function scheduleRecount(channelId: Id, delayMs = DELAY_MS): void {
  if (scheduled.has(channelId)) return;
  scheduled.add(channelId);
  const members = guilds[channels[channelId]?.guild_id ?? ""]?.member_count ?? 0;
  setTimeout(() => void recount(channelId), delayMs + Math.random() * members * JITTER_MS_PER_MEMBER);
}

async function recount(channelId: Id): Promise<void> {
  scheduled.delete(channelId);
  const channel = channels[channelId];
  if (!channel || (isThread(channel) && !channel.member)) return;
  const before = JSON.stringify(reads[channelId]);
  try {
    const reply = await request<{ mention_count: number }>("GET", `/channels/${channelId}/messages/mention-count`);
    // The reply may or may not include a change that arrived meanwhile.
    if (JSON.stringify(reads[channelId]) !== before) scheduleRecount(channelId);
    else if (!isBeingRead(channelId) || reads[channelId]?.mentions) setMentionCount(channelId, reply.mention_count);
  } catch (error) {
    if (error instanceof Refusal && error.passing) scheduleRecount(channelId, RETRY_MS);
  }
}
