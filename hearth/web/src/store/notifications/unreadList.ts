// Orders the unread channels by importance.
import { compare } from "../../core/api/snowflake.ts";
import type { Channel } from "../../core/api/types.ts";
import { channels } from "../guilds/channels.ts";
import { mutedChannel, mutedGuild } from "./notify.ts";
import { hasNews, mentionsIn } from "./reads.ts";

/** Return the channels with new messages, without muted ones: first those with mentions, then the latest. */
export function channelsWithNews(): Channel[] {
  const found = Object.values(channels).filter((one) => hasNews(one) && !mutedChannel(one) && !mutedGuild(one.guild_id));
  return found.toSorted(
    (a, b) => Math.sign(mentionsIn(b)) - Math.sign(mentionsIn(a)) || compare(b.last_message_id ?? "0", a.last_message_id ?? "0"),
  );
}
