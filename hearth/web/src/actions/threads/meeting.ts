// Loads a thread when something refers to it. The client begins with only the threads that the person has joined.
import { createEffect } from "solid-js";
import { request } from "../../api/client.ts";
import { Refusal } from "../../core/api/refusal.ts";
import { isThread } from "../../core/threads/threads.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { channels, expectThreads } from "../../store/guilds/channels.ts";
import { apply } from "../../store/index.ts";
import { session } from "../../store/users/session.ts";
import { accessVersion, isUnknown, noteUnknown } from "../../store/guilds/unknown.ts";

/** Load a thread, or note that there is none. A thread that the person has lost is removed. */
export async function loadThread(id: Id, { mayFail = false } = {}): Promise<void> {
  const version = accessVersion();
  const noteThreads = expectThreads();
  try {
    const found = await request<Channel>("GET", `/channels/${id}`);
    if (isThread(found)) noteThreads([found]);
  } catch (error) {
    // The refusal may be older than the user's access.
    if (version !== accessVersion()) return loadThread(id, { mayFail });
    // The caller retries, so a network failure must not make the thread look deleted.
    if (mayFail && error instanceof Refusal && error.passing) throw error;
    if (error instanceof Refusal && !error.passing && isThread(channels[id])) apply("THREAD_DELETE", { id });
  }
  if (!channels[id]) noteUnknown(id);
}

/** Return whether an ID may belong to a thread that is not loaded. */
export const isUnmet = (id: Id): boolean => !channels[id] && !isUnknown(id);

/** One request at a time, because a message can name a hundred channels. */
let last: Promise<unknown> = Promise.resolve();

/** Keep the thread with this ID loaded, as long as the calling part is on screen. */
export function meetThread(id: () => Id | null | undefined): void {
  createEffect(() => {
    const wanted = id();
    if (wanted && isUnmet(wanted) && session.connection === "ready") last = last.then(() => (isUnmet(wanted) ? loadThread(wanted) : undefined));
  });
}
