// Actions on DMs, friends and blocked users.
import { request } from "../../api/client.ts";
import { type Channel, ChannelType, type Id, type User } from "../../core/api/types.ts";
import { channels, noteChannel } from "../../store/guilds/channels.ts";
import { apply } from "../../store/index.ts";
import { postMessage } from "../messages/post.ts";
import { noteDeparture } from "../../store/e2ee/keys.ts";

type Told = Channel & { recipients: User[] };

const OWN = "/users/@me/channels";

/** Open the DM with one person, or create a group with several. Return its ID. */
export async function openDm(userIds: Id[]): Promise<Id> {
  const channel = await request<Told>("POST", OWN, { body: { recipients: userIds } });
  noteChannel(channel);
  return channel.id;
}

/** Send a user a direct message, and wait until the server has it. */
export async function sendDm(userId: Id, content: string): Promise<void> {
  await postMessage(await openDm([userId]), { content });
}

export async function addFriendByName(username: string): Promise<void> {
  await request("POST", "/users/@me/relationships", { body: { username } });
}

/** Send a friend request, or accept one. */
export async function befriend(userId: Id): Promise<void> {
  await request("PUT", `/users/@me/relationships/${userId}`, { body: {} });
}

export async function block(userId: Id): Promise<void> {
  await request("PUT", `/users/@me/relationships/${userId}`, { body: { type: 2 } });
}

/** Remove a friend, a friend request or a block. */
export async function unfriend(userId: Id): Promise<void> {
  await request("DELETE", `/users/@me/relationships/${userId}`);
}

/** Save a note about a person. An empty note is deleted. */
export async function saveNote(userId: Id, note: string): Promise<void> {
  await request("PUT", `/users/@me/notes/${userId}`, { body: { note } });
  apply("USER_NOTE_UPDATE", { id: userId, note });
}

/** Give a friend a nickname that only this person sees. */
export async function nameFriend(userId: Id, nickname: string | null): Promise<void> {
  await request("PATCH", `/users/@me/relationships/${userId}`, { body: { nickname } });
}

/** Add people to a group and return its ID. A DM stays as it is, and a new group begins. */
export async function addToGroup(channelId: Id, userIds: Id[]): Promise<Id> {
  const channel = channels[channelId];
  if (channel?.type === ChannelType.DM) return openDm([...(channel.recipient_ids ?? []), ...userIds]);
  for (const userId of userIds) await request("PUT", `/channels/${channelId}/recipients/${userId}`, { body: {} });
  return channelId;
}

export async function removeFromGroup(channelId: Id, userId: Id): Promise<void> {
  // The tap counts, whether or not the server obeys and says so.
  noteDeparture(channelId, userId);
  await request("DELETE", `/channels/${channelId}/recipients/${userId}`);
}
