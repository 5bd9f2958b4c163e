// The newest message of each conversation, for the home list and the inbox.
import { createStore, produce } from "solid-js/store";
import type { MessageCount } from "../../core/api/schema.ts";
import type { Id, Message } from "../../core/api/types.ts";
import { channels } from "../guilds/channels.ts";
import { addStore } from "../index.ts";

/** The number of messages after the message `after`. */
export type Total = MessageCount & { after: Id };

/** Null means that a conversation is empty. A missing entry has to be loaded. */
const [previews, setPreviews] = createStore<Record<Id, Message | null | undefined>>({});
const [totals, setTotals] = createStore<Record<Id, Total | undefined>>({});
/** Previews that may have missed events. They are shown until the new ones arrive. */
const [outdated, setOutdated] = createStore<Record<Id, boolean | undefined>>({});
export { previews, totals };

/** The requests that no event has overtaken, by channel. */
const requests = new Map<Id, symbol>();

function setPreview(channelId: Id, message?: Message | null): void {
  requests.delete(channelId);
  // The store would merge the new message with the old one.
  setPreviews(produce((all) => void (all[channelId] = message)));
}

/** Return whether a preview has to be loaded. With `after`, it needs the number of later messages too. */
export function lacksPreview(channelId: Id, after?: Id): boolean {
  if (previews[channelId] === undefined || outdated[channelId]) return true;
  return after !== undefined && totals[channelId]?.after !== after;
}

/** Note a request for a preview. Return the function that stores its response, unless that is outdated by then. */
export function expectPreview(channelId: Id): (message: Message | null, total?: Total) => void {
  const request = requests.get(channelId) ?? Symbol();
  requests.set(channelId, request);
  return (message, total) => {
    if (requests.get(channelId) !== request) return;
    setPreview(channelId, message);
    setTotals(channelId, total);
    setOutdated(channelId, undefined);
  };
}

export function outdatePreview(channelId: Id): void {
  requests.delete(channelId);
  if (previews[channelId] !== undefined) setOutdated(channelId, true);
}

export function dropPreview(channelId: Id): void {
  setPreview(channelId);
  setTotals(channelId, undefined);
}

function invalidate(channelId: Id, messageIds: Id[]): void {
  if (messageIds.includes(previews[channelId]?.id ?? "")) setPreview(channelId);
  else requests.delete(channelId);
}

function noteDeletion(channelId: Id, messageIds: Id[]): void {
  invalidate(channelId, messageIds);
  if (totals[channelId]) outdatePreview(channelId);
}

addStore({
  reducers: {
    READY() {
      for (const id of [...Object.keys(previews), ...requests.keys()]) dropPreview(id);
    },
    CHANNEL_DELETE: (d: { id: Id }) => dropPreview(d.id),
    MESSAGE_CREATE(d: Message) {
      const id = d.channel_id;
      const isKept = !channels[id]?.guild_id || previews[id] !== undefined || requests.has(id);
      // The user's own message arrives twice, possibly after a newer one.
      if (!isKept || channels[id]?.last_message_id !== d.id || previews[id]?.id === d.id) return;
      setPreview(id, d);
      if (totals[id]?.capped === false) setTotals(id, "count", (count) => count + 1);
    },
    MESSAGE_UPDATE: (d: { id: Id; channel_id: Id }) => invalidate(d.channel_id, [d.id]),
    MESSAGE_DELETE: (d: { id: Id; channel_id: Id }) => noteDeletion(d.channel_id, [d.id]),
    MESSAGE_DELETE_BULK: (d: { ids: Id[]; channel_id: Id }) => noteDeletion(d.channel_id, d.ids),
    MESSAGES_RESTORE: (d: { channel_id: Id }) => outdatePreview(d.channel_id),
  },
});
