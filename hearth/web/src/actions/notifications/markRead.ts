// Marks any number of conversations as read with one request, and takes that back with another.
import { batch, createRoot } from "solid-js";
import { request } from "../../api/client.ts";
import { Refusal } from "../../core/api/refusal.ts";
import type { HiddenUnreadObject } from "../../core/api/schema.ts";
import { createdMs } from "../../core/api/snowflake.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { isLive } from "../../store/guilds/channels.ts";
import { apply } from "../../store/index.ts";
import { lastRead, mentionsIn, noteRead } from "../../store/notifications/reads.ts";
import { markStale } from "../../store/notifications/stale.ts";
import { whenWanted } from "../../store/shell/settled.ts";
import { myId, seemsConnected } from "../../store/users/session.ts";
import { read } from "../messages/messages.ts";
import { cancelMark, queueRewind } from "./readMarks.ts";

/** The server's limit. */
const MAX_BULK_ACKS = 5000;
/** How far `serverNow` may be behind. */
const CLOCK_MARGIN_MS = 2000;

interface Position {
  channel_id: Id;
  message_id: Id;
}

/** Where a conversation is. A DM has neither. */
export interface Location {
  guild_id?: Id | null;
  parent_id?: Id | null;
}

const isPassing = (error: unknown): boolean => error instanceof Refusal && error.passing;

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

/** Move read positions back. On a bad connection, the queue does it, because a mark that seemed lost may still arrive. */
async function rewind(positions: Position[]): Promise<void> {
  try {
    if (seemsConnected())
      return await send(positions.map(({ channel_id, message_id }) => ({ channel_id, message_id, manual: true })));
  } catch (error) {
    if (!isPassing(error)) throw error;
  }
  for (const position of positions) queueRewind(position.channel_id, position.message_id);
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
  // The queue of read marks outlasts a bad connection.
  const queue = () => batch(() => after.forEach((state) => read(state.channel_id, state.message_id)));

  async function save(): Promise<void> {
    if (!seemsConnected() || (after.length === 1 && !after[0]?.to_newest)) return queue();
    showRead();
    try {
      await send(after);
    } catch (error) {
      batch(() => {
        before.forEach((state) => noteRead(state.channel_id, state.message_id, state.mention_count));
        if (isPassing(error)) queue();
      });
      if (!isPassing(error)) throw error;
    }
  }
  const saved = save();

  async function undo(): Promise<void> {
    await saved;
    for (const state of before) cancelMark(state.channel_id);
    batch(() => before.forEach((state) => apply("MESSAGE_ACK", { ...state, manual: true })));
    try {
      await rewind(before);
    } catch (error) {
      showRead();
      throw error;
    }
  }
  return { saved, undo };
}

/**
 * Mark the unread conversations that have no badge, such as closed threads. Only the server knows them.
 *
 * `saved` has their number. On a bad connection, it waits for a better one.
 */
export function markHiddenRead(covers: (location: Location) => boolean): { saved: Promise<number>; undo: () => Promise<void> } {
  const userId = myId();
  const untilMs = serverNow() + CLOCK_MARGIN_MS;
  const before = new Map<Id, Position>();
  let isUndone = false;
  let sending: Promise<void> = Promise.resolve();

  async function save(): Promise<void> {
    const hidden = await request<HiddenUnreadObject[]>("GET", "/users/@me/hidden-unread-states");
    if (isUndone || myId() !== userId) return;
    const covered = hidden.filter((one) => covers(one) && createdMs(one.last_message_id) <= untilMs);
    for (const one of covered) before.set(one.id, { channel_id: one.id, message_id: one.last_read_id });
    sending = send(covered.map((one) => ({ channel_id: one.id, message_id: one.last_message_id })));
    await sending;
  }

  const saved = createRoot((dispose) => {
    const done = new Promise<number>((resolve, reject) => {
      const giveUpUnlessPassing = (error: Error) => (isPassing(error) ? Promise.reject(error) : reject(error));
      whenWanted(
        () => true,
        () => save().then(() => resolve(before.size), giveUpUnlessPassing),
      );
    });
    return done.finally(dispose);
  }, null);

  async function undo(): Promise<void> {
    isUndone = true;
    await Promise.allSettled([sending]);
    await rewind([...before.values()]);
  }
  return { saved, undo };
}
