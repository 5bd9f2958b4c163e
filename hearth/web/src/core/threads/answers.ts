// The states of a question in a forum.
import type { Channel } from "../api/types.ts";

export type PostStatus = "unanswered" | "open" | "solved";

/** Return whether a post passes a filter. An unanswered post is also open. */
export function hasStatus(post: Channel, status: PostStatus): boolean {
  if (status === "solved") return Boolean(post.solved);
  return !post.solved && (status === "open" || !post.replied);
}
