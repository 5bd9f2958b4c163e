// Forwards and publishes messages, and follows announcement channels.
import { request } from "../../api/client.ts";
import { duration } from "../../core/time/duration.ts";
import type { Id, Message, User } from "../../core/api/types.ts";
import { copies } from "../../i18n/copies.ts";
import { apply } from "../../store/index.ts";
import { postMessage } from "./post.ts";

/** Forward a message. */
export async function forward(message: Message, channelId: Id, consent: boolean): Promise<void> {
  const message_reference = { type: 1, channel_id: message.channel_id, message_id: message.id };
  apply("MESSAGE_CREATE", await postMessage(channelId, { message_reference, archive_consent: consent }));
}

export async function publish(message: Message): Promise<void> {
  // The wait can take an hour. Nobody expects the message to be published by itself then.
  const limited = (seconds: number) => {
    throw new Error(copies.publish.limit({ time: duration(Math.ceil(seconds / 60) * 60) }));
  };
  apply("MESSAGE_UPDATE", await request<Message>("POST", `/channels/${message.channel_id}/messages/${message.id}/crosspost`, { limited }));
}

export async function followChannel(sourceId: Id, targetId: Id): Promise<void> {
  await request("POST", `/channels/${sourceId}/followers`, { body: { webhook_channel_id: targetId } });
}

/** A community that follows an announcement channel, and the person who set that up. */
export interface Follower {
  webhook_id: Id;
  guild: { id: Id; name: string };
  user: User;
  paused: boolean;
}

export const listFollowers = (channelId: Id): Promise<Follower[]> => request("GET", `/channels/${channelId}/followers`);

export const removeFollower = (channelId: Id, webhookId: Id): Promise<void> => request("DELETE", `/channels/${channelId}/followers/${webhookId}`);
