// The first messages of the posts in the forum on screen. They stand among all messages, where events change them.
import type { Id, Message } from "../../core/api/types.ts";
import { channels } from "../guilds/channels.ts";
import { addStore } from "../index.ts";
import { forget, put, stretches } from "../messages/messages.ts";
import { place } from "../shell/place.ts";

const kept = new Set<Id>();

export function keepFirstMessages(list: Message[]): void {
  for (const { id } of list) kept.add(id);
  put(list);
}

/** Forget the first messages, except those that the loaded history of their post has too. */
export function forgetFirstMessages(): void {
  forget([...kept].filter((id) => stretches[id]?.ids[0] !== id));
  kept.clear();
}

addStore({
  reducers: {
    MESSAGE_CREATE(d: Message) {
      if (d.id === d.channel_id && channels[d.id]?.parent_id === place().channel) keepFirstMessages([d]);
    },
  },
});
