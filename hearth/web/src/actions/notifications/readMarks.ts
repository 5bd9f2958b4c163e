// Sends read marks in batches, and keeps each in the browser's storage until the server has stored it.
import { request } from "../../api/client.ts";
import { Refusal } from "../../core/api/refusal.ts";
import type { Id } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import type { Connection } from "../../gateway/socket.ts";
import { apply } from "../../store/index.ts";
import { markStale } from "../../store/notifications/stale.ts";
import { keep, read, readAll } from "../../store/shell/kept.ts";
import { myId } from "../../store/users/session.ts";
import { isGuestPage } from "../../core/shell/storage.ts";

const DELAY_MS = 3000;
/** Keeps urgent marks within a third of the gateway's rate limit. */
const MIN_INTERVAL_MS = 1500;
/** The first mark of a channel in this time is urgent. */
const QUIET_MS = 60_000;
const CONFIRM_TIMEOUT_MS = 4000;
/** How far `serverNow` may be ahead. */
const CLOCK_MARGIN_MS = 5000;
const MAX_BATCH = 100;

interface Mark {
  channel_id: Id;
  message_id: Id;
  read_at: number;
  /** Whether the later messages become unread again. Only the HTTP API takes such a mark. */
  manual?: boolean;
}

export const unconfirmed = new Map<Id, Mark>();
const markedAt = new Map<Id, number>();
let gateway: Pick<Connection, "sendReadMarks"> | null = null;
/** The server's time up to which this page knows of every "Mark unread". */
let version = 0;
let nonce = 0;
let confirm: ((isStored: boolean) => void) | undefined;
let isSending = false;
let sentAt = -Infinity;
let dueAt = Infinity;
let timer: ReturnType<typeof setTimeout> | undefined;

const storageKey = (channelId = "") => `reads.${myId()}.${channelId}`;
const nextBatch = () => [...unconfirmed.values()].slice(0, MAX_BATCH);

/** Start over with the connection of a login, or with null after a logout. */
export function resetMarks(connection: typeof gateway): void {
  gateway = connection;
  unconfirmed.clear();
}

/** Mark a channel as read: at once on this page, and within seconds on the server. */
export function queueMark(channelId: Id, messageId: Id, isUrgent: boolean): void {
  const readAt = Math.max(version, Math.floor(serverNow()) - CLOCK_MARGIN_MS);
  const mark = { channel_id: channelId, message_id: messageId, read_at: readAt };
  // The server keeps no marks for a guest.
  if (isGuestPage) return apply("MESSAGE_ACK", mark);
  unconfirmed.set(channelId, mark);
  keep(storageKey(channelId), mark);
  const now = performance.now();
  schedule(isUrgent || now - (markedAt.get(channelId) ?? -Infinity) > QUIET_MS ? 0 : DELAY_MS);
  markedAt.set(channelId, now);
  apply("MESSAGE_ACK", mark);
}

/** Move a channel's read position back on the server, as soon as it can be reached. */
export function queueRewind(channelId: Id, messageId: Id): void {
  const mark = { channel_id: channelId, message_id: messageId, read_at: version, manual: true };
  unconfirmed.set(channelId, mark);
  keep(storageKey(channelId), mark);
  schedule(0);
}

function schedule(delayMs: number): void {
  const now = performance.now();
  dueAt = Math.min(dueAt, Math.max(now + delayMs, sentAt + MIN_INTERVAL_MS));
  clearTimeout(timer);
  if (!isSending) timer = setTimeout(() => void send(), dueAt - now);
}

async function send(): Promise<void> {
  const batch = nextBatch();
  dueAt = Infinity;
  if (!batch.length) return;
  sentAt = performance.now();
  isSending = true;
  const isStored = await new Promise<boolean>((resolve) => {
    confirm = resolve;
    nonce += 1;
    const isSent = !batch.some((mark) => mark.manual) && gateway?.sendReadMarks({ nonce, read_states: batch });
    setTimeout(resolve, isSent ? CONFIRM_TIMEOUT_MS : 0, false);
  });
  if (isStored) batch.forEach(remove);
  else await flushMarks();
  isSending = false;
  dueAt = unconfirmed.size ? dueAt : Infinity;
  if (unconfirmed.size) schedule(DELAY_MS);
}

/** Forget a mark, unless this tab or another has replaced it. */
function remove(mark: Mark): void {
  const key = storageKey(mark.channel_id);
  if (unconfirmed.get(mark.channel_id) === mark) unconfirmed.delete(mark.channel_id);
  if (JSON.stringify(read(key, null)) === JSON.stringify(mark)) keep(key, null);
}

/** Send the unconfirmed marks over HTTP, which outlives both the socket and the page. */
export async function flushMarks(): Promise<void> {
  const batch = nextBatch();
  if (!batch.length) return;
  try {
    const body = { read_states: batch };
    await request("POST", "/read-states/ack-bulk", { body, keepalive: true, timeoutMs: CONFIRM_TIMEOUT_MS });
  } catch (error) {
    if (error instanceof Refusal && (error.passing || error.status === 429)) return;
  }
  batch.forEach(remove);
}

/** Drop a channel's unconfirmed mark. Return whether it had one. */
export function cancelMark(channelId: Id): boolean {
  markedAt.delete(channelId);
  keep(storageKey(channelId), null);
  return unconfirmed.delete(channelId);
}

/** Reconcile the marks with a gateway event that the stores have applied. */
export function reconcileMarks(name: string, d: unknown): void {
  if (name === "READ_MARKS_STORED" && d === nonce) confirm?.(true);
  if (name === "READY") {
    version = (d as { read_state?: { version?: number } }).read_state?.version ?? 0;
    for (const [id, mark] of [...Object.entries(readAll<Mark>(storageKey())), ...unconfirmed]) {
      unconfirmed.set(id, mark);
      apply("MESSAGE_ACK", mark);
      // Another device may have marked the channel as unread meanwhile.
      markStale(id, "user");
      schedule(0);
    }
  }
  const ack = d as { channel_id: Id; manual?: boolean; version: number };
  if (name === "MESSAGE_ACK" && ack.manual) {
    version = Math.max(version, ack.version);
    const mark = unconfirmed.get(ack.channel_id);
    if (mark && !mark.manual && mark.read_at >= ack.version) apply("MESSAGE_ACK", mark);
    else cancelMark(ack.channel_id);
  }
}

// Capturing also catches the events of the document.
for (const name of ["visibilitychange", "freeze", "pagehide"]) {
  globalThis.addEventListener?.(name, () => void flushMarks(), true);
}
