// The actions that the person can take on a thread, and the words for its kind.
import { ChannelFlag, isArchived } from "../../core/threads/threads.ts";
import { type Channel, ChannelType } from "../../core/api/types.ts";
import { threads as text } from "../../i18n/threads.ts";
import { channels, isPost, isReadOnly, may } from "../../store/guilds/channels.ts";
import { myId } from "../../store/users/session.ts";

export const parentOf = (thread: Channel): Channel | undefined => channels[thread.parent_id ?? ""];

export { isPost };

export const wordsFor = (thread: Channel) => (isPost(thread) ? text.post : text.thread);

export const isLocked = (thread: Channel): boolean => thread.thread_metadata?.locked ?? false;

export const isPinned = (thread: Channel): boolean => Boolean((thread.flags ?? 0) & ChannelFlag.PINNED);

export const isSecret = (thread: Channel): boolean => thread.type === ChannelType.PRIVATE_THREAD;

export const moderates = (thread: Channel): boolean => may(thread, "MANAGE_THREADS");

/** Return whether the person can rename and archive a thread. */
export const mayEdit = (thread: Channel): boolean =>
  moderates(thread) || (thread.owner_id === myId() && may(thread, "SEND_MESSAGES") && !isReadOnly(thread.guild_id));

export const mayReopen = (thread: Channel): boolean => moderates(thread) || may(thread, "SEND_MESSAGES");

export function mayAddPeople(thread: Channel): boolean {
  if (thread.contact || isArchived(thread) || !may(thread, "SEND_MESSAGES")) return false;
  return moderates(thread) || thread.thread_metadata?.invitable !== false || thread.owner_id === myId();
}

export const mayRemovePeople = (thread: Channel): boolean => !isArchived(thread) && (moderates(thread) || (isSecret(thread) && mayEdit(thread)));

export const pathOf = (channel: Channel): string => `/channels/${channel.guild_id}/${channel.id}`;

export const mayStartPrivate = (channel: Channel): boolean => channel.type === ChannelType.TEXT && may(channel, "CREATE_PRIVATE_THREADS");
