// Loads a few unread conversations ahead, so that the installed app has them offline.
import { createEffect, onCleanup } from "solid-js";
import type { Channel, Id } from "../../core/api/types.ts";
import { isForum } from "../../core/threads/threads.ts";
import { whenIdle } from "../../core/time/idle.ts";
import { may } from "../../store/guilds/channels.ts";
import { stretches } from "../../store/messages/messages.ts";
import { isAgeGated } from "../../store/moderation/ageGate.ts";
import { channelRules } from "../../store/moderation/retention/rules.ts";
import { isNewIn, lastRead } from "../../store/notifications/reads.ts";
import { channelsWithNews } from "../../store/notifications/unreadList.ts";
import { place } from "../../store/shell/place.ts";
import { session } from "../../store/users/session.ts";
import { around } from "../messages/messages.ts";
import { loadChannelRules } from "../moderation/retention/rules.ts";
import { afterCrowd } from "../users/session.ts";
import { findThreads } from "../threads/threads.ts";

/** A forum and each of its posts count as one. Each costs at most two requests. */
const MAX_CONVERSATIONS = 10;
const MAX_POSTS_PER_FORUM = 3;
/** The first round starts at a random time between this and twice as long after connecting. */
const FIRST_ROUND_MS = 30_000;
const ROUND_INTERVAL_MS = 900_000;
const PAUSE_MS = 2000;

/** The conversations that the last rounds have loaded. */
export let prefetched: Id[] = [];

const isAllowed = (channel: Channel) => may(channel, "READ_MESSAGE_HISTORY") && !isAgeGated(channel.id);
const savesData = () => (navigator as { connection?: { saveData?: boolean } }).connection?.saveData;

async function loadNewPosts(forum: Channel): Promise<Channel[]> {
  const { threads } = await findThreads(forum.id, { sort_by: "last_message_time" }, 0);
  return threads.filter((post) => isNewIn(forum, post.id)).slice(0, MAX_POSTS_PER_FORUM);
}

async function loadUnread(channel: Channel): Promise<void> {
  const { id } = channel;
  // An offline device applies the retention rules itself.
  await loadChannelRules(id);
  if (!channelRules[id]) return;
  // A history that may be on screen must not be replaced.
  const isOutdated = stretches[id]?.stale && id !== place().channel && id !== place().thread;
  if (!stretches[id] || isOutdated) await around(id, lastRead(channel));
  prefetched = [...prefetched.filter((other) => other !== id), id].slice(-MAX_CONVERSATIONS);
}

/** Load the first conversations of the inbox, one at a time. The first failure ends the round. */
async function runRound(signal: AbortSignal): Promise<void> {
  const queue = channelsWithNews().filter(isAllowed);
  for (const [index, channel] of queue.entries()) {
    await whenIdle();
    if (index === MAX_CONVERSATIONS || signal.aborted || savesData()) return;
    if (isForum(channel)) queue.splice(index + 1, 0, ...(await afterCrowd(() => loadNewPosts(channel))));
    else await afterCrowd(() => loadUnread(channel));
    await new Promise((done) => setTimeout(done, PAUSE_MS));
  }
}

/** Prefetch while the page is connected, and call `save` after each round. */
export function startPrefetching(save: () => unknown): void {
  createEffect(() => {
    if (session.phase === "out") prefetched = [];
    if (session.connection !== "ready") return;
    const connected = new AbortController();
    const start = () => {
      timer = setTimeout(start, ROUND_INTERVAL_MS);
      void runRound(connected.signal).then(save, save);
    };
    let timer = setTimeout(start, FIRST_ROUND_MS * (1 + Math.random()));
    onCleanup(() => {
      clearTimeout(timer);
      connected.abort();
    });
  });
}
