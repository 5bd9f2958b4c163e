// Moves messages to another channel, and finds those that have moved.
import { request } from "../../api/client.ts";
import type { MoveObject } from "../../core/api/schema.ts";
import type { Id, Message } from "../../core/api/types.ts";

export type MoveWarning = "readers" | "age_restriction" | "archive" | "retention";

export interface Move {
  channel_id: Id;
  /** Without them, the whole thread moves. */
  messages?: Id[];
  /** The title of a new thread or post in the channel. */
  name?: string;
  applied_tags?: Id[];
  accepted_warnings: MoveWarning[];
}

export function moveMessages(sourceId: Id, move: Move): Promise<MoveObject> {
  return request<MoveObject>("POST", `/channels/${sourceId}/messages/move`, { body: move, timeoutMs: 120_000 });
}

/** Both fields are null if the message hasn't moved or the user can't follow, and `message` if it was deleted since. */
export interface Moved {
  channel_id: Id | null;
  message: Message | null;
}

export const NOT_MOVED: Moved = { channel_id: null, message: null };

/** Look for a message that isn't where a link or a reply says. */
export function findMoved(guildId: Id, messageId: Id): Promise<Moved> {
  // A page of replies may have to wait for the rate limit, which is nothing to tell the user.
  return request<Moved>("GET", `/guilds/${guildId}/moved-messages/${messageId}`, { limited: () => {} });
}
