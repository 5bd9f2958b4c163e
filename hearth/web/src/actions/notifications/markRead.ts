// Marks any number of conversations as read with one request, and takes that back with another.
import { batch } from "solid-js";
import { request } from "../../api/client.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { isLive } from "../../store/guilds/channels.ts";
import { apply } from "../../store/index.ts";
import { lastRead, mentionsIn, noteRead } from "../../store/notifications/reads.ts";
import { markStale } from "../../store/notifications/stale.ts";
import { seemsConnected } from "../../store/users/session.ts";
import { read } from "../messages/messages.ts";
import { cancelMark } from "./readMarks.ts";

/** The server's limit. */
const MAX_BULK_ACKS = 5000;

interface Position {
  channel_id: Id;
  message_id: Id;
}

async function send(states: (Position & { manual?: boolean; to_newest?: boolean })[]): Promise<void> {
  try {
    for (let start = 0; start < states.length; start += MAX_BULK_ACKS) {
      await request("POST", "/read-states/ack-bulk", { body: { read_states: states.slice(start, start + MAX_BULK_ACKS) } });
    }
  } catch (error) {
    // The server may have stored some of them.
    for (const state of states) markStale(state.channel_id, "user");
    throw error;
  }
}

/** Mark conversations as read. The page changes at once, and `saved` settles once the server has answered. */
export function markRead(list: readonly Channel[]): { saved: Promise<void>; undo: () => Promise<void> } {
  const before = list.map((one) => ({ channel_id: one.id, message_id: lastRead(one), mention_count: mentionsIn(one) }));
  // Without its events, the page may know only the first of a channel's new messages.
  const after = list.map((one) => ({
    channel_id: one.id,
    message_id: one.last_message_id ?? lastRead(one),
    to_newest: !isLive(one.id),
  }));
  const showRead = () => batch(() => after.forEach((state) => noteRead(state.channel_id, state.message_id)));

  async function save(): Promise<void> {
    // The queue of read marks outlasts a bad connection.
    if (!seemsConnected() || (after.length === 1 && !after[0]?.to_newest)) return batch(() => list.forEach(({ id }) => read(id)));
    showRead();
    try {
      await send(after);
    } catch (error) {
      batch(() => before.forEach((state) => noteRead(state.channel_id, state.message_id, state.mention_count)));
      throw error;
    }
  }
  const saved = save();

  async function undo(): Promise<void> {
    await saved;
    const queued = before.filter((state) => cancelMark(state.channel_id));
    batch(() => before.forEach((state) => apply("MESSAGE_ACK", { ...state, manual: true })));
    try {
      await send(before.map(({ channel_id, message_id }) => ({ channel_id, message_id, manual: true })));
    } catch (error) {
      // A mark that never left the page is undone without the server.
      if (queued.length === before.length && !seemsConnected()) return;
      showRead();
      throw error;
    }
  }
  return { saved, undo };
}
