// Admits, denies and removes the guests of a call.
import { request } from "../../../api/client.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import type { Id } from "../../../core/api/types.ts";

/** Let a visitor in, or turn them away. An event then updates the list. */
export async function answerKnock(channelId: Id, knockId: string, isAdmitted: boolean): Promise<void> {
  try {
    await request(isAdmitted ? "PUT" : "DELETE", `/channels/${channelId}/knocks/${knockId}`);
  } catch (error) {
    // The visitor has given up, or somebody else was first.
    if (!(error instanceof Refusal && error.status === 404)) throw error;
  }
}

export async function removeGuest(guildId: Id, userId: Id, options: { keepalive?: boolean } = {}): Promise<void> {
  await request("DELETE", `/guilds/${guildId}/guests/${userId}`, options);
}
