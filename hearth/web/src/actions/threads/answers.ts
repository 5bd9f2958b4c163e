// Reads, marks and unmarks the answer of a forum post.
import { request } from "../../api/client.ts";
import type { Channel, Id, Message } from "../../core/api/types.ts";
import { channels, expectThreads } from "../../store/guilds/channels.ts";
import { meetMembers } from "../messages/messages.ts";

/** It is empty if the post is open, or if the person can't see the post that answers it. */
export interface PostAnswer {
  message?: Message;
  post?: Channel;
}

export async function loadAnswer(postId: Id): Promise<PostAnswer> {
  const noteResponse = expectThreads();
  const answer = await request<PostAnswer>("GET", `/channels/${postId}/answer`);
  if (answer.post) noteResponse([answer.post]);
  if (answer.message) meetMembers(channels[postId]?.guild_id, [answer.message.author.id]);
  return answer;
}

export async function markAnswer(postId: Id, body: { message_id: Id } | { post_id: Id }): Promise<void> {
  const noteResponse = expectThreads();
  noteResponse([await request<Channel>("PUT", `/channels/${postId}/answer`, { body })]);
}

export async function unmarkAnswer(postId: Id): Promise<void> {
  const noteResponse = expectThreads();
  noteResponse([await request<Channel>("DELETE", `/channels/${postId}/answer`)]);
}
