// People who are typing, by channel. Each entry ends after ten seconds, or with a message.
import { createStore, produce } from "solid-js/store";
import type { Id, Member, Message } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import type { Reducers } from "../events.ts";
import { noteMember } from "../guilds/guilds.ts";
import { myId } from "../users/session.ts";

const LASTS_MS = 10_000;

const [typists, setTypists] = createStore<Record<Id, Record<Id, number>>>({});

/** Return the people who are typing in a channel, in the order in which they began. */
export function typingIn(channelId: Id): Id[] {
  return Object.entries(typists[channelId] ?? {})
    .sort((a, b) => a[1] - b[1])
    .map(([id]) => id);
}

function stop(channelId: Id, userId: Id): void {
  if (typists[channelId]?.[userId]) setTypists(channelId, produce((all) => void delete all[userId]));
}

export const reducers: Reducers = {
  TYPING_START(d: { channel_id: Id; user_id: Id; guild_id?: Id; member?: Member }) {
    if (d.user_id === myId()) return;
    if (d.guild_id && d.member) noteMember(d.guild_id, d.member);
    const now = serverNow();
    if (!typists[d.channel_id]) setTypists(d.channel_id, {});
    setTypists(d.channel_id, d.user_id, now);
    setTimeout(() => {
      if (typists[d.channel_id]?.[d.user_id] === now) stop(d.channel_id, d.user_id);
    }, LASTS_MS);
  },
  MESSAGE_CREATE: (d: Message) => stop(d.channel_id, d.author.id),
};
