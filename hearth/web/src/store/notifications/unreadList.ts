// Orders the unread channels by importance.
import { compare } from "../../core/api/snowflake.ts";
import type { Channel } from "../../core/api/types.ts";
import { mutedGuild } from "./notify.ts";
import { allUnread } from "./reads.ts";

/** Return the channels with new messages, first those with mentions, then the latest. A muted one needs a mention. */
export function channelsWithNews(): Channel[] {
  return allUnread()
    .filter(({ channel, mentions }) => mentions > 0 || !mutedGuild(channel.guild_id))
    .map((one) => ({ ...one, last: one.channel.last_message_id ?? "0" }))
    .toSorted((a, b) => Math.sign(b.mentions) - Math.sign(a.mentions) || compare(b.last, a.last))
    .map(({ channel }) => channel);
}
