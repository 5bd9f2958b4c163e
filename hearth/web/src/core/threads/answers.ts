// The states of a question in a forum.
import type { Channel, Message } from "../api/types.ts";

export type PostStatus = "unanswered" | "open" | "solved";

/** Return whether a post passes a filter. An unanswered post is also open, and a shared page is neither. */
export function hasStatus(post: Channel, status: PostStatus, first: Message | undefined): boolean {
  if (status === "solved") return Boolean(post.solved);
  return !post.solved && !first?.page && (status === "open" || !post.replied);
}
