// Loads the newest messages of the conversations that a list shows, all in one request.
import { batch, createEffect, createMemo, on, onCleanup } from "solid-js";
import { request } from "../../api/client.ts";
import type { MessageCount } from "../../core/api/schema.ts";
import type { Channel, Id, Message } from "../../core/api/types.ts";
import { channels, isLive, may } from "../../store/guilds/channels.ts";
import { setPreviewed } from "../../store/messages/focus.ts";
import { messages, stretches } from "../../store/messages/messages.ts";
import { dropPreview, expectPreview, lacksPreview, outdatePreview, previews } from "../../store/messages/previews.ts";
import { whenWanted } from "../../store/shell/settled.ts";
import { learn } from "../../store/users/users.ts";
import { afterCrowd } from "../users/session.ts";

/** The server's limit. */
const MAX_BATCH = 50;
/** Keeps a fast scroll within the rate limit. */
const MIN_INTERVAL_MS = 600;

interface Row {
  channelId: Id;
  after: () => Id | undefined;
  isWanted: () => boolean;
}

interface Preview {
  channel_id: Id;
  message: Message | null;
  total: MessageCount | null;
  unavailable: boolean;
}

const rows = new Set<Row>();
let running: Promise<void> | undefined;
let sentAt = -Infinity;

async function loadBatch(): Promise<void> {
  // Two lists can show the same conversation, and only one of them counts.
  const wanted = new Map<Id, Id | undefined>();
  for (const row of rows) if (row.isWanted()) wanted.set(row.channelId, row.after() ?? wanted.get(row.channelId));
  const asked = [...wanted].slice(0, MAX_BATCH).map(([id, after]) => ({ id, after, store: expectPreview(id) }));
  if (!asked.length) return;
  sentAt = performance.now();
  const body = { channels: asked.map(({ id, after }) => ({ channel_id: id, after })) };
  const found = await request<Preview[]>("POST", "/users/@me/messages/previews", { body });
  batch(() => {
    for (const { message } of found) if (message) [message.author, ...message.mentions].forEach(learn);
    for (const { id, after, store } of asked) {
      const preview = found.find((one) => one.channel_id === id);
      if (preview?.unavailable) continue;
      const total = preview?.total ?? { count: 0, capped: false };
      store(preview?.message ?? null, after === undefined ? undefined : { ...total, after });
    }
  });
  // The rows that still lack their previews try again after a pause.
  if (found.some((one) => one.unavailable)) throw new Error("some previews are unavailable");
}

/** Rows that scroll past during the wait are no longer wanted when the request leaves. */
async function loadNext(): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, Math.max(0, sentAt + MIN_INTERVAL_MS - performance.now())));
  await afterCrowd(loadBatch);
}

/** A large community sends the events of only those channels that the page names. */
function followEvents(channel: Channel): void {
  const { id } = channel;
  setPreviewed((all) => [...all, id]);
  const missed = createMemo(() => (isLive(id) ? "nothing" : channel.last_message_id));
  createEffect(on(missed, () => outdatePreview(id), { defer: true }));
  onCleanup(() => {
    setPreviewed((all) => all.toSpliced(all.indexOf(id), 1));
    if (isLive(id)) outdatePreview(id);
    else dropPreview(id);
  });
}

/**
 * Follow a conversation's newest message until the calling scope ends. It is null if there is none.
 *
 * With `after`, the store's `totals` also get the number of messages after that one.
 */
export function followPreview(channel: Channel, after: () => Id | undefined = () => undefined): () => Message | null | undefined {
  const { id } = channel;
  const isReadable = createMemo(() => !channel.guild_id || may(channels[id], "READ_MESSAGE_HISTORY"));
  function cached(): Message | undefined {
    const message = messages[channel.last_message_id ?? ""];
    // The server could name a plain message as an encrypted conversation's newest.
    return message?.channel_id === id ? message : undefined;
  }
  // A history that has missed events may have missed an edit or a deletion.
  const loaded = () => (isLive(id) && !stretches[id]?.stale ? cached() : undefined);
  function isWanted(): boolean {
    if (!isReadable() || !channel.last_message_id) return false;
    return (!loaded() || after() !== undefined) && lacksPreview(id, after());
  }
  const row = { channelId: id, after, isWanted };
  rows.add(row);
  onCleanup(() => rows.delete(row));
  if (channel.guild_id) followEvents(channel);
  whenWanted(isWanted, async () => {
    while (rows.has(row) && isWanted()) await (running ??= loadNext().finally(() => (running = undefined)));
  });
  return () => {
    if (!isReadable()) return cached();
    return loaded() ?? (previews[id] === undefined ? cached() : previews[id]);
  };
}
