// Moves a member to another voice channel by drag and drop. The user menu does the same by keyboard or touch.
import { join, moderateVoice } from "../../actions/voice/voice.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { isVoice, may } from "../../store/guilds/channels.ts";
import { myId } from "../../store/users/session.ts";
import { canJoin, own } from "../../store/voice/voice.ts";
import { attempt } from "../../ui/toast.tsx";
import { users } from "../../store/users/users.ts";

/** Identifies the drag itself, because `dragged` outlives it and a drag can come from another window. */
const dragType = (userId: Id) => `application/x-hearth-member-${userId}`;

let dragged: { userId: Id; from: Channel } | undefined;

const isOwnConnection = (userId: Id, from: Channel) => userId === myId() && own.channelId === from.id;

export const canDragMember = (userId: Id, from: Channel): boolean =>
  !users[userId]?.guest && (isOwnConnection(userId, from) || may(from, "MOVE_MEMBERS"));

export const canMoveMembersTo = (channel: Channel): boolean => may(channel, "CONNECT") && may(channel, "MOVE_MEMBERS");

export function startMemberDrag(event: DragEvent, userId: Id, from: Channel): void {
  // The channel's row is draggable too.
  event.stopPropagation();
  event.dataTransfer?.setData(dragType(userId), userId);
  dragged = { userId, from };
}

/** Return the action of a drop on a channel, if the drag carries a member who can be moved there. */
export function memberDropAction(event: DragEvent, to: Channel): (() => void) | undefined {
  if (!dragged || !event.dataTransfer?.types.includes(dragType(dragged.userId))) return undefined;
  const { userId, from } = dragged;
  const guildId = to.guild_id;
  if (!guildId || guildId !== from.guild_id || to.id === from.id || !isVoice(to)) return undefined;
  if (isOwnConnection(userId, from)) return canJoin(to) ? () => join(to) : undefined;
  return canMoveMembersTo(to) ? () => void attempt(() => moderateVoice(guildId, userId, { channel_id: to.id })) : undefined;
}
