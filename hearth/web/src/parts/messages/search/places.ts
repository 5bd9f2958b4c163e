// Names and opens the places of search results, which include DMs that the user has closed.
import { openDm } from "../../../actions/users/social.ts";
import type { Channel, Id, Message } from "../../../core/api/types.ts";
import { channelName, channels, hasMessageAccess, may } from "../../../store/guilds/channels.ts";
import { isUnknown } from "../../../store/guilds/unknown.ts";
import { search } from "../../../store/messages/search.ts";
import { navigate } from "../../../ui/router.ts";
import { attempt } from "../../../ui/toast.tsx";
import { placeName, whereIs } from "../../notifications/inbox/unreadChannels.ts";
import { jumpTo } from "../jump.ts";

/** Return a DM of the results that isn't in the user's list. */
export const closedDm = (id: Id): Channel | undefined => (channels[id] ? undefined : search.dms?.find((dm) => dm.id === id));

/** Return whether the user can still read a result's channel. A thread that isn't loaded counts until the server denies it. */
export function isReadable(id: Id): boolean {
  const channel = channels[id];
  if (!channel) return closedDm(id) !== undefined || !isUnknown(id);
  return !channel.guild_id || (hasMessageAccess(channel) && may(channel, "READ_MESSAGE_HISTORY"));
}

/** Return a channel's name, with its community if the search covers several. */
export function placeOf(id: Id): string {
  const [channel, closed] = [channels[id], closedDm(id)];
  if (!channel) return closed ? channelName(closed) : "";
  return search.everywhere ? whereIs(id) : placeName(channel);
}

export function openMessage(message: Message, closed = closedDm(message.channel_id)): void {
  const recipients = closed?.recipient_ids;
  // With several recipients, this would create a new group.
  if (recipients?.length === 1) void attempt(() => openDm([...recipients]).then(() => jumpTo(message)));
  else jumpTo(message);
}

export function openThread(thread: Channel): void {
  navigate(`/channels/${thread.guild_id}/${thread.id}`);
}
