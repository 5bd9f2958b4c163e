// The messages that a forum's cards show. They stand among all messages, where events change them.
import type { Id, Message } from "../../core/api/types.ts";
import { channels } from "../guilds/channels.ts";
import { addStore } from "../index.ts";
import { forget, put, stretches } from "../messages/messages.ts";
import { place } from "../shell/place.ts";

/** The post of each kept message. */
const kept = new Map<Id, Id>();

export function keepCardMessages(list: Message[]): void {
  for (const { id, channel_id } of list) kept.set(id, channel_id);
  put(list);
}

/** Forget the messages, except those that the loaded history of their post has too. */
export function forgetCardMessages(): void {
  forget([...kept].flatMap(([id, postId]) => (stretches[postId]?.ids.includes(id) ? [] : id)));
  kept.clear();
}

addStore({
  reducers: {
    MESSAGE_CREATE(d: Message) {
      if (d.id === d.channel_id && channels[d.id]?.parent_id === place().channel) keepCardMessages([d]);
    },
  },
});
