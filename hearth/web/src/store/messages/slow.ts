// Slow mode: when the person can post again in a channel.
import { createStore } from "solid-js/store";
import type { Id, Message } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { channels, may } from "../guilds/channels.ts";
import type { Reducers } from "../events.ts";
import { myId } from "../users/session.ts";

const COMMAND_ANSWER = 20;

const [until, setUntil] = createStore<Record<Id, number>>({});

/** Return the seconds between two messages of the person in a channel; 0 without slow mode. */
export function slowSeconds(channelId: Id): number {
  const channel = channels[channelId];
  return may(channel, "BYPASS_SLOWMODE") ? 0 : (channel?.rate_limit_per_user ?? 0);
}

/** Return when the person can post again, in milliseconds since 1970; 0 for now. */
export function slowUntil(channelId: Id): number {
  return slowSeconds(channelId) ? (until[channelId] ?? 0) : 0;
}

/** Note what the server said about the time of the next message. */
export function noteSlow(channelId: Id, ms: number): void {
  setUntil(channelId, ms);
}

export const reducers: Reducers = {
  MESSAGE_CREATE(d: Message) {
    // The first answer to a slash command counts as a message of the person who ran it.
    const asked = d.type === COMMAND_ANSWER && !d.interaction_metadata?.original_response_message_id ? d.interaction_metadata : undefined;
    const seconds = (asked?.user ?? d.author).id === myId() ? (channels[d.channel_id]?.rate_limit_per_user ?? 0) : 0;
    if (seconds) noteSlow(d.channel_id, serverNow() + seconds * 1000);
  },
};
