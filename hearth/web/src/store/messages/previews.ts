// The newest message of each DM and group, for a phone's list.
import { createStore, produce } from "solid-js/store";
import type { Id, Message } from "../../core/api/types.ts";
import { channels } from "../guilds/channels.ts";
import { addStore } from "../index.ts";

/** Null means that a conversation is empty. A missing entry has to be loaded. */
const [previews, setPreviews] = createStore<Record<Id, Message | null | undefined>>({});
export { previews };

/** The requests that no event has overtaken, by channel. */
const requests = new Map<Id, symbol>();

function setPreview(channelId: Id, message?: Message | null): void {
  requests.delete(channelId);
  // The store would merge the new message with the old one.
  setPreviews(produce((all) => void (all[channelId] = message)));
}

/** Note a request for a preview. Return the function that stores its response, unless that is outdated by then. */
export function expectPreview(channelId: Id): (message: Message | null) => void {
  const request = requests.get(channelId) ?? Symbol();
  requests.set(channelId, request);
  return (message) => requests.get(channelId) === request && setPreview(channelId, message);
}

function invalidate(channelId: Id, messageIds: Id[]): void {
  if (requests.has(channelId) || messageIds.includes(previews[channelId]?.id ?? "")) setPreview(channelId);
}

addStore({
  reducers: {
    READY() {
      for (const id of [...Object.keys(previews), ...requests.keys()]) setPreview(id);
    },
    CHANNEL_DELETE: (d: { id: Id }) => setPreview(d.id),
    MESSAGE_CREATE(d: Message) {
      const channel = channels[d.channel_id];
      // The user's own message arrives twice, possibly after a newer one.
      if (!channel?.guild_id && channel?.last_message_id === d.id) setPreview(d.channel_id, d);
    },
    MESSAGE_UPDATE: (d: { id: Id; channel_id: Id }) => invalidate(d.channel_id, [d.id]),
    MESSAGE_DELETE: (d: { id: Id; channel_id: Id }) => invalidate(d.channel_id, [d.id]),
    MESSAGE_DELETE_BULK: (d: { ids: Id[]; channel_id: Id }) => invalidate(d.channel_id, d.ids),
  },
});
