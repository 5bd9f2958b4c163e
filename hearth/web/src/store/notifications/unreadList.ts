// Orders the unread channels by importance.
import { compare } from "../../core/api/snowflake.ts";
import type { Channel } from "../../core/api/types.ts";
import { channels } from "../guilds/channels.ts";
import { mutedChannel, mutedGuild } from "./notify.ts";
import { hasNews, mentionsIn } from "./reads.ts";

/** Return the channels with new messages, first those with mentions, then the latest. A muted one needs a mention. */
export function channelsWithNews(): Channel[] {
  const isMuted = (one: Channel) => mutedChannel(one) || mutedGuild(one.guild_id);
  const found = Object.values(channels).filter((one) => hasNews(one) && (mentionsIn(one) > 0 || !isMuted(one)));
  return found.toSorted(
    (a, b) => Math.sign(mentionsIn(b)) - Math.sign(mentionsIn(a)) || compare(b.last_message_id ?? "0", a.last_message_id ?? "0"),
  );
}
