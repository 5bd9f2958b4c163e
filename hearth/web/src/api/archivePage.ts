// Asks whether the public archive shows a post.
import type { Channel } from "../core/api/types.ts";
import { linkTimeout } from "../core/api/link.ts";

const TIMEOUT_MS = 10_000;

/** Ask for the post's page as a visitor would, so that the answer follows all of the archive's rules. */
export async function isHeldBack(post: Channel): Promise<boolean> {
  const response = await fetch(`/archive/${post.parent_id}/${post.id}`, { method: "HEAD", signal: linkTimeout(TIMEOUT_MS) });
  return response.status === 404;
}
